"""Calls the function that supplies the password, whenever the native module logs in."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import threading
from collections.abc import Awaitable
from typing import Callable, Union

from . import _native
from ._errors import Forked
from ._waiting import BLOCKING

THREAD = "hatk password"

PasswordFunction = Callable[[], Union[str, Awaitable[str]]]

# After this many seconds the native module counts a call as stuck.
_STUCK_AFTER = 30.0


class Supplier:
    """Answers the requests of one node, until they end.

    Each call has a daemon thread, so one that hangs delays neither the next call nor the exit. The
    native module limits their number. A coroutine runs on ``loop``, or else on a loop of its own.
    """

    def __init__(self, function: PasswordFunction, loop: asyncio.AbstractEventLoop | None) -> None:
        self._function, self._loop = function, loop

    def start(self, requests: _native.Operation) -> None:
        threading.Thread(target=self._serve, args=[requests], name=THREAD, daemon=True).start()

    def _serve(self, requests: _native.Operation) -> None:
        # A green thread lives on in a fork.
        with contextlib.suppress(Forked):
            while polled := BLOCKING.poll_in_background(requests, None):
                call = threading.Thread(target=self._answer, args=polled, name=THREAD, daemon=True)
                try:
                    call.start()
                except RuntimeError as error:
                    polled[0].fail(str(error))

    def _answer(self, request: _native.PasswordRequest) -> None:
        with contextlib.suppress(Forked):
            try:
                request.supply(self._call())
            except UnicodeError as error:
                # Its message quotes a part of the text, which may be the password.
                request.fail(type(error).__name__)
            except BaseException as error:
                request.fail(f"{type(error).__name__}: {error}")

    def _call(self) -> str:
        result: object = self._function()
        if inspect.isawaitable(result):
            limited = asyncio.wait_for(result, _STUCK_AFTER)
            if self._loop is None or self._loop.is_closed():
                result = asyncio.run(limited)
            else:
                # A loop that has stopped would never end the wait.
                result = asyncio.run_coroutine_threadsafe(limited, self._loop).result(_STUCK_AFTER)
        if not isinstance(result, str):
            raise TypeError(f"it returned {type(result).__name__}, not str")
        return result
