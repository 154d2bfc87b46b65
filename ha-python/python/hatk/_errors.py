"""The exceptions. Each also derives from the built-in one that a caller would expect."""

from __future__ import annotations

import asyncio
import signal
import traceback

from . import _native
from ._green import is_kill


class Error(Exception):
    """The base of all exceptions of hatk."""

    kind: str = "error"
    """The class of the failure as a word, such as ``unavailable`` or ``duplicate-node``."""

    maybe_applied: bool = False
    """Whether the call may have changed the store even though it failed."""


class Lost(Error):
    """A grant has ended although its holder did not release it. Stop the work that it guarded."""

    kind = "lost"

    reason: str = ""
    """Why, as a word: ``expired``, ``session-lost``, ``shutdown``, ``drained``, ``forked``, …"""


class Timeout(Error, TimeoutError):
    """The caller's timeout has expired."""

    kind = "timeout"


class Unavailable(Error, ConnectionError):
    """The store cannot serve the call now. The same call can succeed later."""

    kind = "unavailable"


class Denied(Error, PermissionError):
    """The store has refused the credentials or the permission."""

    kind = "denied"


class InvalidInput(Error, ValueError):
    """A name, a URL, a duration or a size is not acceptable."""

    kind = "invalid-input"


class Unsupported(Error, NotImplementedError):
    """This store or this node cannot do that."""

    kind = "unsupported"


class Conflict(Error):
    """Something was not in the state that a write or a command needs, so it was refused."""

    kind = "conflict"


class Closed(Error):
    """The node was closed."""

    kind = "closed"


class Forked(Closed):
    """The node was opened by the parent of this process. Connect again in the child."""

    kind = "forked"


# The native module calls these, so none may have a constructor that is written in Python.
_native.set_exceptions(
    {
        "closed": Closed,
        "denied": Denied,
        "error": Error,
        "forked": Forked,
        "in-use": Conflict,
        "invalid-input": InvalidInput,
        "recovering": Unavailable,
        "session-lost": Unavailable,
        "timeout": Timeout,
        "too-large": InvalidInput,
        "unavailable": Unavailable,
        "unsupported": Unsupported,
    }
)


def lost(what: str, reason: str, phrase: str) -> Lost:
    error = Lost(f"{what} is lost: {phrase}")
    error.reason = reason
    return error


def is_interruption(error: BaseException) -> bool:
    """Whether it stops the work from outside. Every other exception is a failure of the work."""
    stops = (KeyboardInterrupt, GeneratorExit, asyncio.CancelledError)
    if isinstance(error, stops) or is_kill(error):
        return True
    return not isinstance(error, Exception) and _comes_from_a_signal(error)


def _comes_from_a_signal(error: BaseException) -> bool:
    """A SIGTERM handler that calls ``sys.exit`` raises in the middle of any work."""
    handlers = (signal.getsignal(number) for number in signal.valid_signals())
    codes = {getattr(getattr(it, "func", it), "__code__", None) for it in handlers}
    return any(frame.f_code in codes for frame, _ in traceback.walk_tb(error.__traceback__))
