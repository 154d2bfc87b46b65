"""Calls the handlers of users: coroutine functions as tasks, and plain functions on threads."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import inspect
import threading
from collections.abc import Collection, Coroutine
from typing import Any, Callable

from ._errors import Closed, Lost
from ._grant import Grant, Interruption
from ._handle import Handle
from ._waiting import BLOCKING, Async

Handler = Callable[[Any], object]


class BadHandler(TypeError):
    """A handler cannot be called in its form. That is a mistake of the program, not of the work."""


def check(handle: Handle[Any], handler: Handler) -> None:
    if not callable(handler):
        raise BadHandler(f"the handler of {handle._subject} is no function: {handler!r}")
    if _is_coroutine_function(handler) and not isinstance(handle._mode, Async):
        raise BadHandler(
            f"the handler of {handle._subject} is a coroutine function: "
            "open its node with `async with hatk.connect(...)`"
        )


async def call(handler: Handler, grant: Grant[Any]) -> object:
    """Returns the result of ``handler(grant)``. A loss cancels a coroutine, and raises `Lost`.

    The handler does not begin if the grant has ended while it waited for Python.
    """
    if _is_coroutine_function(handler):
        return await _call_coroutine(handler, grant)
    if isinstance(grant._mode, Async):
        return await _call_on_thread(handler, grant._for_thread())
    return _call_plain(handler, grant)


def is_loss_of(grant: Grant[Any], error: BaseException) -> bool:
    """Whether a handler has only stopped because its own grant has ended."""
    return isinstance(error, (Lost, Closed)) and not grant.is_valid


def _is_coroutine_function(handler: Handler) -> bool:
    return any(map(inspect.iscoroutinefunction, (handler, type(handler).__call__)))


def _call_plain(handler: Handler, grant: Grant[Any]) -> object:
    grant.check()
    result = handler(grant)
    if inspect.iscoroutine(result):
        result.close()
        raise BadHandler(
            f"the handler of {grant._subject} has returned a coroutine: "
            "define it by `async def`, and bind arguments by `functools.partial`"
        )
    return result


async def _call_coroutine(handler: Callable[[Any], Any], grant: Grant[Any]) -> object:
    grant.check()
    interruption = Interruption(grant._guard)
    try:
        result = await handler(grant)
    except BaseException as error:
        if interruption.end(error):
            grant.check()
        raise
    interruption.end(None)
    return result


async def _call_on_thread(handler: Handler, grant: Grant[Any]) -> object:
    loop = asyncio.get_running_loop()
    ended: asyncio.Future[None] = loop.create_future()
    results: list[object] = []
    errors: list[BaseException] = []

    def work() -> None:
        try:
            results.append(_call_plain(handler, grant))
        except BaseException as error:
            errors.append(error)
        # Repeated Ctrl-C closes the loop without waiting for this thread.
        with contextlib.suppress(RuntimeError):
            loop.call_soon_threadsafe(ended.set_result, None)

    _thread(grant, work).start()
    try:
        await asyncio.wait([ended])
    except asyncio.CancelledError:
        # The work has to end before the grant is released.
        grant._guard.interrupt()
        await _outlast([ended])
        raise
    if errors:
        raise errors.pop()
    return results.pop()


async def _outlast(futures: Collection[asyncio.Future[None]]) -> None:
    """Waits for all of them also through cancellations, as a ``TaskGroup`` does."""
    cancellation = None
    while pending := [future for future in futures if not future.done()]:
        try:
            await asyncio.wait(pending)
        except asyncio.CancelledError as error:
            cancellation = error
    if cancellation is not None:
        raise cancellation


def _thread(grant: Grant[Any], work: Callable[[], None]) -> threading.Thread:
    context, name = contextvars.copy_context(), f"hatk {grant._subject}"
    return threading.Thread(target=context.run, args=(work,), name=name, daemon=True)


class Crew:
    """Works on several grants at once. The first exception calls ``stop``, and `end` raises it."""

    def __init__(self, stop: Callable[[], None]) -> None:
        self._stop = stop
        self._errors: list[BaseException] = []
        self._grants: set[Grant[Any]] = set()
        self._tasks: set[asyncio.Task[None]] = set()
        self._threads: list[threading.Thread] = []

    def start(self, grant: Grant[Any], work: Callable[[], Coroutine[Any, Any, None]]) -> None:
        async def member() -> None:
            try:
                await work()
            except BaseException as error:
                self._errors.append(error)
                self._stop()
            finally:
                self._grants.discard(grant)

        self._grants.add(grant)
        if isinstance(grant._mode, Async):
            task = asyncio.get_running_loop().create_task(member())
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
        else:
            self._threads = [thread for thread in self._threads if thread.is_alive()]
            # Listed first, because Ctrl-C can end `start` after the thread has begun.
            self._threads.append(_thread(grant, lambda: BLOCKING.run(member())))
            self._threads[-1].start()

    async def end(self) -> None:
        """Tells all handlers to stop, and waits until they have."""
        for grant in self._grants.copy():
            grant._guard.interrupt()
        # A thread that has not begun yet finds its grant interrupted.
        for thread in filter(threading.Thread.is_alive, self._threads):
            thread.join()
        await _outlast(self._tasks)
        # These belong to tasks and threads that have never begun.
        for grant in self._grants.copy():
            grant._release_in_background()
        if self._errors:
            raise self._errors[0]
