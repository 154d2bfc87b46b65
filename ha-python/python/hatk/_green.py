"""Waits for a file descriptor so that the green threads of eventlet or gevent keep running.

Neither library is imported here unless the program uses it already. A signal handler can run in
the hub itself, which must not switch, so there the whole thread blocks.
"""

from __future__ import annotations

import contextlib
import importlib
import select
import sys
import threading
import time
from typing import Any, Callable

# A signal does not end a `poll` if it comes just before it, or goes to another thread. Its handler
# then runs after this many seconds.
_SIGNAL_CHECK = 1.0


class _Late(Exception):
    """Ends a green wait. It is no ``TimeoutError``, which could be the caller's own."""


def until_readable(descriptor: int, timeout: float) -> None:
    """Returns once ``descriptor`` is readable, and after ``timeout`` seconds at the latest."""
    if _runs_on_eventlet():
        trampoline = sys.modules["eventlet.hubs"].trampoline
        with contextlib.suppress(_Late):
            trampoline(descriptor, read=True, timeout=timeout, timeout_exc=_Late)
    elif _runs_on_gevent():
        with contextlib.suppress(_Late):
            importlib.import_module("gevent.socket").wait_read(descriptor, timeout, _Late())
    else:
        _block(descriptor, min(timeout, _SIGNAL_CHECK))


def is_green() -> bool:
    """Whether a wait of the caller has to let other green threads run."""
    return _runs_on_eventlet() or _runs_on_gevent()


def yielder() -> Callable[[], None]:
    """A function by which a busy green thread lets the others run. Other threads need none."""
    library = "eventlet" if _runs_on_eventlet() else "gevent" if _runs_on_gevent() else None
    if library is None:
        return lambda: None
    due = 0.0

    def let_others_run() -> None:
        nonlocal due
        if time.monotonic() >= due:
            # After `sleep(0)` gevent would serve no timer and no socket.
            sys.modules[library].sleep(1e-6)
            due = time.monotonic() + sys.getswitchinterval()

    return let_others_run


def current_thread() -> int:
    """Identifies the calling thread or green thread."""
    greenlet = sys.modules.get("greenlet")
    current = None if greenlet is None else greenlet.getcurrent()
    is_green = current is not None and current.parent is not None
    return id(current) if is_green else threading.get_ident()


def is_kill(error: BaseException) -> bool:
    """Whether it is the exception by which a green thread is killed."""
    greenlet = sys.modules.get("greenlet")
    return greenlet is not None and isinstance(error, greenlet.GreenletExit)


def _runs_on_eventlet() -> bool:
    eventlet = sys.modules.get("eventlet")
    if eventlet is None or not hasattr(eventlet, "getcurrent"):
        return False
    current = eventlet.getcurrent()
    is_spawned = isinstance(current, eventlet.greenthread.GreenThread)
    is_green = is_spawned or any(map(eventlet.patcher.is_monkey_patched, ("select", "thread")))
    return is_green and current is not eventlet.hubs.get_hub().greenlet


def _runs_on_gevent() -> bool:
    gevent, monkey = sys.modules.get("gevent"), sys.modules.get("gevent.monkey")
    if gevent is None or not hasattr(gevent, "Greenlet"):
        return False
    current = gevent.getcurrent()
    is_patched = monkey is not None and monkey.is_anything_patched()
    return (is_patched or isinstance(current, gevent.Greenlet)) and current is not gevent.get_hub()


def _block(descriptor: int, timeout: float) -> None:
    """Blocks the whole thread. Some builds of Python for macOS have no ``poll``."""
    if (new_poll := _unpatched("poll")) is None:
        _unpatched("select")([descriptor], [], [], timeout)
        return
    poll = new_poll()
    poll.register(descriptor, select.POLLIN)
    poll.poll(timeout * 1000)


def _unpatched(name: str) -> Any:
    """A function of ``select``, or ``None``. eventlet removes ``poll``, and gevent replaces it."""
    if not hasattr(select, "poll") and (patcher := sys.modules.get("eventlet.patcher")):
        return getattr(patcher.original("select"), name, None)
    if monkey := sys.modules.get("gevent.monkey"):
        try:
            return monkey.get_original("select", name)
        except AttributeError:
            return None
    return getattr(select, name, None)
