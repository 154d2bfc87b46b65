import asyncio

import pytest

import hatk
from support import PATIENCE, in_thread, on_asyncio, until


def test_a_reader_sees_each_join_update_and_leave_at_once(cluster):
    group = cluster.open().group("api")
    profile = hatk.Profile(address="10.0.0.1", roles=["rest"], labels={"version": "2"}, weight=3)
    with cluster.open("one").group("api").join(profile) as membership:
        member = group.members()["one"]
        assert (member.address, member.roles, member.weight) == ("10.0.0.1", ["rest"], 3)
        assert member.is_available and member.incarnation == membership.incarnation
        membership.update(ready=False)
        member = group.members()["one"]
        assert not member.is_available and member.labels == {"version": "2"}
    assert group.members() == {}


@on_asyncio
async def test_changes_come_with_all_members(cluster):
    async with cluster.connect() as reader, cluster.connect("one") as node:
        changes = reader.group("api").changes()
        assert await changes.next() == hatk.Change("resynced", None, {})
        async with await node.group("api").join():
            change = await changes.next()
            assert (change.kind, list(change.members)) == ("joined", ["one"])
        change = await changes.next()
        assert (change.kind, change.member.node, change.members) == ("left", "one", {})


def test_a_barrier_opens_once_all_members_have_the_version(local):
    group = local.open().group("api")
    one, other = (local.open().group("api").join() for _ in range(2))
    assert len(group.wait_for(2, PATIENCE)) == 2
    one.reached("config", 7)
    with pytest.raises(hatk.Timeout):
        group.barrier("config", 7, timeout=0.1)
    other.reached("config", 8)
    assert len(group.barrier("config", 7, timeout=PATIENCE)) == 2


def test_a_refused_update_is_not_part_of_the_next_one(local):
    membership = local.open().group("api").join()
    with pytest.raises(ValueError, match="too large"):
        membership.update(state="x" * 2000)
    membership.update(weight=2)
    assert membership.profile == hatk.Profile(weight=2)


def test_closing_a_stream_wakes_its_reader(local):
    changes = local.open().group("api").changes()
    changes.next(PATIENCE)
    with pytest.raises(hatk.Timeout):
        changes.next(0.01)
    reader = in_thread(list, changes)
    changes.close()
    assert reader.result(PATIENCE) == []


@on_asyncio
async def test_a_leave_is_seen_at_once_although_another_task_is_updating(local):
    reader = local.open().group("api")
    async with local.connect() as node:
        membership = await node.group("api").join()
        updating = asyncio.create_task(membership.update(ready=False))
        await asyncio.sleep(0)
        await membership.leave()
        assert reader.members() == {}
        await updating


def test_a_barrier_with_a_quorum_opens_without_the_last_member(local):
    groups = [local.open().group("api") for _ in range(2)]
    with groups[0].join() as quick, groups[1].join():
        quick.reached("config", 1)
        with pytest.raises(hatk.Timeout):
            groups[0].barrier("config", 1, timeout=0.1)
        assert groups[0].barrier("config", 1, quorum=1, timeout=PATIENCE)


def test_a_member_is_ready_only_while_it_is_fed(local):
    group = local.open("api-1").group("api")
    with group.join() as membership:
        membership.ready_while_fed(0.5)
        group.wait_until(lambda members: not members["api-1"].ready, PATIENCE)
        until(lambda: membership.feed() or group.members()["api-1"].ready)
        with pytest.raises(hatk.Timeout, match="0.05 s"):
            group.wait_until(lambda members: len(members) > 1, 0.05)
