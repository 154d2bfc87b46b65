import pytest

import hatk
import hatk.testing
from support import PATIENCE, on_asyncio, until


def test_entries_are_listed_by_prefix_and_end_with_their_node(cluster):
    reader = cluster.open().registry("services")
    with cluster.connect("one") as node:
        services = node.registry("services")
        services.publish_all({f"api/{number:04}": "é" for number in range(2_000)})
        services.publish_all([("db", b"\xff")])
        services.publish_json("cache", {"port": 6379})
        assert reader.entries("db") == [hatk.RegistryEntry("db", "one", b"\xff")]
        assert reader.entries("cache")[0].json() == {"port": 6379}
        assert [entry.text for entry in reader.entries("api/")] == ["é"] * 2_000
        services.withdraw_all("api/")
        services.withdraw("db")
        view = reader.wait_until("", lambda view: len(view.entries) == 1, PATIENCE)
        assert view.entries[0].key == "cache"
    assert reader.entries() == []


@on_asyncio
async def test_a_watch_reports_the_differences_of_its_prefix(cluster):
    async with cluster.connect() as reader, cluster.connect("one") as node:
        watch = reader.registry("services").watch("api/")
        services = node.registry("services")
        entry = hatk.RegistryEntry("api/a", "one", b"1")
        assert await watch.next() == hatk.RegistryChange([], [], True)
        await services.publish("db", "0")
        await services.publish("api/a", "1")
        assert await watch.next() == hatk.RegistryChange([entry], [], True)
        await services.withdraw("api/a")
        assert await watch.next() == hatk.RegistryChange([], [entry], True)


def test_a_view_outlasts_an_outage_and_a_change_that_timed_out_is_made():
    with hatk.testing.Cluster() as cluster:
        node = cluster.connect("one")
        services = node.registry("services")
        services.publish("api", "1")
        services.wait_until("", lambda view: view.entries, PATIENCE)
        cluster.cut("one")
        until(lambda: not services.view().is_current)
        with pytest.raises(hatk.Timeout) as raised:
            services.publish("api", "2", timeout=0.05)
        assert raised.value.maybe_applied
        assert [entry.text for entry in services.view().entries] == ["1"]
        cluster.heal("one")
        services.wait_until("", lambda view: [it.text for it in view.entries] == ["2"], PATIENCE)


def test_bad_entries_are_refused_with_their_cause(local):
    services = local.open().registry("services")
    with pytest.raises(TypeError, match="publish_json"):
        services.publish("api", {"port": 80})
    with pytest.raises(hatk.InvalidInput, match="control character"):
        services.publish_all({"good": "1", "api\n": "1"})
    with pytest.raises(hatk.Error, match="at most 16384"):
        services.publish("api", bytes(16_385))
    with pytest.raises(hatk.Timeout):
        services.wait_until("", lambda view: view.entries, 0.05)
    assert services.entries() == []


def test_an_operator_sees_the_entries_of_a_registry_and_of_a_node(cluster):
    with cluster.connect("one") as node:
        node.registry("services").publish("api", "1")
        assert node.inspect.names("registry") == ["services"]
        [publisher] = node.inspect.registry("services")["publishers"]
        assert publisher == {"node": "one", "entries": [{"key": "api", "bytes": 1, "text": "1"}]}
        assert node.inspect.node("one")["holdings"][0]["role"] == {"publishes": ["api"]}
