import asyncio
import contextlib
import threading
import time

import pytest

import hatk
from support import PATIENCE, eventually, in_thread, on_asyncio, until


class Owners:
    """Notes which node works on which partition, and fails if two do."""

    def __init__(self):
        self.working = {}

    def work(self, node):
        def work(partition):
            assert self.working.setdefault(partition.id, node) == node
            partition.wait_revoked()
            time.sleep(0.02)
            del self.working[partition.id]

        return work

    def are(self, *nodes):
        return sorted(self.working.copy().values()) == list(nodes)


def test_partitions_move_to_a_newcomer_and_back_after_their_work_has_ended(cluster):
    owners, a, b = Owners(), cluster.open("a"), cluster.open("b")
    first = in_thread(a.partitions("sensors", 4).run, owners.work("a"))
    until(lambda: owners.are("a", "a", "a", "a"))
    second = in_thread(b.partitions("sensors", 4).run, owners.work("b"))
    until(lambda: owners.are("a", "a", "b", "b"))
    reader = cluster.open().partitions("sensors", 4)
    until(lambda: reader.owners() == [owners.working[number] for number in range(4)])
    assert reader.route("tenant-7").node in reader.group.members()
    a.stop(PATIENCE)
    first.result(PATIENCE)
    until(lambda: owners.are("b", "b", "b", "b"))
    b.stop(PATIENCE)
    second.result(PATIENCE)


@pytest.mark.final
@on_asyncio
async def test_a_coroutine_that_ignores_a_revocation_is_cancelled_after_the_drain_time(local):
    losses, working = [], set()

    async def work(partition):
        working.add(partition.id)
        try:
            await asyncio.Event().wait()
        finally:
            losses.append(partition.loss)

    async with local.connect() as a, local.connect("b") as b:
        runs = [asyncio.create_task(a.partitions("sensors", 2, drain=0.05).run(work))]
        await eventually(lambda: len(working) == 2)
        runs.append(asyncio.create_task(b.partitions("sensors", 2, drain=0.05).run(work)))
        reader = local.open().partitions("sensors", 2)
        await eventually(lambda: "b" in reader.owners())
        assert losses == ["revoked"]
    await asyncio.gather(*runs)


@on_asyncio
async def test_a_cancelled_run_keeps_a_partition_until_its_thread_has_ended(local):
    began, was_told, may_end = threading.Event(), threading.Event(), threading.Event()

    def work(partition):
        began.set()
        assert partition.wait_lost(PATIENCE) == "stopped"
        was_told.set()
        may_end.wait(PATIENCE)

    group = local.open().partitions("sensors", 1).group
    async with local.connect("a") as node:
        running = asyncio.create_task(node.partitions("sensors", 1).run(work))
        await eventually(began.is_set)
        running.cancel()
        await eventually(was_told.is_set)
        await asyncio.sleep(0.05)
        assert not running.done() and "a" in group.members()
        may_end.set()
        await asyncio.wait([running])
        assert running.cancelled()
        await eventually(lambda: group.members() == {})


def test_an_exception_ends_all_work_and_reaches_the_caller(local):
    other_began, losses = threading.Event(), []

    def work(partition):
        if partition.id == 0:
            other_began.wait(PATIENCE)
            raise KeyError
        other_began.set()
        losses.append(partition.wait_lost(PATIENCE))

    with pytest.raises(KeyError):
        local.open().partitions("sensors", 2).run(work)
    assert losses == ["stopped"]


def test_an_unknown_drain_policy_names_the_known_ones(local):
    with pytest.raises(hatk.InvalidInput, match="one of wait, evict"):
        local.open().partitions("sensors", 2, overdue="never")


def test_work_that_ends_early_is_restarted_with_a_larger_token_and_alone(local, caplog):
    node, tokens = local.open(), {0: [], 1: []}

    def work(partition):
        tokens[partition.id].append(partition.token)
        if partition.id == 0 and len(tokens[0]) == 1:
            raise OSError("no sensor")
        if partition.id == 1 or len(tokens[0]) == 3:
            partition.wait_revoked()

    running = in_thread(node.partitions("sensors", 2, restart_work=0.01).run, work)
    until(lambda: len(tokens[0]) == 3 and tokens[1])
    node.stop(PATIENCE)
    running.result(PATIENCE)
    assert tokens[0] == sorted(set(tokens[0])) and len(tokens[1]) == 1
    assert "OSError: no sensor" in caplog.text and "returned before a revocation" in caplog.text


def test_partitions_are_deleted_only_once_they_have_no_member(local, caplog):
    node, operator = local.open("a"), local.open()
    running = in_thread(node.partitions("sensors", 2).run, lambda partition: None)
    until(lambda: "returned before a revocation" in caplog.text)
    with pytest.raises(hatk.Conflict):
        operator.steer(PATIENCE).delete_partitions("sensors")
    node.close(PATIENCE)
    running.result(PATIENCE)
    operator.steer(PATIENCE).delete_partitions("sensors")
    assert operator.inspect.partitions("sensors") is None


def idle_until_revoked(partition):
    partition.wait_revoked()


@contextlib.contextmanager
def two_members(local, **options):
    nodes = [local.open(name) for name in "ab"]
    handles = [
        node.partitions("sensors", 4, profile=hatk.Profile(roles=[node.name]), **options)
        for node in nodes
    ]
    runs = [in_thread(handle.run, idle_until_revoked) for handle in handles]
    yield handles
    for node, run in zip(nodes, runs):
        node.stop(PATIENCE)
        run.result(PATIENCE)


@pytest.mark.parametrize(
    "options",
    [{"planner": dict(enumerate("bbba"))}, {"requires": {range(3): {"role": "b"}}}],
)
def test_a_planner_places_the_partitions_and_the_layouts_show_it(local, options):
    with two_members(local, **options) as [partitions, _]:
        layouts = partitions.layouts()
        until(lambda: layouts.next(PATIENCE) == list("bbba"))


def test_a_member_stands_by_for_the_partitions_of_the_other(local):
    with two_members(local, standbys=1) as [a, _]:
        until(lambda: [id for id, it in enumerate(a.owners()) if it == "b"] == a.standbys() != [])


def test_the_last_members_stop_without_a_warning(local, caplog):
    with two_members(local, planner="rendezvous") as [partitions, _]:
        until(lambda: (owners := partitions.owners()) and None not in owners)
    local.open().close()
    assert "unplaced" not in caplog.text


@pytest.mark.parametrize(
    "options",
    [
        {"planner": "random"},
        {"planner": "rendezvous", "standbys": 1},
        {"requires": {range(2): {"colour": "red"}}},
        {"requires": {range(0, 4, 2): {"role": "gpu"}}},
    ],
)
def test_a_planner_that_cannot_work_is_refused(local, options):
    with pytest.raises(hatk.InvalidInput):
        local.open().partitions("sensors", 4, **options)


def test_names_come_and_go_and_follow_what_a_running_member_can_run(cluster):
    node, working = cluster.open("a"), set()

    def work(partition):
        working.add(partition.name)
        partition.wait_revoked()
        working.remove(partition.name)

    sensors = node.named_partitions("sensors", profile=hatk.Profile(can_run=["linux.*"]))
    assert sensors.set(["linux.disk", "mail"], version=2)
    assert not sensors.set([], version=1)
    run = in_thread(sensors.run, work)
    until(lambda: sensors.owners() == {"linux.disk": "a", "mail": None})
    assert (sensors.add(["linux.cpu", "mail"]), sensors.remove(["linux.disk"])) == (1, 1)
    until(lambda: working == {"linux.cpu"})
    sensors.update(can_run=["mail"])
    until(lambda: working == {"mail"} and sensors.owner_of("mail") == "a")
    sensors.update(ready=False)
    until(lambda: not working)
    with pytest.raises(TypeError, match="list of texts"):
        sensors.add("disk")
    assert sensors.names() == ["linux.cpu", "mail"]
    node.stop(PATIENCE)
    run.result(PATIENCE)


def test_work_learns_whether_its_name_was_removed(local):
    node, ends = local.open("a"), {}

    def work(partition):
        ends[partition.name] = None
        partition.wait_revoked()
        ends[partition.name] = partition.is_removed

    sensors = node.named_partitions("sensors")
    sensors.add(["gone", "moves"])
    run = in_thread(sensors.run, work)
    until(lambda: len(ends) == 2)
    sensors.remove(["gone"])
    until(lambda: ends["gone"] is not None)
    sensors.update(ready=False)
    until(lambda: ends["moves"] is not None)
    assert ends == {"gone": True, "moves": False}
    node.stop(PATIENCE)
    run.result(PATIENCE)


def test_a_name_that_keeps_failing_is_a_problem(local):
    def work(partition):
        raise ConnectionRefusedError("no route to the sensor")

    node = local.open("a")
    sensors = node.named_partitions("sensors", restart_work=0.05)
    sensors.add(["typo"])
    run = in_thread(sensors.run, work)
    message = "keep failing on a, at typo: ConnectionRefusedError: no route to the sensor"
    until(lambda: any(message in str(problem) for problem in node.inspect.problems()))
    node.stop(PATIENCE)
    run.result(PATIENCE)


def test_a_member_whose_run_keeps_raising_is_held_back_when_it_returns(local):
    def fail(partition):
        raise ConnectionRefusedError("no database")

    healthy = local.open("healthy")
    in_thread(healthy.partitions("sensors", 4).run, idle_until_revoked)
    for _ in range(3):
        sick = local.open("sick")
        with pytest.raises(ConnectionRefusedError):
            sick.partitions("sensors", 4).run(fail)
        sick.close(PATIENCE)
    running = in_thread(local.open("sick").partitions("sensors", 4).run, fail)
    message = "are kept from sick for a while"
    until(lambda: any(message in str(problem) for problem in healthy.inspect.problems()))
    assert not running.done()


def test_work_that_returns_is_restarted_by_default(local):
    tokens = []
    in_thread(local.open().partitions("sensors", 1).run, lambda it: tokens.append(it.token))
    until(lambda: len(tokens) >= 2)
    assert tokens[0] < tokens[1]


def test_a_running_member_grows_the_count_and_is_replaced(local):
    owners, a, b = Owners(), local.open("a"), local.open("b")
    first = a.partitions("sensors", 1)
    in_thread(first.run, owners.work("a"))
    until(lambda: owners.are("a"))
    first.grow(2)
    until(lambda: owners.are("a", "a"))
    second = b.partitions("sensors", 2, replaces="a", rebalance_after="1h")
    in_thread(second.run, owners.work("b"))
    until(lambda: owners.are("b", "b"))


@on_asyncio
async def test_a_partition_and_a_leader_save_a_checkpoint_at_a_shutdown(local):
    started, saved = [], []

    async def work(grant):
        started.append(grant)
        await (grant.wait_stopping() if isinstance(grant, hatk.Term) else grant.wait_revoked())
        await asyncio.sleep(0.05)
        saved.append(grant.is_valid)

    async with local.connect() as node:
        runs = asyncio.gather(
            node.partitions("sensors", 1, drain_at_shutdown=True).run(work),
            node.election("reports", drain_at_shutdown=True).run(work),
        )
        await eventually(lambda: len(started) == 2)
    await runs
    assert saved == [True, True]


@on_asyncio
async def test_a_last_checkpoint_that_misses_the_deadline_is_logged(local, caplog):
    started = asyncio.Event()

    async def work(_):
        started.set()
        await asyncio.Event().wait()

    async with local.connect() as node:
        run = asyncio.create_task(node.partitions("sensors", 1, drain_at_shutdown=True).run(work))
        await eventually(started.is_set)
        node.stop(2)
        await run
    await eventually(lambda: "the shutdown cuts running work short" in caplog.text)
