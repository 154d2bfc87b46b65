import asyncio
import contextlib
import signal
import threading
import time
import uuid
from datetime import datetime, timedelta, timezone

import pytest

import hatk
from support import PATIENCE, eventually, in_thread, on_asyncio, until


@contextlib.contextmanager
def running(node, handler, concurrency=1, **options):
    work = node.work_set("mails", **options)
    runner = in_thread(work.run, handler, concurrency)
    yield work
    node.stop(PATIENCE)
    runner.result(PATIENCE)


def test_threads_complete_each_item_with_its_result(cluster):
    together = threading.Barrier(4, timeout=PATIENCE)

    def handler(attempt):
        together.wait()
        return {"double": 2 * attempt.payload, **attempt.headers}

    with running(cluster.open(), handler, 4) as work:
        items = [hatk.Item(f"n-{n}", 2**70 + n, headers={"trace": "é"}) for n in range(8)]
        assert work.add_all(items) == [True] * 8
        assert work.wait_drained(PATIENCE) == hatk.Stats(ready=0, claimed=0, done=8, dead=0)
        assert work.wait_for("n-1") == hatk.Status("done", {"double": 2**71 + 2, "trace": "é"})
        assert not work.add("n-1") and work.wait_for("unknown") is None


def test_done_items_are_removed_only_if_they_are_old_enough(local):
    node = local.open()
    node.catch_up()
    with running(node, lambda attempt: None) as work:
        assert work.add("n-1")
        work.wait_drained(PATIENCE)
        assert work.remove_done(older_than=timedelta(hours=1)) == 0 and not work.add("n-1")
        assert work.remove_done() == 1 and work.add("n-1")


def test_dead_letters_are_understood_filtered_and_mended(local):
    def handler(attempt):
        raise hatk.PermanentFailure(attempt.payload)

    began = datetime.now(timezone.utc) - timedelta(seconds=1)
    with running(local.open("worker"), handler) as work:
        for id, reason in [("b", "timeout 1"), ("c", "no such user"), ("a", "timeout 2")]:
            assert work.add(id, reason) and work.wait_for(id).state == "dead"
    node = local.open()
    work, inspect = node.work_set("mails"), node.inspect
    [attempt] = work.get("a").history
    assert (attempt.number, attempt.node, attempt.end) == (1, "worker", "failed")
    assert "timeout 2" in attempt.reason and began <= attempt.time <= datetime.now(timezone.utc)
    assert [(it["cause"], it["name"]) for it in inspect.problems()] == [("dead-letters", "mails")]

    first = inspect.dead_letters(
        "mails", reason="*timeout*", newer_than=timedelta(hours=1), limit=1
    )
    second = inspect.dead_letters("mails", reason="*timeout*", after=first["next"])
    assert [it["id"] for it in first["items"] + second["items"]] == ["a", "b"]
    assert first["matching"] == 2 and work.remove_dead_letters(older_than=3600) == 0
    with pytest.raises(TypeError, match="a list of ids"):
        work.remove_dead_letters(ids="abc")
    assert work.redrive_dead_letters(reason="*timeout*") == 2
    assert work.remove_dead_letters(ids=[]) == 0 and work.remove_dead_letters(ids=["a", "c"]) == 1
    assert work.stats() == hatk.Stats(ready=2, claimed=0, done=0, dead=0)


@on_asyncio
async def test_coroutines_run_up_to_the_concurrency_and_finish_in_a_shutdown(cluster):
    begun, may_end = [], asyncio.Event()

    async def handler(attempt):
        begun.append(attempt.id)
        await may_end.wait()

    async with cluster.connect() as node:
        work = node.work_set("mails")
        await work.add_all(hatk.Item(str(number)) for number in range(5))
        runner = asyncio.create_task(work.run(handler, concurrency=3))
        await eventually(lambda: len(begun) == 3)
        node.stop(PATIENCE)
        await eventually(lambda: node.health().closing)
        may_end.set()
        await runner
    assert cluster.open().work_set("mails").stats() == hatk.Stats(2, 0, 3, 0)


@on_asyncio
async def test_a_plain_function_on_asyncio_gets_a_thread_and_calls_that_block(local):
    def handler(attempt):
        attempt.extend(PATIENCE)
        return threading.current_thread() is not threading.main_thread()

    async with local.connect() as node:
        work = node.work_set("mails")
        runner = asyncio.create_task(work.run(handler))
        await work.add("one")
        assert (await work.wait_for("one")).result is True
    await runner


def test_an_exception_is_logged_and_retried_until_the_item_is_dead(local, caplog):
    with running(local.open(), lambda attempt: 1 / 0, max_failures=2, backoff=0.01) as work:
        work.add("one", [1])
        assert work.wait_for("one", PATIENCE).reason == "ZeroDivisionError: division by zero"
        [letter] = work.dead_letters()
        assert (letter.id, letter.state, letter.payload, letter.failures) == ("one", "dead", [1], 2)
    assert "attempt 2 at item 'one' of work-set 'mails' has failed" in caplog.text
    assert "Traceback" in caplog.text


def test_a_handler_can_say_never_again_and_later(local):
    def handler(attempt):
        if attempt.id == "never":
            raise hatk.PermanentFailure("no such user")
        if attempt.id == "no-json":
            return object()
        if attempt.number == 1:
            raise hatk.RetryLater(0.01)
        if attempt.number == 2:
            raise hatk.RetryLater(datetime.now(timezone.utc))
        return attempt.failures

    with running(local.open(), handler) as work:
        work.add_all(map(hatk.Item, ["never", "no-json", "later"]))
        assert work.wait_for("never", PATIENCE) == hatk.Status("dead", None, "no such user")
        assert "cannot be written as JSON" in work.wait_for("no-json", PATIENCE).reason
        assert work.wait_for("later", PATIENCE) == hatk.Status("done", 0)


@pytest.mark.final
@on_asyncio
async def test_a_deadline_and_a_cancelled_item_cancel_the_coroutine(local):
    steps = asyncio.Queue()

    async def handler(attempt):
        try:
            if attempt.number > 1:
                steps.put_nowait("began again")
            await asyncio.Event().wait()
        finally:
            steps.put_nowait(attempt.loss)

    async with local.connect() as node:
        work = node.work_set("mails")
        await work.add("one")
        hasty = asyncio.create_task(node.work_set("mails", deadline=1, max_failures=1).run(handler))
        assert await steps.get() == "overdue"
        assert (await work.wait_for("one")).state == "dead"
        hasty.cancel()
        await asyncio.wait([hasty])
        runner = asyncio.create_task(work.run(handler))
        assert await work.redrive("one")
        assert await steps.get() == "began again"
        assert await work.cancel("one")
        assert await steps.get() == "cancelled"
    await runner


@pytest.mark.parametrize("ending", ["closing", "drained"])
def test_a_handler_can_use_its_node_in_a_shutdown_and_in_a_drain(local, ending):
    node, operator = local.open("worker"), local.open()

    def handler(attempt):
        with node.mutex("early") as early:
            if ending == "closing":
                node.stop(PATIENCE)
            else:
                in_thread(operator.steer().drain, "worker")
            until(lambda: getattr(node.health(), ending))
            with node.mutex("account"):
                node.rate_limit("provider", "9/1h").acquire()
                node.work_set("bills").add(attempt.id)
                node.store.documents("notes").put(attempt.id, 7)
            return early.is_valid

    with running(node, handler, max_failures=1):
        operator.work_set("mails").add("one")
        assert operator.work_set("mails").wait_for("one", PATIENCE) == hatk.Status("done", True)
    assert operator.work_set("bills").stats().ready == 1


def test_a_removed_item_stops_its_handler(local):
    began, losses = threading.Event(), []

    def handler(attempt):
        began.set()
        attempt.wait_lost(PATIENCE)
        losses.append(attempt.loss)

    with running(local.open(), handler) as work:
        work.add("one")
        began.wait(PATIENCE)
        assert work.remove("one")
        until(lambda: losses)
    assert losses == ["removed"]


def test_the_result_of_a_thread_that_outlives_its_claim_is_dropped(local):
    began = threading.Event()

    def handler(attempt):
        began.set()
        return attempt.wait_lost(PATIENCE)

    with running(local.open(), handler) as work:
        work.add("one")
        began.wait(PATIENCE)
        assert work.cancel("one")
    assert local.open().work_set("mails").wait_for("one") == hatk.Status("cancelled")


@on_asyncio
async def test_a_cancelled_runner_gives_an_item_back_after_its_handler_has_ended(local):
    reader, began, seen = local.open().work_set("mails"), asyncio.Event(), []

    async def handler(attempt):
        began.set()
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0.05)
            seen.append(reader.get("one").state)

    reader.add("one")
    async with local.connect() as node:
        runner = asyncio.create_task(node.work_set("mails").run(handler))
        await began.wait()
        runner.cancel()
        await asyncio.wait([runner])
        assert runner.cancelled() and seen == ["claimed"]
        assert (await asyncio.to_thread(reader.next, PATIENCE)).failures == 0


def test_a_handler_of_the_wrong_form_is_refused_and_fails_no_item(local):
    async def handler(attempt):
        pass

    work = local.open().work_set("mails")
    work.add("one")
    with pytest.raises(TypeError, match="async with hatk.connect"):
        work.run(handler)
    with pytest.raises(TypeError, match="has returned a coroutine"):
        work.run(lambda attempt: handler(attempt))
    with pytest.raises(ValueError, match="concurrency"):
        work.run(print, 0)
    assert work.next(PATIENCE).failures == 0


def test_the_error_that_ends_a_runner_is_never_missed(local):
    work = local.open().work_set("mails")
    # The threads race for it in about one of 2,000 runs.
    for _ in range(5_000):
        with pytest.raises(ValueError, match="concurrency"):
            work.run(print, 0)


def test_the_block_of_a_claim_settles_it(cluster):
    work = cluster.open().work_set("mails", backoff=0.01)
    work.add("one", "text")
    with pytest.raises(KeyError), work.next(PATIENCE):
        raise KeyError
    with pytest.raises(KeyboardInterrupt), work.next(PATIENCE):
        raise KeyboardInterrupt
    with work.next(PATIENCE) as claim:
        claim.fail("busy")
    with work.next(PATIENCE) as claim:
        assert (claim.payload, claim.number, claim.failures) == ("text", 4, 2)
    work.add("other")
    with work.next(PATIENCE) as claim:
        claim.complete(17)
    assert (work.get("one").state, work.get("other").result) == ("done", 17)


def test_completing_a_claim_that_has_ended_raises_lost(local):
    work = local.open().work_set("mails")
    work.add("one")
    claim = work.next(PATIENCE)
    assert work.remove("one")
    with pytest.raises(hatk.Lost):
        claim.complete()


def test_items_have_priorities_and_start_times_and_can_be_replaced(local):
    work, tomorrow = local.open().work_set("mails"), datetime.now(timezone.utc) + timedelta(1)
    work.add_all([hatk.Item("low"), hatk.Item("high", priority=5), hatk.Item("late", start="1h")])
    assert work.replace("late", "new", start=tomorrow)
    assert abs(work.get("late").due - tomorrow) < timedelta(seconds=1)
    claims = [work.next(PATIENCE), work.next(PATIENCE)]
    assert [claim.id for claim in claims] == ["high", "low"] and work.claim(5) == []
    assert not work.replace("high")
    assert work.postpone("late", 0) and work.next(PATIENCE).payload == "new"


def test_stored_limits_hold_for_other_nodes_until_the_work_set_is_deleted(local):
    work, worker = local.open().work_set("mails"), local.open()
    work.set_max_running(1)
    work.set_rate_limit("100/1m")
    work.set_dead_retention("1h")
    limits = worker.work_set("mails").limits()
    assert (limits.max_running, limits.dead_retention) == (1, timedelta(hours=1))
    assert limits.rate_limit.startswith("100/")
    work.add_all(map(hatk.Item, "abc"))
    claim = worker.work_set("mails").next(PATIENCE)
    assert worker.work_set("mails").claim(5) == []
    with pytest.raises(hatk.Conflict):
        work.delete(with_items=True)
    claim.release()
    worker.close()
    until(lambda: work.stats().ready == 3)
    assert work.delete(with_items=True) and work.limits() == hatk.Limits(None, None, None)


def test_a_payload_that_cannot_be_stored_is_refused(local):
    work = local.open().work_set("mails")
    for payload, error in [
        (object(), TypeError),
        (float("nan"), ValueError),
        ("x" * 40_000, ValueError),
    ]:
        with pytest.raises(error):
            work.add("one", payload)
    assert work.get("one") is None


def test_an_item_is_not_completed_by_a_handler_that_returns_because_of_ctrl_c(local):
    both = threading.Barrier(2, lambda: signal.raise_signal(signal.SIGINT), PATIENCE)

    def handler(attempt):
        both.wait()
        attempt.wait_lost(PATIENCE)
        # The runner keeps running meanwhile, and would complete the other item.
        time.sleep(attempt.payload)

    work = local.open().work_set("mails")
    work.add_all([hatk.Item("quick", 0), hatk.Item("slow", 0.2)])
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            work.run(handler, concurrency=2)
    finally:
        signal.signal(signal.SIGINT, before)
    until(lambda: work.stats().claimed == 0)
    assert (work.stats().ready, work.get("quick").failures) == (2, 0)


@on_asyncio
async def test_a_handler_does_not_begin_if_its_claim_has_ended_while_python_was_busy(local):
    other, begun = local.open().work_set("mails"), []

    async def handler(attempt):
        begun.append(attempt.id)

    async with local.connect() as node:
        work = node.work_set("mails", deadline=0.05, max_failures=1)
        runner = asyncio.create_task(work.run(handler))
        await asyncio.sleep(0)
        # These calls block the event loop.
        other.add("overdue")
        assert other.wait_for("overdue", PATIENCE).state == "dead"
    await runner
    assert begun == []


def test_the_end_of_the_event_loop_gives_items_back_without_a_failure(local):
    async def main():
        began = asyncio.Queue()

        async def handler(attempt):
            began.put_nowait(attempt.id)
            await asyncio.Event().wait()

        node = await local.connect()
        runner = asyncio.create_task(node.work_set("mails").run(handler, concurrency=20))
        return runner, [await began.get() for _ in range(20)]

    work = local.open().work_set("mails")
    work.add_all(hatk.Item(str(number)) for number in range(20))
    _, ids = asyncio.run(main())
    until(lambda: work.stats().ready == 20)
    assert {work.get(id).failures for id in ids} == {0}


def test_the_block_of_a_claim_completes_nothing_after_a_loss(local):
    node, reader = local.open(), local.open().work_set("mails")
    reader.add_all(map(hatk.Item, ["half", "whole"]))
    claims = {claim.id: claim for claim in (node.work_set("mails").next() for _ in range(2))}
    with pytest.raises(hatk.Lost), claims["half"], claims["whole"] as whole:
        node.stop(PATIENCE)
        assert whole.wait_lost(PATIENCE) == "shutdown"
        whole.complete()
    assert reader.next(PATIENCE).id == "half" and reader.get("whole").state == "done"


@on_asyncio
async def test_a_claim_fails_although_another_task_is_extending_it(local):
    async with local.connect() as node:
        work = node.work_set("mails")
        await work.add("one")
        claim = await work.next()
        await asyncio.gather(claim.extend(PATIENCE), claim.fail("busy"))
        assert (await work.get("one")).failures == 1


def test_a_payload_that_python_cannot_read_buries_its_item_and_not_the_runner(local, monkeypatch):
    node = local.open()
    work = node.work_set("mails")
    with monkeypatch.context() as another_language:
        another_language.setattr("hatk._items.to_json", lambda _: "9" * 5000)
        work.add("huge")
    runner = in_thread(work.run, lambda attempt: attempt.payload)
    assert "payload cannot be read" in work.wait_for("huge", PATIENCE).reason
    node.stop(PATIENCE)
    runner.result(PATIENCE)


def test_numbers_and_uuids_are_ids_as_their_texts(local):
    work, key = local.open().work_set("mails"), uuid.uuid4()
    assert work.add(17) and not work.add("17") and work.add_all([hatk.Item(key)]) == [True]
    assert (work.get(17).id, work.get(key).id) == ("17", str(key))
    assert work.postpone(17, 60) and work.cancel(key) and work.remove(17)
    for bad in (1.5, True, None, b"17"):
        with pytest.raises(TypeError, match="a str, an int or a UUID"):
            work.add(bad)


def test_many_claims_are_extended_and_completed_at_once(cluster):
    work, claims = cluster.open().work_set("mails"), []
    work.add_all(map(hatk.Item, range(3)))
    until(lambda: claims.extend(work.claim(3)) or len(claims) == 3)
    work.remove(claims[2].id)
    assert work.extend_all(claims, PATIENCE) == [True, True, False]
    assert work.complete_all({claim: claim.id for claim in claims}) == [True, True, False]
    assert work.get(claims[1].id).result == claims[1].id


def test_an_attempt_knows_how_often_its_item_was_abandoned(local):
    work = local.open().work_set("mails", deadline=0.05)
    work.add("one")
    first = work.next(PATIENCE)
    with local.open().work_set("mails").next(PATIENCE) as second:
        assert (first.abandonments, second.abandonments, work.get("one").abandonments) == (0, 1, 1)


def test_a_claim_adds_the_next_items_however_it_is_completed(local):
    work = local.open().work_set("steps")
    work.add_all(map(hatk.Item, ["call", "block", "batch", "plain", "failure"]))
    claims = {claim.id: claim for claim in work.claim(5)}
    for id in ["call", "block", "batch", "failure"]:
        claims[id].add_on_completion([hatk.Item(f"after-{id}", start=3600), hatk.Item("join")])
    assert work.get("join") is None
    claims["call"].complete()
    with claims["block"]:
        pass
    assert work.complete_all({claims["batch"]: 1, claims["plain"]: 2}) == [True, True]
    claims["failure"].fail(hatk.PermanentFailure("never"))
    assert work.stats() == hatk.Stats(ready=4, claimed=0, done=4, dead=1)
    assert work.get("after-failure") is None and work.get("after-batch").due
    with pytest.raises(RuntimeError, match="before you complete it"):
        claims["call"].add_on_completion([hatk.Item("late")])


def test_a_block_whose_next_items_are_refused_fails_its_item(local):
    work = local.open().work_set("steps", max_failures=1)
    work.add("wide")
    with pytest.raises(hatk.InvalidInput, match="at most 50"), work.next(PATIENCE) as claim:
        claim.add_on_completion(map(hatk.Item, range(51)))
    assert work.stats() == hatk.Stats(ready=0, claimed=0, done=0, dead=1)
