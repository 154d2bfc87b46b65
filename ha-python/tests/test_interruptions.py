"""Ctrl-C and cancellation end each waiting call, and leave nothing behind."""

import asyncio
import gc
import random

import pytest

from support import IS_FULL, PATIENCE, ctrl_c_after, is_interrupted, on_asyncio, queue_of, until


def idle(_):
    pass


WAITS = {
    "mutex": lambda node: node.mutex("mutex").acquire(),
    "lock_all": lambda node: node.lock_all(["free", "mutex"]).acquire(),
    "read": lambda node: node.rw_lock("rw").read().acquire(),
    "write": lambda node: node.rw_lock("rw").write().acquire(),
    "semaphore": lambda node: node.semaphore("pool", 1).acquire(),
    "slot": lambda node: node.slots("ports", 1).acquire(),
    "campaign": lambda node: node.election("timers").campaign(),
    "election": lambda node: node.election("timers").run(idle),
    "group": lambda node: node.group("api").wait_for(9),
    "barrier": lambda node: node.group("api").barrier("config", 1),
    "partitions": lambda node: node.partitions("sensors", 2).run(idle),
    "next item": lambda node: node.work_set("mails").next(),
    "item's end": lambda node: node.work_set("later").wait_for("one"),
    "drained": lambda node: node.work_set("later").wait_drained(),
    "runner": lambda node: node.work_set("mails").run(idle),
    "job": lambda node: node.job("report", cron="0 0 29 2 *").run(idle),
    "next run": lambda node: node.job("report", cron="0 0 29 2 *").next(),
    "rate": lambda node: node.rate_limit("mail", "1/1h").acquire(),
    "events": lambda node: node.events().next(),
}


@pytest.fixture
def assert_no_ghost(local):
    """Holds all that `WAITS` waits for, and returns the check of the node `waiter`."""
    holder = local.open()
    held = [WAITS[name](holder) for name in ("mutex", "semaphore", "slot", "campaign", "rate")]
    held.append(holder.rw_lock("rw").write().acquire())
    holder.work_set("later").add("one", start="1h")

    def holdings():
        # The last assignment stays in the store when no member is left to change it.
        found = holder.inspect.node("waiter")["holdings"]
        return [held for held in found if "owns" not in held["role"]]

    def check():
        until(lambda: not holdings() and not holder.partitions("sensors", 2).group.members())
        holder.work_set("mails").add("one")
        assert holder.work_set("mails").next(PATIENCE).id == "one"

    yield check
    held.clear()


@pytest.mark.parametrize("name", WAITS)
def test_ctrl_c_ends_a_waiting_call(local, assert_no_ghost, name):
    node = local.open("waiter")
    gc.collect(1)
    ctrl_c_after(0.05, lambda: WAITS[name](node))
    assert_no_ghost()


@pytest.mark.parametrize("name", WAITS)
@on_asyncio
async def test_a_cancellation_ends_a_waiting_call(local, assert_no_ghost, name):
    async with local.connect("waiter") as node:
        task = asyncio.create_task(WAITS[name](node))
        await asyncio.sleep(0.05)
        task.cancel()
        await asyncio.wait([task])
        assert task.cancelled()
        await asyncio.to_thread(assert_no_ghost)


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_ctrl_c_at_any_point_of_a_block_leaves_the_lock_free(cluster):
    node, chance = cluster.open(), random.Random(1)

    def take_turns():
        while not is_interrupted():
            with node.mutex("deploy", timeout=PATIENCE):
                pass

    for _ in range(2000 if IS_FULL else 200):
        ctrl_c_after(chance.uniform(0.0005, 0.003), take_turns)
        gc.collect(0)
    gc.collect()
    until(lambda: queue_of(node, "deploy") == 0)


@on_asyncio
async def test_a_cancellation_at_any_point_of_a_block_leaves_the_lock_free(cluster):
    async with cluster.connect() as node:
        lock, chance, tasks = node.mutex("deploy"), random.Random(1), []

        async def take_turns():
            while True:
                async with lock:
                    await asyncio.sleep(0)

        for _ in range(2000 if IS_FULL else 200):
            # The tasks are kept, and with them all that their tracebacks refer to.
            tasks.append(asyncio.create_task(take_turns()))
            await asyncio.sleep(chance.uniform(0, 0.002))
            tasks[-1].cancel()
        await asyncio.wait(tasks)
        await cluster_can_lock(cluster)


async def cluster_can_lock(cluster):
    async with cluster.connect() as other, other.mutex("deploy", timeout=PATIENCE):
        pass
