"""Hands the records of the native module to the logger ``hatk``."""

from __future__ import annotations

import atexit
import contextlib
import logging
import os
import threading
import traceback

from . import _native
from ._errors import Forked
from ._waiting import BLOCKING

THREAD = "hatk logging"

_logger = logging.getLogger("hatk")
# After this many seconds at most, the native module learns of a new level.
_LEVEL_CHECK = 1.0
# `WorkSet.run` logs the same with the id of the item, and with a traceback.
_RUNNER = "ha_core::work_set::runner"
_pumps: dict[int, _Pump] = {}


def start() -> None:
    """Starts the thread of this process, unless it runs."""
    _set_level()
    pump = _Pump()
    if _pumps.setdefault(os.getpid(), pump) is pump:
        pump.start()


def flush() -> None:
    """Logs the waiting records now, because the process may exit next."""
    if pump := _pumps.get(os.getpid()):
        pump.flush()


def _set_level() -> None:
    _native.set_log_level(max(0, min(_logger.getEffectiveLevel(), 255)))


class _Pump:
    def __init__(self) -> None:
        self._records: _native.Operation | None = None

    def start(self) -> None:
        self._records = _native.log_records()
        threading.Thread(target=self._run, name=THREAD, daemon=True).start()

    def flush(self) -> None:
        while self._records and (polled := BLOCKING.run(BLOCKING.poll(self._records, 0))):
            _deliver(*polled[0])

    def _run(self) -> None:
        # A green thread lives on in a fork.
        with contextlib.suppress(Forked):
            while self._records:
                if polled := BLOCKING.poll_in_background(self._records, _LEVEL_CHECK):
                    _deliver(*polled[0])
                _set_level()


def _deliver(level: int, module: str, message: str) -> None:
    try:
        if module != _RUNNER:
            _logger.log(level, "%s", message, extra={"rust_module": module})
    except Exception:
        # A filter or a handler of the service must not end the thread.
        with contextlib.suppress(OSError):
            traceback.print_exc()


# A grandchild can get the process id of a process that has ended.
os.register_at_fork(after_in_child=_pumps.clear)
atexit.register(flush)
