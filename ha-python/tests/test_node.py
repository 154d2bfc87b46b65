"""Connecting, errors, events, reports and logging."""

import logging
import os
import pickle
import socket
import uuid
from datetime import timedelta

import pytest

import hatk
from support import PATIENCE, needs_linux, on_asyncio, output_of, until


def test_the_environment_counts_only_without_a_url(monkeypatch):
    monkeypatch.setenv("HA_URL", "memory:environment\n")
    monkeypatch.setenv("HA_NAMESPACE", "platform")
    monkeypatch.setenv("HA_NODE", "box-1")
    with hatk.connect(node="box-2") as node:
        assert (node.namespace, node.name) == ("platform", "box-2")
    with hatk.connect("memory:") as node:
        assert node.namespace == "default" and str(os.getpid()) in node.name


@pytest.mark.parametrize("ttl", [90, "1m30s", timedelta(seconds=90)])
def test_a_duration_is_seconds_a_text_or_a_timedelta(local, ttl):
    [process] = local.open("one", ttl=ttl).inspect.node("one")["processes"]
    assert process["ttl_ms"] == 90_000


@pytest.mark.parametrize(
    "settings",
    [{"url": "mysql://db"}, {"ttl": -1}, {"ttl": float("nan")}, {"ttl": "soon"}, {"node": ""}],
)
def test_a_bad_setting_is_a_value_error(settings):
    with pytest.raises(ValueError):
        hatk.connect(**{"url": "memory:", **settings}).open()


def test_a_store_that_does_not_answer_is_a_connection_error():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"redis://:s3cret@127.0.0.1:{closed.getsockname()[1]}"
        with pytest.raises(ConnectionError) as raised:
            hatk.connect(url, connect_timeout=0.2).open()
    copy = pickle.loads(pickle.dumps(raised.value))
    assert (type(copy), copy.kind, copy.maybe_applied) == (hatk.Unavailable, "unavailable", False)
    assert "s3cret" not in str(copy)


def test_a_wrong_password_is_a_permission_error(server_of, tmp_path):
    url = server_of("redis", "--requirepass", "right").url
    with pytest.raises(PermissionError):
        hatk.connect(url, password="wrong").open()
    (tmp_path / "password").write_text("right\n")
    hatk.connect(url, password_file=tmp_path / "password").open().close()


@needs_linux
def test_a_store_with_too_small_a_scope_and_a_lock_of_an_observer_are_refused(local):
    with pytest.raises(hatk.Unsupported):
        local.open(require="hosts")
    with pytest.raises(hatk.Unsupported):
        local.open(observer=True).mutex("deploy")


def test_a_closed_node_refuses_calls_and_names_what_was_still_held(local):
    node = local.open()
    grant = node.mutex("deploy").acquire()
    with pytest.raises(hatk.Timeout, match="deploy"):
        node.close(0.05)
    assert grant.loss == "shutdown"
    with pytest.raises(hatk.Closed):
        node.mutex("other").acquire()


def test_a_handle_keeps_its_node_connected():
    lock = hatk.connect("memory:kept").open().mutex("deploy")
    with lock as grant:
        grant.sleep(0.05)


@on_asyncio
async def test_the_wrong_kind_of_with_says_which_is_right(local):
    node = await local.connect()
    with pytest.raises(TypeError, match="use `async with`"), node.mutex("deploy"):
        pass
    with pytest.raises(TypeError, match="use `with`"):
        async with local.open().mutex("deploy"):
            pass
    await node.close()


def test_events_tell_of_grants_and_end_with_the_node(local):
    node = local.open()
    events = node.events()
    with node.election("timers") as term:
        assert node.health() == hatk.Health("healthy", False, False, False)
    node.close()
    seen = {event.kind: event.details for event in events}
    assert seen["granted"] == {"recipe": "election", "name": "timers", "token": term.token}
    assert seen["ended"]["reason"] == "released" and "closed" in seen


def test_an_observer_sees_who_holds_what(cluster):
    node, inspect = cluster.open("one"), cluster.open(observer=True).inspect
    node.work_set("mails").add("later", start="1h")
    with node.mutex("deploy", note="release 7") as grant:
        [holder] = inspect.lock("deploy")["holders"]
        assert (holder["node"], holder["token"], holder["note"]) == (
            "one",
            grant.token,
            "release 7",
        )
        assert inspect.names("lock") == ["deploy"]
    assert [item["id"] for item in inspect.items("mails", "delayed")] == ["later"]
    assert inspect.election("unknown") is None


def test_an_operator_drains_and_pauses(local):
    node, operator = local.open("one"), local.open()
    steer, work = operator.steer(PATIENCE), node.work_set("mails")
    work.add("one")
    steer.drain("one")
    steer.pause("mails")
    assert node.health().drained and len(operator.inspect.commands()) == 2
    steer.undrain("one")
    assert work.claim() == []
    steer.resume("mails")
    assert work.next(PATIENCE).id == "one"
    with pytest.raises(hatk.Conflict, match="refused"):
        steer.hand_over("unknown")


def test_the_backlog_and_the_gauges_need_no_worker(local):
    local.open().work_set("mails").add_all([hatk.Item("now"), hatk.Item("later", start="1h")])
    inspect = local.open(observer=True).inspect
    backlog = inspect.backlog("mails")
    assert (backlog["ready"], backlog["delayed"], inspect.backlog("unknown")) == (1, 1, None)
    assert 'work_set="mails",state="delayed"} 1\n' in inspect.gauges()


def test_records_reach_logging_at_the_level_of_the_logger(local, caplog):
    with caplog.at_level(logging.INFO, "hatk"), local.open().election("logged"):
        until(lambda: "elected election=logged" in caplog.text)
    [record] = [record for record in caplog.records if "elected election=logged" in record.message]
    assert (record.name, record.levelname) == ("hatk", "INFO")


def test_the_log_outlasts_a_moment_without_file_descriptors():
    script = """
import logging, queue, resource, time, hatk
records = queue.SimpleQueue()
logger = logging.getLogger("hatk")
logger.setLevel(logging.INFO)
logger.addFilter(lambda record: records.put(record.getMessage()))
node = hatk.connect("memory:").open()
limits = resource.getrlimit(resource.RLIMIT_NOFILE)
resource.setrlimit(resource.RLIMIT_NOFILE, (3, limits[1]))
time.sleep(2.5)  # The thread begins a new wait each second.
resource.setrlimit(resource.RLIMIT_NOFILE, limits)
with node.election("logged"):
    while "elected" not in records.get(timeout=20):
        pass
"""
    assert output_of("-c", script) == ""


def test_a_process_exits_cleanly_with_open_nodes_and_waiting_threads():
    script = """
import threading, hatk
node = hatk.connect("memory:").open()
grant = node.mutex("deploy").acquire()
threading.Thread(target=node.mutex("deploy").acquire, daemon=True).start()
threading.Thread(target=node.work_set("mails").run, args=[print], daemon=True).start()
grant.sleep(0.05)
"""
    assert output_of("-X", "dev", "-c", script) == ""


def test_tokens_begin_above_a_raised_base(local):
    with local.connect() as node:
        assert node.raise_token_base(10**12) == node.raise_token_base(1) == 10**12
    with local.open().mutex("deploy") as grant:
        assert grant.token > 10**12


def test_systemd_is_notified(monkeypatch):
    address = f"hatk-{uuid.uuid4().hex}"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(f"\0{address}")
        monkeypatch.setenv("NOTIFY_SOCKET", f"@{address}")
        hatk.notify_systemd("READY=1")
        assert systemd.recv(100, socket.MSG_DONTWAIT) == b"READY=1"
