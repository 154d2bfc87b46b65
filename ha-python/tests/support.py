"""What the tests share."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import os
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import Future, wait
from pathlib import Path

import pytest

from timeouts import TimedOut, record

PACKAGE = Path(__file__).parent.parent
IS_FULL = os.environ.get("HA_TEST_ALL") == "1"
STORES = ["local", "redis", "etcd", "zk", "postgres", "mysql"] if IS_FULL else ["local", "redis"]
# The build for other systems than Linux has no file store.
IS_PORTABLE = sys.platform != "linux" or os.environ.get("HA_TEST_PORTABLE") == "1"
if IS_PORTABLE:
    STORES.remove("local")
needs_linux = pytest.mark.skipif(IS_PORTABLE, reason="it needs the build for Linux")
# A bound for what has to happen. No test depends on it being short.
PATIENCE = 60


def missing(what):
    """Skips the test visibly, or fails it if the run requires all its tools."""
    if os.environ.get("HA_TEST_REQUIRE") == "1":
        pytest.fail(what)
    pytest.skip(what)


def until(condition):
    deadline = time.monotonic() + PATIENCE
    while not (found := condition()):
        if time.monotonic() >= deadline:
            raise TimedOut("the condition has never held")
        time.sleep(0.01)
    return found


async def eventually(condition):
    """As `until`, for a condition that may block."""
    return await asyncio.to_thread(until, condition)


def on_asyncio(test):
    async def bounded(body):
        # `wait_for` would raise the same `TimeoutError` as a call that fails in the test.
        task = asyncio.ensure_future(body)
        if (await asyncio.wait([task], timeout=2 * PATIENCE))[0]:
            return task.result()
        task.cancel()
        try:
            await task
        except asyncio.CancelledError as cancelled:
            raise TimedOut("the test has not ended") from cancelled
        raise TimedOut("the test has ended only when it was cancelled")

    @functools.wraps(test)
    def run(*args, **kwargs):
        asyncio.run(bounded(test(*args, **kwargs)))

    return run


class _Thread(Future):
    def result(self, timeout=None):
        if not wait([self], timeout).done:
            raise TimedOut("the thread has not ended")
        return super().result()


def in_thread(function, *args):
    future = _Thread()

    def work():
        try:
            future.set_result(function(*args))
        except BaseException as error:
            record(error)
            future.set_exception(error)

    threading.Thread(target=work, daemon=True).start()
    return future


def tooz_url(cluster):
    return f"ha+{cluster.url}{'&' if '?' in cluster.url else '?'}namespace={cluster.namespace}"


_interrupts = []


def ctrl_c_after(seconds, call):
    """Interrupts `call` as Ctrl-C does. `call` may return once `is_interrupted` is true."""

    def interrupt(*_):
        _interrupts.append(True)
        raise KeyboardInterrupt

    _interrupts.clear()
    before = signal.signal(signal.SIGALRM, interrupt)
    try:
        signal.setitimer(signal.ITIMER_REAL, seconds)
        call()
        # Python swallows an exception that a signal raises in a finalizer.
        assert is_interrupted(), "the call has returned by itself"
    except KeyboardInterrupt:
        pass
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, before)


def is_interrupted():
    """The timer alone would not do: the handler can run long after it has expired."""
    return bool(_interrupts)


def queue_of(node, lock):
    """How many processes hold the lock or wait for it."""
    report = node.inspect.lock(lock)
    return 0 if report is None else len(report["holders"]) + len(report["waiters"])


@contextlib.contextmanager
def python(*arguments, **options):
    """A Python process whose output the test reads. It is killed at the end of the block."""
    command = [sys.executable, "-u", *map(str, arguments)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, **options) as process:
        watchdog = threading.Timer(10 * PATIENCE, process.kill)
        watchdog.start()
        try:
            yield process
        finally:
            watchdog.cancel()
            process.kill()


def program(name):
    return PACKAGE / "tests/programs" / f"{name}.py"


def output_of(*arguments, **options):
    """Runs a Python process, which has to succeed without a word on its standard error."""
    with python(*arguments, stderr=subprocess.PIPE, **options) as process:
        output, errors = process.communicate()
    assert (process.returncode, errors) == (0, ""), errors
    return output
