"""Ends a sensor that hangs, and prints where. `st2-ha sensor` then starts a new one.

Python loads this file into the process of each sensor. It adds a thread that looks at the sensor's
stack, and changes nothing of StackStorm or of the sensor. Only a look from inside can tell a poll
that waits for ever from the pause between two polls.
"""

from __future__ import annotations

import _thread
import faulthandler
import importlib
import os
import sys
import traceback

# These are the functions of before eventlet, whose own would stop with the sensor.
from time import monotonic, sleep
from types import FrameType
from typing import Any

LOOK_SECONDS = 5
# StackStorm replaces `sys.stderr` with a logger.
STDERR = 2


def call_in_progress(frame: FrameType | None, has_interval: bool) -> FrameType | None:
    """Returns the frame of the poll or the setup of a polling sensor. Any other sensor may wait for ever."""
    found = None
    while frame and (caller := frame.f_back):
        name, file = frame.f_code.co_name, caller.f_code.co_filename
        if caller.f_code.co_name == "run":
            # A decorator gives `poll` another name, and a sensor can have a loop of its own.
            is_from_base = file.endswith("st2reactor/sensor/base.py") and name != "sleep"
            if is_from_base or (has_interval and name in ("poll", "setup")):
                found = frame
        frame = caller
    return found


def watch(thread: int, greenlet: Any, limit: int, has_interval: bool) -> None:
    call, since = None, monotonic()
    while True:
        # This ends the process if a call keeps the interpreter's lock, which stops this thread too.
        faulthandler.dump_traceback_later(limit + 2 * LOOK_SECONDS, exit=True, file=STDERR)
        sleep(min(LOOK_SECONDS, limit))
        top = greenlet.gr_frame or sys._current_frames().get(thread)
        current = call_in_progress(top, has_interval)
        if current is not call:
            call, since = current, monotonic()
        elif call and monotonic() - since >= limit:
            stack = "".join(traceback.format_stack(top))
            os.write(STDERR, f"{stack}st2-ha: this call of the sensor has not returned in {limit} s\n".encode())
            os._exit(1)


def watch_or_give_up(*arguments: Any) -> None:
    """A fault of this file must not end a healthy sensor."""
    try:
        watch(*arguments)
    finally:
        faulthandler.cancel_dump_traceback_later()


def start() -> None:
    limit = int(os.environ.get("ST2_HA_POLL_SECONDS", "0"))
    if limit and sys.argv[0].endswith("sensor_wrapper.py"):
        has_interval = any(word.startswith("--poll-interval=") for word in sys.argv)
        greenlet = importlib.import_module("greenlet").getcurrent()
        _thread.start_new_thread(watch_or_give_up, (_thread.get_ident(), greenlet, limit, has_interval))


start()
