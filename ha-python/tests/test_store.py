import pytest

import hatk
from support import PATIENCE, in_thread, on_asyncio


def test_a_write_needs_the_state_that_was_read(cluster):
    cursors = cluster.open().store["cursors"]
    cursors.create("mail", b"\xff1")
    first = cursors.get("mail")
    cursors.update(first, b"2")
    for stale in (
        lambda: cursors.create("mail", b""),
        lambda: cursors.update(first, b""),
        lambda: cursors.delete(first),
    ):
        with pytest.raises(hatk.Conflict, match="mail"):
            stale()
    [second] = cursors.entries()
    assert (first.value, second.value) == (b"\xff1", b"2") and second.revision > first.revision
    cursors.delete(second)
    assert cursors.get("mail") is None


def test_a_fence_refuses_the_write_of_a_former_holder(cluster):
    node = cluster.open()
    cursors = node.store["cursors"]
    with node.lock_all(["a", "b"]) as grant:
        cursors.put("mail", b"1", fence=grant)
        with pytest.raises(hatk.Conflict):
            cursors.create("mail", b"2", fence=grant)
    for fence in (grant, grant.fence):
        with pytest.raises(hatk.Lost):
            cursors.put("mail", b"3", fence=fence)
    assert cursors.get("mail").value == b"1"


def test_modify_loses_no_change_of_another_node(cluster):
    def count(documents):
        for _ in range(10):
            documents.modify("count", lambda count: (count or 0) + 1)

    collections = [cluster.open().store.documents("counts") for _ in range(3)]
    for thread in [in_thread(count, documents) for documents in collections]:
        thread.result(PATIENCE)
    assert collections[0].get("count").value == 30


def test_a_transaction_is_applied_as_a_whole_or_not(local):
    store = local.open().store
    documents = store.documents("settings")
    documents.create("a", {"on": True})
    a = documents.get("a")
    with pytest.raises(hatk.Conflict):
        store.transaction().create(documents, "b", 2).absent(documents, "a").commit()
    store.transaction().unchanged(a).create(documents, "c", 3).commit()
    assert [entry.name for entry in documents.entries()] == ["a", "c"]


def test_entries_reads_more_than_one_page(local):
    store = local.open().store
    for batch in range(21):
        transaction = store.transaction()
        for number in range(50):
            transaction.create(store["many"], f"{batch}-{number}", b"")
        transaction.commit()
    assert len({entry.name for entry in store["many"].entries()}) == 1050


@on_asyncio
async def test_followers_get_the_present_state_and_each_later_one(cluster):
    async with cluster.connect() as node:
        settings = node.store.documents("settings")
        one, every = settings.follow("level"), settings.watch()
        assert (await one.next(), await every.next()) == (None, {})
        await settings.put("level", 1)
        assert (await one.next()).value == (await every.next())["level"].value == 1
        await settings.delete(await settings.get("level"))
        assert (await one.next(), await every.next()) == (None, {})


def test_a_text_is_no_value_of_a_collection_of_bytes(local):
    with pytest.raises(TypeError, match="documents"):
        local.open().store["cursors"].put("mail", "17")
