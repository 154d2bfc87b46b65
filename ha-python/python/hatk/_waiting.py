"""The two ways to wait for the native module: by blocking, and on an event loop.

All logic of the package is written once, as coroutines that await ``Mode.poll``. That never
suspends in the blocking mode, so ``Blocking.run`` finishes such a coroutine in one step.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import time
import weakref
from collections.abc import Coroutine
from typing import Any, Callable, Optional

from ._errors import Error
from ._green import is_green, until_readable
from ._native import Bell, Operation

Polled = Optional[tuple[Any, ...]]
"""A result in a tuple, an empty tuple at the end of an operation, or ``None`` after a timeout."""

# The hubs of green threads pass milliseconds on as a C int.
_LONGEST_POLL = 86_400.0
_RETRY_AFTER = 0.1
# Most calls end sooner, and need no file descriptor. A signal's handler is at most this late.
_MOMENT = 0.01


class Blocking:
    """Marks handles whose calls block the thread, or the green thread, that makes them."""

    def run(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        try:
            coroutine.send(None)
        except StopIteration as end:
            return end.value
        raise AssertionError("a blocking call never suspends")

    async def poll(self, operation: Operation, timeout: float | None) -> Polled:
        began = time.monotonic()
        deadline = None if timeout is None else began + timeout
        if not is_green():
            moment = _MOMENT if timeout is None else min(timeout, _MOMENT)
            while (left := began + moment - time.monotonic()) > 0:
                if (polled := operation.wait(left)) is not None:
                    return polled
        # One for each wait, so that a signal handler can make calls of its own.
        bell = Bell()
        while (polled := operation.poll(bell, 0)) is None:
            left = _LONGEST_POLL if deadline is None else deadline - time.monotonic()
            if left <= 0:
                return None
            until_readable(bell.fileno(), min(left, _LONGEST_POLL))
            bell.take()
        return polled

    def poll_in_background(self, operation: Operation, timeout: float | None) -> Polled:
        """Like `poll`, for a thread of this package, which has no caller that could try again.

        A wait needs a file descriptor, and the process may be at its limit for a while.
        """
        while True:
            try:
                polled: Polled = self.run(self.poll(operation, timeout))
            except OSError as error:
                if isinstance(error, Error):
                    raise
                time.sleep(_RETRY_AFTER)
            else:
                return polled


class Async:
    """Marks handles whose calls are awaited on an event loop of asyncio."""

    def run(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        return coroutine

    async def poll(self, operation: Operation, timeout: float | None) -> Polled:
        loop = asyncio.get_running_loop()
        deadline = None if timeout is None else loop.time() + timeout
        listener, ticket = _Listener.of(loop), next(_tickets)
        # Only the task itself polls, so a cancellation cannot lose a result on its way.
        while (polled := operation.poll(listener.bell, ticket)) is None:
            if deadline is not None and loop.time() >= deadline:
                return None
            await listener.until_rung(ticket, deadline)
        return polled


BLOCKING, ASYNC = Blocking(), Async()


class Alarm:
    """Calls ``callback`` on the running event loop once ``operation`` has its result."""

    def __init__(self, operation: Operation, callback: Callable[[], object]) -> None:
        loop = asyncio.get_running_loop()
        self._operation, self._callback = operation, callback
        self._listener, self._ticket = _Listener.of(loop), next(_tickets)
        self._listener.callbacks[self._ticket] = self._poll
        # Not at once, so that the callback never runs inside a task.
        self._first = loop.call_soon(self._poll)

    def cancel(self) -> None:
        self._first.cancel()
        self._listener.callbacks.pop(self._ticket, None)
        self._operation.cancel()

    def _poll(self) -> None:
        if self._operation.poll(self._listener.bell, self._ticket) is not None:
            self.cancel()
            self._callback()


class _Listener:
    """Serves all operations of one event loop with one file descriptor."""

    def __init__(self) -> None:
        self.bell = Bell()
        self.callbacks: dict[int, Callable[[], None]] = {}

    @staticmethod
    def of(loop: asyncio.AbstractEventLoop) -> _Listener:
        listener = _listeners.get(loop)
        if listener is None:
            listener = _Listener()
            loop.add_reader(listener.bell.fileno(), listener._dispatch)
            _listeners[loop] = listener
        return listener

    async def until_rung(self, ticket: int, deadline: float | None) -> None:
        loop = asyncio.get_running_loop()
        rung: asyncio.Future[None] = loop.create_future()

        def wake() -> None:
            if not rung.done():
                rung.set_result(None)

        self.callbacks[ticket] = wake
        timer = None if deadline is None else loop.call_at(deadline, wake)
        try:
            await rung
        finally:
            del self.callbacks[ticket]
            if timer is not None:
                timer.cancel()

    def _dispatch(self) -> None:
        for ticket in self.bell.take():
            if callback := self.callbacks.get(ticket):
                callback()


_tickets = itertools.count()
_listeners: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _Listener]
_listeners = weakref.WeakKeyDictionary()
os.register_at_fork(after_in_child=_listeners.clear)
