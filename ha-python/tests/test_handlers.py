"""Each exception and each result of a handler counts for what it is."""

import asyncio
import functools
import signal
import sys

import greenlet
import pytest

import hatk
from support import PATIENCE, eventually, in_thread, on_asyncio, until


class Odd(BaseException):
    """Like ``gevent.Timeout``, it is no ``Exception``."""


class Unprintable(Exception):
    def __str__(self):
        raise ValueError


class Query:
    """Awaitable and no coroutine, like the queries of an ORM."""

    def __init__(self, log):
        self.log = log

    def __await__(self):
        self.log.append("ran")
        yield from asyncio.sleep(0).__await__()


def raising(error):
    def handler(_):
        raise error

    return handler


def raising_async(error):
    async def handler(_):
        raise error

    return handler


FAILURES = [Odd, asyncio.CancelledError, Unprintable]
FORMS = [raising, raising_async]


@pytest.mark.parametrize("error", FAILURES)
@pytest.mark.parametrize("form", FORMS)
@on_asyncio
async def test_any_exception_fails_an_item_and_a_run_and_their_loops_go_on(local, form, error):
    async with local.connect() as node:
        work, job = node.work_set("mails", max_failures=2, backoff=0.01), node.job("j", every=0.05)
        loops = asyncio.gather(work.run(form(error)), job.run(form(error)))
        await work.add("one")
        assert (await work.wait_for("one")).state == "dead"
        assert (await work.get("one")).failures == 2
        history = functools.partial(node.as_blocking().inspect.job, "j")
        await eventually(lambda: sum("failure" in run for run in history()["history"]) > 1)
        assert not loops.done()
    await loops


@pytest.mark.parametrize("error", FAILURES)
@pytest.mark.parametrize("form", FORMS)
@on_asyncio
async def test_any_exception_restarts_a_partition_and_reaches_a_leaders_caller(
    local, caplog, form, error
):
    async with local.connect() as node:
        sensors = asyncio.create_task(node.partitions("p", 1, restart_work=0.01).run(form(error)))
        await eventually(lambda: caplog.text.count("it restarts after a pause") > 1)
        with pytest.raises(RuntimeError if error is asyncio.CancelledError else error):
            await node.election("timers").run(form(error))
    await sensors


@pytest.mark.parametrize("error", FAILURES)
def test_the_blocks_of_a_claim_and_a_run_count_any_exception_but_a_cancellation(local, error):
    node, counts = local.open(), error is not asyncio.CancelledError
    work, job = node.work_set("mails"), node.job("report", every=0.05)
    work.add("one")
    with pytest.raises(error), work.next(PATIENCE), job.next(PATIENCE):
        raise error
    assert work.get("one").failures == counts
    with job.next(PATIENCE) as run:
        assert (run.previous.failure is not None) == counts


def test_an_exit_in_a_handler_counts_and_then_ends_the_call(local):
    node = local.open()
    work, job = node.work_set("mails", max_failures=1), node.job("report", every=0.05)
    work.add("one")
    for loop in (work.run, job.run):
        with pytest.raises(SystemExit):
            loop(lambda _: sys.exit(2))
    assert work.wait_for("one", PATIENCE) == hatk.Status("dead", None, "SystemExit: 2")
    with job.next(PATIENCE) as run:
        assert run.previous.failure == "SystemExit: 2"


@pytest.mark.parametrize("form", ["lambda", "coroutine", "forgotten await", "future"])
@on_asyncio
async def test_an_awaitable_that_a_handler_returns_runs_before_the_item_is_done(local, form):
    log = []

    async def query(attempt, log):
        await attempt.extend(PATIENCE)
        await Query(log)

    async def forgetful(attempt):
        return query(attempt, log)

    async def gathering(attempt):
        return asyncio.gather(query(attempt, log))

    forms = {
        "future": gathering,
        "lambda": lambda _: Query(log),
        "coroutine": lambda attempt: query(attempt, log),
        "forgotten await": forgetful,
    }
    async with local.connect() as node:
        work = node.work_set("mails", max_failures=1)
        runner = asyncio.create_task(work.run(forms[form]))
        await work.add("one")
        assert (await work.wait_for("one")).state == "done" and log == ["ran"]
        await node.election("timers").run(lambda _: Query(log))
        assert log == ["ran", "ran"]
    await runner


@pytest.mark.parametrize("result", [Query([]), (n for n in [1]), map(print, [1])])
def test_a_lazy_result_fails_the_run_of_a_blocking_job(local, result):
    node = local.open()
    running = in_thread(node.job("report", every=0.05).run, lambda _: result)
    until(lambda: len((node.inspect.job("report") or {}).get("history", ())) > 1)
    node.stop(PATIENCE)
    running.result(PATIENCE)
    history = local.open().inspect.job("report")["history"]
    assert all("has returned" in run["failure"] for run in history if run.get("finished"))
    assert any(run.get("finished") for run in history)


def test_a_generator_function_is_refused(local):
    def handler(run):
        yield run

    with pytest.raises(TypeError, match="has a `yield`"):
        local.open().job("report", every=1).run(handler)


def test_the_exit_of_a_signal_handler_is_no_failure_of_the_work(local):
    node = local.open()
    work, job = node.work_set("mails"), node.job("report", every=0.05)
    work.add("one")
    before = signal.signal(signal.SIGUSR1, lambda *_: sys.exit(0))
    try:
        with pytest.raises(SystemExit), work.next(PATIENCE):
            job.run(lambda _: signal.raise_signal(signal.SIGUSR1))
    finally:
        signal.signal(signal.SIGUSR1, before)
    with job.next(PATIENCE) as run:
        assert (work.get("one").failures, run.previous.failure) == (0, None)


def test_the_kill_of_a_green_thread_that_a_handler_waits_for_is_not_silent(local, caplog):
    node = local.open()
    work = node.work_set("mails", max_failures=1)
    runner = in_thread(work.run, raising(greenlet.GreenletExit))
    work.add("one")
    assert work.wait_for("one", PATIENCE).state == "dead" and not runner.done()
    with pytest.raises(greenlet.GreenletExit):
        node.job("report", every=0.05).run(raising(greenlet.GreenletExit))
    assert "job 'report' ends here" in caplog.text
