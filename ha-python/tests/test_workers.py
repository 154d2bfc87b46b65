"""The threads and the hooks of `WorkSet.run`."""

import asyncio
import contextlib
import contextvars
import threading

import pytest

import hatk
from support import PATIENCE, in_thread, on_asyncio, until

tenant = contextvars.ContextVar("tenant", default="none")


@contextlib.contextmanager
def running(node, handler, concurrency=1, **hooks):
    work = node.work_set("mails", max_failures=1)
    runner = in_thread(lambda: work.run(handler, concurrency, **hooks))
    yield work
    node.stop(PATIENCE)
    runner.result(PATIENCE)


def test_a_few_threads_do_all_items_and_each_handler_has_its_own_variables(local):
    seen = []

    def handler(attempt):
        seen.append((threading.current_thread(), tenant.get()))
        tenant.set(attempt.id)

    with running(local.open(), handler, 3) as work:
        work.add_all(map(hatk.Item, range(200)))
        assert work.wait_drained(PATIENCE).done == 200
    threads, tenants = map(set, zip(*seen))
    assert len(threads) <= 3 and tenants == {"none"}
    assert not any(thread.is_alive() for thread in threads)


def test_a_high_concurrency_starts_no_more_threads_than_the_load_needs(local):
    before = threading.active_count()
    with running(local.open(), lambda _: None, 10_000) as work:
        for number in range(20):
            work.add(number)
            work.wait_for(number, PATIENCE)
        assert threading.active_count() - before < 15


def test_a_backlog_of_quick_items_gets_enough_threads_for_batches(local):
    node, threads = local.open(), []
    node.work_set("mails").add_all(map(hatk.Item, range(2_000)))

    def around_worker():
        threads.append(threading.current_thread())
        return contextlib.nullcontext()

    with running(node, lambda _: None, 100, around_worker=around_worker) as work:
        assert work.wait_drained(PATIENCE).done == 2_000
    assert len(threads) >= 12


def test_a_thread_that_hangs_with_a_lost_claim_is_replaced_and_then_one_of_them_ends(local):
    may_end, threads = threading.Event(), {}

    def handler(attempt):
        threads[attempt.id] = threading.current_thread()
        if attempt.id == "hangs":
            may_end.wait(PATIENCE)

    with running(local.open(), handler) as work:
        work.add("hangs")
        until(lambda: threads)
        work.cancel("hangs")
        work.add("next")
        assert work.wait_for("next", PATIENCE).state == "done"
        may_end.set()
        until(lambda: sum(thread.is_alive() for thread in threads.values()) == 1)


def test_the_hooks_surround_each_thread_and_each_item(local):
    log = []

    @contextlib.contextmanager
    def around_worker():
        log.append("open")
        tenant.set("the worker's")
        yield
        log.append("close")

    @contextlib.contextmanager
    def around_item(attempt):
        try:
            yield
        finally:
            log.append(f"clean {attempt.id}")

    def handler(attempt):
        log.append(tenant.get())
        return 1 / attempt.payload

    with running(
        local.open(), handler, around_worker=around_worker, around_item=around_item
    ) as work:
        for number in (0, 1):
            work.add(number, number)
            work.wait_for(number, PATIENCE)
    assert log == ["open", "the worker's", "clean 0", "the worker's", "clean 1", "close"]


@contextlib.contextmanager
def failing_commit(_):
    yield
    raise OSError("no commit")


@pytest.mark.parametrize(
    ("hook", "payload", "reason"),
    [(failing_commit, 1, "no commit"), (lambda _: contextlib.suppress(Exception), 0, "suppressed")],
)
def test_a_hook_can_fail_an_item_and_cannot_hide_a_failure(local, hook, payload, reason):
    with running(local.open(), lambda attempt: 1 / attempt.payload, around_item=hook) as work:
        work.add("one", payload)
        assert reason in work.wait_for("one", PATIENCE).reason


def test_a_worker_that_cannot_start_ends_the_call_and_fails_no_item(local):
    def around_worker():
        raise OSError("no database")

    work = local.open().work_set("mails")
    work.add("one")
    with pytest.raises(OSError, match="no database"):
        work.run(print, around_worker=around_worker)
    with work.next(PATIENCE) as claim:
        assert claim.failures == 0


@on_asyncio
async def test_coroutines_have_hooks_of_both_kinds(local):
    log = []

    @contextlib.asynccontextmanager
    async def around_worker():
        log.append("open")
        yield
        log.append("close")

    @contextlib.contextmanager
    def around_item(attempt):
        tenant.set(attempt.id)
        yield

    async def handler(_):
        log.append(tenant.get())

    async with local.connect() as node:
        work = node.work_set("mails")
        hooks = {"around_worker": around_worker, "around_item": around_item}
        runner = asyncio.create_task(work.run(handler, **hooks))
        await work.add("one")
        await work.wait_for("one")
    await runner
    assert log == ["open", "one", "close"]


@on_asyncio
async def test_a_cancelled_runner_waits_for_its_threads_which_use_the_blocking_view(local):
    async with local.connect() as node:
        work, losses = node.work_set("mails"), []

        def handler(attempt):
            node.as_blocking().work_set("bills").add(attempt.id)
            losses.append(attempt.wait_lost(PATIENCE))

        await work.add("one")
        runner = asyncio.create_task(work.run(handler))
        async with await node.work_set("bills").next():
            runner.cancel()
        await asyncio.wait([runner])
        assert runner.cancelled() and losses == ["stopped"]


@on_asyncio
async def test_a_hook_of_the_wrong_kind_or_one_that_hides_an_exit_ends_the_call(local):
    async def leave(_):
        raise SystemExit

    async with local.connect() as node:
        work = node.work_set("mails")
        await work.add("one")
        with pytest.raises(TypeError, match="cannot enter"):
            await work.run(print, around_item=lambda _: contextlib.AsyncExitStack())
        assert (await work.get("one")).failures == 0
        with pytest.raises(RuntimeError, match="suppressed"):
            await work.run(leave, around_worker=lambda: contextlib.suppress(SystemExit))


def test_only_the_attempt_that_succeeds_adds_the_next_items(local):
    def handler(attempt):
        if attempt.payload:
            attempt.add_on_completion(
                hatk.Item(f"{attempt.id}/{side}", attempt.payload - 1) for side in "lr"
            )
        if attempt.id == "root/r":
            attempt.add_on_completion(map(hatk.Item, range(50)))

    with running(local.open(), handler, 3) as work:
        work.add("root", 2)
        assert work.wait_drained(PATIENCE) == hatk.Stats(ready=0, claimed=0, done=4, dead=1)
        assert work.get("root/l/r").state == "done"
        assert "at most 50 items" in work.get("root/r").reason
        assert work.get("root/r/l") is None
