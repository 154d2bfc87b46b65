"""How a loss reaches the code that a grant guards."""

import asyncio
import signal
import sys
import time

import pytest

import hatk
from support import PATIENCE, in_thread, on_asyncio, program, python, until

# A body that a loss does not end runs beside its successor.
pytestmark = pytest.mark.final


def take_away(operator, grant):
    """Returns the future of the command, which is done once the holder has let go."""
    return in_thread(operator.steer(PATIENCE).let_go, "lock", grant.name, grant.token)


def test_check_and_the_end_of_a_blocking_block_raise_lost(local):
    with pytest.raises(hatk.Lost) as raised, local.open().mutex("deploy") as grant:
        command = take_away(local.open(), grant)
        assert grant.wait_lost(PATIENCE) == "requested"
        with pytest.raises(hatk.Lost, match="mutex 'deploy' is lost: an operator asked"):
            grant.check()
    assert raised.value.reason == "requested"
    command.result(PATIENCE)


def test_a_loss_does_not_hide_an_exception_of_the_body(local):
    with pytest.raises(KeyError), local.open().mutex("deploy") as grant:
        take_away(local.open(), grant)
        grant.wait_lost(PATIENCE)
        raise KeyError


def test_a_block_on_a_lost_grant_does_not_begin(local):
    node = local.open()
    grant = node.mutex("deploy").acquire()
    node.stop(PATIENCE)
    grant.wait_lost(PATIENCE)
    with pytest.raises(hatk.Lost), grant:
        pytest.fail("the body has run")


@on_asyncio
async def test_a_loss_cancels_the_body_before_the_lock_is_released(local):
    other = local.open()
    async with local.connect() as node:
        with pytest.raises(hatk.Lost):
            async with node.mutex("deploy") as grant:
                take_away(other, grant)
                try:
                    await asyncio.Event().wait()
                finally:
                    await asyncio.sleep(0.05)
                    assert other.mutex("deploy").try_acquire() is None
        assert sys.version_info < (3, 11) or asyncio.current_task().cancelling() == 0
        assert other.mutex("deploy").try_acquire() is not None


@on_asyncio
async def test_nested_blocks_that_are_lost_together_raise_lost(local):
    async with local.connect() as node:
        with pytest.raises(hatk.Lost):
            async with node.mutex("outer"), node.mutex("inner"):
                node.stop()
                await asyncio.Event().wait()
        await asyncio.sleep(0.01)


@pytest.mark.skipif(sys.version_info < (3, 11), reason="asyncio counts cancellations from 3.11 on")
@on_asyncio
async def test_a_cancellation_that_meets_a_loss_stays_a_cancellation(local):
    async with local.connect() as node:

        async def work():
            async with node.mutex("deploy"):
                node.stop()
                try:
                    await asyncio.Event().wait()
                finally:
                    task.cancel()
                    await asyncio.sleep(0)

        task = asyncio.create_task(work())
        await asyncio.wait([task])
        assert task.cancelled()


@on_asyncio
async def test_an_outage_ends_the_body_and_the_node_goes_on_afterwards(redis):
    async with redis.connect(ttl=2) as node:
        grant = await node.mutex("deploy").acquire()
        with redis.server.frozen(), pytest.raises(hatk.Lost) as raised:
            async with grant:
                await asyncio.Event().wait()
        assert raised.value.reason == "expired"
        assert (await node.mutex("deploy").acquire()).token > grant.token


def test_a_frozen_holder_knows_of_its_loss_and_its_write_is_refused(redis):
    other = redis.open()
    with python(program("holder"), redis.url, redis.namespace, 2) as holder:
        token = int(holder.stdout.readline())
        holder.send_signal(signal.SIGSTOP)
        with other.mutex("deploy", timeout=PATIENCE) as grant:
            assert grant.token > token
            holder.send_signal(signal.SIGCONT)
            assert holder.stdout.read() == "write refused\nblock lost\n"
    assert other.store["cursors"].get("late") is None


def test_an_operator_ends_a_frozen_node_before_its_ttl(redis):
    operator = redis.open()
    with python(program("holder"), redis.url, redis.namespace, 600) as holder:
        holder.stdout.readline()
        holder.send_signal(signal.SIGSTOP)
        [process] = operator.inspect.node("holder")["processes"]
        operator.steer(PATIENCE).end_dead_node("holder", process["session"])
        operator.mutex("deploy").acquire(PATIENCE)


def test_a_node_that_is_not_fed_gives_up_its_grants_until_it_is_fed(local):
    node, other = local.open(heartbeat=1), local.open()

    def feed_and_lock():
        node.feed()
        try:
            return node.mutex("deploy").acquire(0.2)
        except hatk.Timeout:
            return None

    grant = until(feed_and_lock)
    other.mutex("deploy").acquire(PATIENCE).release()
    assert grant.loss == "unhealthy"
    until(feed_and_lock)


def test_a_standby_that_feeds_nothing_replaces_a_leader_that_hangs(local):
    node, other = local.open(), local.open()
    election = node.election("timers", heartbeat=1)
    hung = election.campaign(PATIENCE)
    for _ in range(15):
        hung.feed()
        time.sleep(0.1)
    assert hung.is_valid
    other.election("timers", heartbeat=1).campaign(PATIENCE).release()
    assert hung.loss == "unhealthy"
    until(lambda: [stall.cause for stall in node.health().stalls] == ["heartbeat"])
    with pytest.raises(hatk.Timeout):
        election.campaign(0.2)
    hung.release()
    election.campaign(PATIENCE).release()
