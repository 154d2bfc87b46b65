"""Works on the items that the runner of a work-set claims: in tasks, or on long-lived threads.

The runner is in Rust. It claims and settles items in batches, and queues an attempt for each.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import functools
import logging
import threading
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Any, Callable

from . import _handlers, _native
from ._green import is_kill, yielder
from ._handle import Handle, Stream
from ._items import Attempt, PermanentFailure, RetryLater, failure_of
from ._values import to_json
from ._waiting import BLOCKING, Async

_log = logging.getLogger("hatk")

# A task is always ready, so only the runner's concurrency limits them.
_UNLIMITED = 2**40
# A pool grows to this many threads for larger batches. Beyond that they save little.
_BATCH = 16


@dataclass(frozen=True)
class Work:
    """The arguments of `WorkSet.run`."""

    handler: _handlers.Handler
    concurrency: int
    around_worker: Callable[[], Any] | None
    around_item: Callable[[Any], Any] | None


async def run(work_set: Handle[Any], runner: _native.Runner, work: Work) -> None:
    """Returns once the runner and all handlers have ended."""
    if _handlers.is_coroutine_function(work.handler):
        async with _entered(work.around_worker and work.around_worker()):
            await _run_tasks(work_set, runner, work)
            return
        raise RuntimeError("`around_worker` has suppressed the exception that ended the worker")
    if isinstance(work_set._mode, Async):
        pool = _Pool(work_set._twin(BLOCKING), runner, work, asyncio.get_running_loop())
        await _handlers.on_thread(work_set, pool.run, pool.stop)
    else:
        _Pool(work_set, runner, work, None).run()


class _Pool:
    """Long-lived threads, started as the load requires.

    A thread takes waiting attempts one after the other, so quick items cost no switch of threads.
    One idle thread waits for the runner, and the others wait for their turn to do that.

    The runner queues at most one attempt for each thread. So the pool also grows when one thread
    has worked off such a full batch, or quick items would come two at a time.
    """

    def __init__(
        self,
        work_set: Handle[Any],
        runner: _native.Runner,
        work: Work,
        loop: asyncio.AbstractEventLoop | None,
    ) -> None:
        self._work_set, self._runner, self._work, self._loop = work_set, runner, work, loop
        # A thread starts the next one, which must not inherit the variables of its hook.
        self._context = contextvars.copy_context()
        self._errors: list[BaseException] = []
        self._turn = threading.Lock()
        self._idle: set[object] = set()
        self._running: set[Attempt[Any]] = set()
        self._is_stopped = False
        # Guards the three that follow.
        self._roster = threading.Lock()
        self._threads: list[threading.Thread] = []
        self._count, self._limit = 0, work.concurrency

    def run(self) -> None:
        try:
            self._grow()
            while BLOCKING.run(BLOCKING.poll(self._runner.losses(), None)):
                with self._roster:
                    self._recount()
                self._grow()
            # The queue has the error with which the runner has ended, if there is one.
            while self._runner.take() is not None:
                pass
        finally:
            self.stop()
            self._work_set._stop_deadline.join(self._threads, self._work_set._subject)
        if self._errors:
            raise self._errors[0]

    def stop(self) -> None:
        """Signals all handlers to stop, and starts no new ones."""
        with self._roster:
            self._is_stopped = True
        self._runner.attempts().cancel()
        self._runner.losses().cancel()
        for attempt in self._running.copy():
            attempt._guard.interrupt()

    def _recount(self) -> None:
        """A thread that keeps running with a lost claim does not count towards the concurrency."""
        lost = sum(not attempt.is_valid for attempt in self._running.copy())
        self._limit = self._work.concurrency + lost

    def _needs_thread(self, in_a_row: int) -> bool:
        has_small_batches = self._count <= in_a_row and self._count < _BATCH
        return self._count < self._limit and (not self._idle or has_small_batches)

    def _grow(self, in_a_row: int = 0) -> None:
        """Starts a thread if one is needed, after so many attempts without a wait."""
        if not self._needs_thread(in_a_row):
            return
        with self._roster:
            if self._is_stopped or not self._needs_thread(in_a_row):
                return
            key = object()
            main = functools.partial(self._serve, key)
            thread = self._context.copy().run(_handlers.new_thread, self._work_set, main)
            # Listed first, because Ctrl-C can end `start` after the thread has begun.
            self._threads = [*filter(threading.Thread.is_alive, self._threads), thread]
            self._idle.add(key)
            self._count += 1
            thread.start()

    def _retires(self) -> bool:
        with self._roster:
            self._recount()
            is_spare = self._count > self._limit
            self._count -= is_spare
            self._runner.add_capacity(-is_spare)
            return is_spare

    def _serve(self, key: object) -> None:
        try:
            with _synchronous((self._work.around_worker or contextlib.nullcontext)()):
                self._work_until_stopped(key)
        except BaseException as error:
            self._fail(error)

    def _work_until_stopped(self, key: object) -> None:
        try:
            self._runner.add_capacity(1)
            let_others_run = yielder()
            taken, in_a_row = self._wait(key), 1
            while taken is not None:
                self._grow(in_a_row)
                self._attempt(Attempt(self._work_set, *taken), taken[2])
                if self._is_stopped or (self._limit > self._work.concurrency and self._retires()):
                    return
                # Under a backlog this thread never waits.
                let_others_run()
                taken, in_a_row = self._runner.take(), in_a_row + 1
                if taken is None:
                    taken, in_a_row = self._wait(key), 1
        except BaseException as error:
            # Not left to the hook, which could suppress it.
            self._fail(error)

    def _fail(self, error: BaseException) -> None:
        self._errors.append(error)
        self.stop()

    def _wait(self, key: object) -> Any:
        self._idle.add(key)
        with self._turn:
            polled = BLOCKING.run(BLOCKING.poll(self._runner.attempts(), None))
            self._idle.discard(key)
        return polled[0] if polled else None

    def _attempt(self, attempt: Attempt[Any], outcome: _native.Outcome) -> None:
        self._running.add(attempt)
        try:
            if not self._is_stopped:
                _complete(attempt, outcome, contextvars.copy_context().run(self._call, attempt))
        except BaseException as error:
            _fail(attempt, outcome, error)
        finally:
            self._running.discard(attempt)
            outcome.end()

    def _call(self, attempt: Attempt[Any]) -> object:
        if self._work.around_item is None:
            return self._call_handler(attempt)
        attempt.check()
        with _synchronous(self._work.around_item(attempt)):
            return self._call_handler(attempt)
        raise RuntimeError(_SUPPRESSED)

    def _call_handler(self, attempt: Attempt[Any]) -> object:
        try:
            return _handlers.call_plain(self._work.handler, attempt, self._loop)
        except BaseException as error:
            # No program has this thread to kill it, so the handler has waited for another one.
            if is_kill(error) or isinstance(error, GeneratorExit):
                raise _handlers.InnerCancellation from error
            raise


def _synchronous(manager: Any) -> Any:
    if not hasattr(manager, "__enter__"):
        raise _handlers.BadHandler(
            f"the hook of a plain handler has returned {type(manager)}, which `with` cannot enter"
        )
    return manager


_SUPPRESSED = "`around_item` has suppressed an exception of the handler"


async def _run_tasks(work_set: Handle[Any], runner: _native.Runner, work: Work) -> None:
    attempts = Stream(work_set, runner.attempts(), lambda taken: taken)
    crew = _handlers.Crew(work_set, attempts.close)
    runner.add_capacity(_UNLIMITED)
    try:
        with contextlib.suppress(StopAsyncIteration):
            while True:
                guard, facts, outcome = await attempts._step()
                attempt = Attempt(work_set, guard, facts, outcome)
                crew.start(attempt, functools.partial(_attempt_in_task, attempt, outcome, work))
    finally:
        await crew.end()


async def _attempt_in_task(attempt: Attempt[Any], outcome: _native.Outcome, work: Work) -> None:
    try:
        _complete(attempt, outcome, await _call_in_task(attempt, work))
    except asyncio.CancelledError as error:
        # `asyncio.run` cancels all tasks at its end, which is no failure of their items. The task
        # of the runner then interrupts all attempts in this turn of the loop.
        await asyncio.sleep(0)
        try:
            attempt.check()
            raise _handlers.InnerCancellation from error
        except Exception as cause:
            _fail(attempt, outcome, cause)
    except BaseException as error:
        _fail(attempt, outcome, error)
    finally:
        outcome.end()


async def _call_in_task(attempt: Attempt[Any], work: Work) -> object:
    if work.around_item is None:
        return await _handlers.call_coroutine(work.handler, attempt)
    attempt.check()
    async with _entered(work.around_item(attempt)):
        return await _handlers.call_coroutine(work.handler, attempt)
    raise RuntimeError(_SUPPRESSED)


@contextlib.asynccontextmanager
async def _entered(manager: Any) -> AsyncIterator[None]:
    """Enters a context manager of either kind, or none."""
    async with contextlib.AsyncExitStack() as stack:
        if hasattr(manager, "__aenter__"):
            await stack.enter_async_context(manager)
        elif manager is not None:
            stack.enter_context(manager)
        yield


def _complete(attempt: Attempt[Any], outcome: _native.Outcome, result: object) -> None:
    # A handler that was told to stop may have returned with half of its work done.
    attempt.check()
    try:
        text = "null" if result is None else to_json(result)
        text.encode()
    except (TypeError, ValueError) as error:
        # A retry would do the work again, and come to the same result.
        raise PermanentFailure(f"its result cannot be written as JSON: {error}") from error
    outcome.complete(text)


def _fail(attempt: Attempt[Any], outcome: _native.Outcome, error: BaseException) -> None:
    """Counts and logs the exception of a handler. Raises it if it has to end the worker."""
    if _handlers.is_loss_of(attempt, error):
        _log.warning("the handler of %s has stopped: %s", attempt._subject, attempt.loss)
        return
    if _handlers.is_failure(error):
        if not isinstance(error, RetryLater):
            subject = attempt._subject
            _log.warning("attempt %d at %s has failed", attempt.number, subject, exc_info=error)
        outcome.fail(failure_of(error))
    if _handlers.ends_the_loop(error):
        raise error
