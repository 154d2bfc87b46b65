import asyncio
import contextlib
import queue
import threading

import pytest

import hatk
from support import PATIENCE, eventually, in_thread, on_asyncio, until


def test_a_successor_has_a_larger_token_and_knows_its_predecessor(cluster):
    one, other = cluster.open("one"), cluster.open("other")
    leaders = other.election("timers").leaders()
    assert leaders.next(PATIENCE) is None
    with one.election("timers", address="10.0.0.1") as first:
        assert first.predecessor is None
        assert leaders.next(PATIENCE) == hatk.Leader("one", "10.0.0.1", first.token)
        assert other.election("timers").leader().node == "one"
        with pytest.raises(hatk.Timeout):
            other.election("timers").campaign(0.05)
    with other.election("timers").campaign(PATIENCE) as second:
        assert second.token > first.token
        assert second.predecessor == hatk.Predecessor("one", "released")


def test_run_calls_a_function_again_after_a_loss_and_returns_when_the_node_stops(local):
    node, other, terms = local.open("one"), local.open("other"), queue.Queue()

    def work(term):
        terms.put(term.token)
        term.sleep(PATIENCE)

    running = in_thread(node.election("timers").run, work)
    first = terms.get(timeout=PATIENCE)
    campaign = in_thread(other.election("timers").campaign)
    until(lambda: "other" in str(node.inspect.election("timers")))
    other.steer().hand_over("timers", "other")
    campaign.result(PATIENCE).release()
    assert terms.get(timeout=PATIENCE) > first
    node.stop()
    running.result(PATIENCE)


@pytest.mark.final
@on_asyncio
async def test_a_higher_priority_cancels_the_coroutine_of_the_leader(local):
    async with local.connect() as low, local.connect() as high:
        steps = asyncio.Queue()

        async def work(term):
            steps.put_nowait("began")
            try:
                await asyncio.Event().wait()
            finally:
                steps.put_nowait(term.loss)

        running = asyncio.create_task(low.election("timers").run(work))
        assert await steps.get() == "began"
        async with high.election("timers", priority=1):
            assert steps.get_nowait() == "transferred"
        assert await steps.get() == "began"
        low.stop()
        await running


def test_an_exception_of_the_work_resigns_and_reaches_the_caller(local):
    election = local.open().election("timers")
    with pytest.raises(ZeroDivisionError):
        election.run(lambda term: 1 / 0)
    local.open().election("timers").campaign(PATIENCE)


@on_asyncio
async def test_a_loop_over_an_election_gets_each_term_and_ends_with_the_node(local):
    async with local.connect() as node:
        tokens = []
        async for term in node.election("timers"):
            with contextlib.suppress(hatk.Lost):
                async with term:
                    tokens.append(term.token)
            if len(tokens) == 3:
                node.stop()
        assert len(tokens) >= 3 and tokens == sorted(set(tokens))


def test_a_node_without_a_required_capability_cannot_stand(local):
    with pytest.raises(hatk.Unsupported, match="gpu"):
        local.open().election("timers", requires=["gpu"]).campaign()
    local.open(capabilities=["gpu"]).election("timers", requires=["gpu"]).campaign(PATIENCE)


def test_any_handle_tells_whether_this_node_leads(local):
    node = local.open()
    asking, other = node.election("api"), local.open().election("api")
    assert asking.leading() is None
    with node.election("api") as term:
        with asking.leading() as grant:
            node.store["cursors"].put("api", b"1", fence=grant)
        assert grant.token == term.token and term.is_valid and other.leading() is None
    assert asking.leading() is None and not grant.is_valid


@on_asyncio
async def test_no_cancellation_resigns_before_the_thread_of_the_work_has_ended(local):
    other, began, may_end = local.open(), threading.Event(), threading.Event()

    def work(term):
        began.set()
        may_end.wait(PATIENCE)

    async with local.connect("one") as node:
        running = asyncio.create_task(node.election("timers").run(work))
        await eventually(began.is_set)
        for _ in range(3):
            running.cancel()
            await asyncio.sleep(0.02)
        assert not running.done() and other.election("timers").leader().node == "one"
        may_end.set()
        await asyncio.wait([running])
        assert running.cancelled() and other.inspect.election("timers")["leader"] is None


def test_a_leader_hands_over_from_within_its_own_term(local):
    node, rival, heir = local.open(), local.open("rival"), local.open("heir")
    election = node.election("timers")
    term = election.campaign()
    with pytest.raises(hatk.InvalidInput):
        election.transfer_to("heir")
    campaigns = [in_thread(other.election("timers").campaign) for other in (rival, heir)]
    until(lambda: len(node.inspect.election("timers")["candidates"]) >= 2)
    until(lambda: "heir" in str(node.inspect.election("timers")["candidates"]))
    election.transfer_to("heir")
    assert term.loss == "transferred"
    term.release()
    assert campaigns[1].result(PATIENCE).token > term.token


def test_an_exception_of_a_leader_is_the_reason_of_its_term_and_a_problem(local):
    def work(_term):
        raise ValueError("in run")

    node = local.open()
    election = node.election("timers")
    with election:
        pass
    with pytest.raises(OSError, match="in a block"), election:
        raise OSError("in a block")
    with pytest.raises(ValueError, match="in run"):
        election.run(work)
    assert [(it["end"], it["reason"]) for it in node.inspect.election("timers")["terms"]] == [
        ("failed", "ValueError: in run"),
        ("failed", "OSError: in a block"),
        ("resigned", None),
    ]
    assert [it["cause"] for it in node.inspect.problems()] == ["no-leader"]


def test_a_term_whose_work_returns_is_resigned_with_that_reason(local):
    node, tokens = local.open("a"), []
    election = node.election("timers")
    in_thread(lambda: election.run(lambda term: tokens.append(term.token), restart_work=0.01))
    until(lambda: len(tokens) >= 2)
    assert node.inspect.election("timers")["terms"][-1]["reason"] == "its work has returned"


def test_a_node_whose_run_keeps_raising_no_longer_preempts(local):
    def fail(term):
        raise ConnectionRefusedError("no database")

    for _ in range(3):
        sick = local.open("sick")
        with pytest.raises(ConnectionRefusedError):
            sick.election("timers", priority=9).run(fail)
        sick.close(PATIENCE)
    healthy = local.open("healthy")
    with healthy.election("timers"):
        in_thread(local.open("sick").election("timers", priority=9).run, lambda term: None)

        def priorities():
            candidates = healthy.inspect.election("timers")["candidates"]
            return [it["priority"] for it in candidates if it["node"] == "sick"]

        assert until(priorities) == [-(2**31)]
