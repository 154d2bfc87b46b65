import asyncio
import contextlib
import gc
import os
import time

import pytest

import hatk
from support import PATIENCE, in_thread, on_asyncio, queue_of, until


def test_a_mutex_has_one_holder_and_its_tokens_grow(cluster):
    one, other = cluster.open(), cluster.open()
    with one.mutex("deploy") as first:
        assert first.is_valid and first.remaining > 0 and first.name == "deploy"
        assert other.mutex("deploy").try_acquire() is None
    assert (first.is_valid, first.loss, first.remaining) == (False, "released", 0)
    with other.mutex("deploy") as second:
        assert second.token > first.token


def test_threads_that_share_a_handle_take_turns(cluster):
    locks, inside, tokens = [cluster.open().mutex("count") for _ in range(2)], [], []

    def work(lock):
        for _ in range(10):
            with lock as grant:
                inside.append(grant)
                time.sleep(0.001)
                assert inside == [grant]
                tokens.append(inside.pop().token)

    for thread in [in_thread(work, lock) for lock in locks * 3]:
        thread.result(PATIENCE)
    assert len(tokens) == 60 and tokens == sorted(set(tokens))


@on_asyncio
async def test_a_thousand_waiting_tasks_share_one_descriptor(local):
    async with local.connect() as node:
        lock, tokens = node.mutex("count"), []

        async def work():
            async with lock as grant:
                tokens.append(grant.token)

        async with lock:
            before = len(os.listdir("/dev/fd"))
            tasks = asyncio.gather(*(work() for _ in range(1000)))
            await asyncio.sleep(0.05)
            assert len(os.listdir("/dev/fd")) < before + 10 and not tokens
        await tasks
    assert len(set(tokens)) == 1000


@on_asyncio
async def test_each_block_of_a_shared_handle_releases_its_own_grant(local):
    async with local.connect() as node:
        permits, leave = node.semaphore("pool", 2), asyncio.Event()
        entered = asyncio.Queue()

        async def first():
            async with permits as grant:
                entered.put_nowait(grant)
                await leave.wait()

        task = asyncio.create_task(first())
        earlier = await entered.get()
        async with permits as later:
            leave.set()
            await task
            assert later.is_valid and not earlier.is_valid


def plain_block(slots):
    with slots as slot:
        yield slot


def block_on_a_stack(slots):
    with contextlib.ExitStack() as stack:
        yield stack.enter_context(slots)


@pytest.mark.parametrize("block", [plain_block, block_on_a_stack])
@pytest.mark.parametrize("on_pool", [False, True])
def test_a_block_in_a_generator_releases_its_own_grant_on_any_thread(local, block, on_pool):
    def step(generator):
        return (
            in_thread(next, generator, None).result(PATIENCE) if on_pool else next(generator, None)
        )

    slots = local.open().slots("gpus", 3)
    generators = [block(slots) for _ in range(3)]
    held = [step(generator) for generator in generators]
    for ending in (0, 2, 1):
        assert held[ending].is_valid
        step(generators[ending])
        assert not held[ending].is_valid


def test_a_block_that_ends_before_a_generator_within_it_releases_its_own_grant(local):
    slots = local.open().slots("gpus", 2)
    with slots as outer:
        inner = next(generator := plain_block(slots))
    assert inner.is_valid and not outer.is_valid
    generator.close()


DROPPED = {
    "mutex": lambda node: node.mutex("it").try_acquire(),
    "term": lambda node: node.election("it").campaign(),
    "run": lambda node: node.job("it", every="1d").begin_if_due(),
    "claim": lambda node: node.work_set("it").add(1) and node.work_set("it").next(),
    "membership": lambda node: node.group("it").join(),
}


@pytest.mark.parametrize("kind", DROPPED)
def test_a_result_that_is_dropped_while_it_holds_something_is_logged(local, caplog, kind):
    node = local.open()
    with node.mutex("released"), node.election("borrowed") as _:
        node.election("borrowed").leading()
    assert DROPPED[kind](node)
    until(lambda: 'of "it" ends because the program keeps no reference' in caplog.text)
    assert '"released"' not in caplog.text and '"borrowed"' not in caplog.text


@pytest.mark.parametrize("timeout", [0, 0.05, "50ms"])
def test_a_timeout_is_a_timeout_error_and_leaves_the_queue(cluster, timeout):
    holder, waiter = cluster.open(), cluster.open()
    with holder.mutex("deploy"):
        with pytest.raises(TimeoutError, match="mutex 'deploy'"):
            waiter.mutex("deploy", timeout=timeout).acquire()
        until(lambda: queue_of(holder, "deploy") == 1)


def test_an_exception_releases_the_lock_and_goes_on(local):
    lock = local.open().mutex("deploy")
    with pytest.raises(KeyError), lock:
        raise KeyError
    assert lock.try_acquire() is not None


def test_a_grant_without_a_reference_is_released_without_the_garbage_collector(local):
    node = local.open()
    gc.disable()
    try:
        node.mutex("deploy").acquire()
        node.mutex("deploy").acquire(PATIENCE)
    finally:
        gc.enable()


def test_a_release_inside_the_block_is_no_loss(local):
    with local.open().mutex("deploy") as grant:
        grant.release()
        grant.release()


def test_readers_share_and_a_writer_can_become_one(cluster):
    one, other = cluster.open().rw_lock("policy"), cluster.open().rw_lock("policy")
    with one.read(), other.read():
        assert other.write().try_acquire() is None
    with one.write() as writer:
        assert other.read().try_acquire() is None
        with writer.downgrade(), other.read():
            assert not writer.is_valid


def test_a_semaphore_counts_weights(cluster):
    node = cluster.open()
    with node.semaphore("pool", 3, weight=2), node.semaphore("pool", 3):
        assert cluster.open().semaphore("pool", 3).try_acquire() is None


def test_each_holder_has_another_slot(cluster):
    slots = cluster.open().slots("ports", 2)
    with slots as one, cluster.open().slots("ports", 2) as other:
        assert {one.number, other.number} == {0, 1}
        assert slots.try_acquire() is None


def test_lock_all_holds_each_mutex(cluster):
    one, other = cluster.open(), cluster.open()
    with one.lock_all(["b", "a"]) as grant:
        assert list(grant.tokens) == ["a", "b"] and grant.token == grant.tokens["a"]
        assert other.mutex("b").try_acquire() is None
    assert other.mutex("b").try_acquire() is not None


def test_a_rate_limit_counts_the_uses_of_all_nodes(cluster):
    one, other = (cluster.open().rate_limit("mail", "3/1h") for _ in range(2))
    one.acquire(2)
    assert other.try_acquire() and not other.try_acquire()
    with pytest.raises(hatk.Timeout, match="has room again in"):
        other.acquire(timeout=0.05)
    with pytest.raises(hatk.Timeout):
        one.acquire(timeout=0.05)
    one.reset()
    assert one.try_acquire()


def test_the_permits_of_a_semaphore_change_while_it_is_in_use(cluster):
    one, other = cluster.open(), cluster.open()
    with one.semaphore("runs", 1) as first:
        with pytest.raises(hatk.Error, match="set_permits"):
            other.semaphore("runs", 8).acquire(PATIENCE)
        one.steer(PATIENCE).set_permits("runs", 2)
        with other.semaphore("runs", 8, timeout=PATIENCE) as second:
            assert other.semaphore("runs", 8).try_acquire() is None
            one.steer(PATIENCE).set_permits("runs", 1)
            assert first.is_valid and second.is_valid
    one.steer(PATIENCE).reset_permits("runs")
    other.semaphore("runs", 8, weight=8).acquire(PATIENCE).release()


def test_a_paused_semaphore_admits_no_caller(cluster):
    node = cluster.open()
    node.steer(PATIENCE).pause_semaphore("runs")
    assert node.semaphore("runs", 2).try_acquire() is None
    assert node.inspect.lock("runs")["paused"]
    node.steer(PATIENCE).resume_semaphore("runs")
    node.semaphore("runs", 2).acquire(PATIENCE).release()


def test_an_operator_sees_the_uses_of_a_rate_limit(cluster):
    node = cluster.open()
    node.rate_limit("mails", "10/1h").acquire()
    assert node.inspect.names("rate-limit") == ["mails"]
    assert node.inspect.rate_limit("mails") == {"uses": 1, "window_ms": 3_600_000}


def test_a_timeout_names_its_cause(local):
    one, other = local.open(), local.open()

    def cause_at(node):
        with pytest.raises(hatk.Timeout, match=r"mutex 'deploy': timed out after 0\.2 s") as raised:
            node.mutex("deploy").acquire(0.2)
        return str(raised.value)

    with one.mutex("deploy"):
        until(lambda: "0.2 s; it is held by this process" in cause_at(one))
        until(lambda: "inspect the lock" in cause_at(other))
