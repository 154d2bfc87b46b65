"""The connection of one coordinator in one process, and how its failures look to tooz."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import logging
import math
import os
import queue
import secrets
import socket
import threading
import time
from collections.abc import Iterator
from concurrent.futures import Future
from typing import Any, Callable, TypeVar

import tooz
from tooz import coordination

from .. import _errors, _native
from .._grant import Grant
from .._locks import Lock, WriteGrant
from .._node import Node, connect
from .._waiting import Blocking, Polled
from ._options import Options

T = TypeVar("T")

_log = logging.getLogger("hatk")

# How often a waiting call looks whether the store is still there, in seconds.
_HEALTH_CHECK = 0.25
# Without `patience`: how long `start` and one attempt of a call bear an outage, in seconds.
_ATTEMPT = 10.0
# Without `patience`: how long a call with a shorter timeout does, as in tooz's own drivers.
_SOCKET_TIMEOUT = 30.0
# How often an idle thread calls `Session.upkeep`, in seconds.
_UPKEEP = 1.0
# Services ask for a new lock object each time, so the handles of this many locks are reused.
_LOCKS_KEPT = 128


def name_of(kind: str, raw: bytes) -> str:
    """Maps any bytes to a name of at most 200 bytes, which is readable if they are."""
    with contextlib.suppress(UnicodeDecodeError):
        text = raw.decode()
        if len(raw) <= 150 and text.isprintable() and not text.startswith("#"):
            return f"tooz-{kind}:{text}"
    return f"tooz-{kind}:#{hashlib.sha256(raw).hexdigest()}"


def to_bytes(name: bytes | str) -> bytes:
    return name.encode() if isinstance(name, str) else name


def for_tooz(error: _errors.Error) -> tooz.ToozError:
    """Services retry only ``ToozConnectionError``."""
    is_outage = isinstance(error, (_errors.Unavailable, _errors.Timeout))
    kind = coordination.ToozConnectionError if is_outage else tooz.ToozError
    return kind(str(error), cause=error)


@contextlib.contextmanager
def translated() -> Iterator[None]:
    """Raises the errors of tooz."""
    try:
        yield
    except _errors.Error as error:
        raise for_tooz(error) from error


def _lock_of(node: Node[Blocking], name: bytes, shared: bool) -> Lock[Grant] | Lock[WriteGrant]:
    both = node.rw_lock(name_of("lock", name))
    return both.read() if shared else both.write()


class _Patient(Blocking):
    """Waits as long as the store is there, and gives up once it has been away for ``patience``."""

    def __init__(self, node: _native.Node, patience: float) -> None:
        self._node, self._patience = node, patience

    async def poll(self, operation: _native.Operation, timeout: float | None) -> Polled:
        last_healthy = time.monotonic()
        deadline = float("inf") if timeout is None else last_healthy + timeout
        while True:
            left = deadline - time.monotonic()
            polled = await super().poll(operation, min(left, _HEALTH_CHECK))
            if polled is not None or left <= _HEALTH_CHECK:
                return polled
            if self._node.health()["session"] == "healthy":
                last_healthy = time.monotonic()
            elif time.monotonic() - last_healthy >= self._patience:
                raise _errors.Unavailable(f"the store has not answered for {self._patience:g} s")


class Session:
    """A node with the thread that runs the requests of tooz in their order."""

    def __init__(self, options: Options) -> None:
        self.pid = os.getpid()
        # Not the member id, which several live coordinators may share.
        name = f"{socket.gethostname()[:100]}-{self.pid}-{secrets.token_hex(4)}"
        self.node = connect(
            options.url,
            namespace=options.namespace,
            node=name,
            ttl=options.ttl,
            password_file=options.password_file,
            connect_timeout=options.patience or _ATTEMPT,
            heartbeat=options.lock_timeout,
        ).open()
        native = self.node._node
        self.patient: Node[Blocking] = Node(native, _Patient(native, options.patience or _ATTEMPT))
        """The same node for one attempt of a call, which fails in a long outage."""
        waiting = self.node if options.patience is None else self.patient
        self.lock = functools.lru_cache(_LOCKS_KEPT)(functools.partial(_lock_of, waiting))
        """One side of the lock with a name. Its waits have no limit but the option ``patience``."""
        self.upkeep: Callable[[], None] = lambda: None
        """The thread calls this before each attempt of a request, and while it is idle."""
        self._patience = options.patience
        self._requests: queue.Queue[Callable[[], None] | None] = queue.Queue()
        self._is_closed, self._is_stopping = threading.Event(), threading.Event()
        # Daemon threads of our own, because an executor refuses the `stop` of an `atexit` hook.
        threading.Thread(target=self._serve, name="hatk tooz", daemon=True).start()
        if options.lock_timeout is not None:
            pause = min(options.lock_timeout / 4, 1.0)
            threading.Thread(
                target=self._feed, args=(pause,), name="hatk beat", daemon=True
            ).start()

    def outlast(self, attempt: Callable[[], T], timeout: float = math.inf) -> T:
        """Repeats ``attempt`` while the store is away, within the patience and until `give_up`."""
        limit = self._patience or max(timeout, _SOCKET_TIMEOUT)
        began = time.monotonic()
        while True:
            try:
                return attempt()
            except _errors.Unavailable:
                if time.monotonic() - began >= limit or self._is_stopping.wait(_HEALTH_CHECK):
                    raise

    def submit(self, work: Callable[[], T]) -> Future[T]:
        future: Future[T] = Future()

        def attempt() -> T:
            self.upkeep()
            return work()

        def request() -> None:
            try:
                with translated():
                    future.set_result(self.outlast(attempt))
            except BaseException as error:
                future.set_exception(error)

        self._requests.put(request)
        return future

    def give_up(self) -> None:
        """Has calls fail in an outage from now on, so that a service can stop."""
        self._is_stopping.set()

    def close(self) -> None:
        self._is_closed.set()
        self._requests.put(None)
        with contextlib.suppress(_errors.Timeout):
            self.node.close()

    def _serve(self) -> None:
        while True:
            try:
                request = self._requests.get(timeout=_UPKEEP)
            except queue.Empty:
                request = self._keep_up
            # A green thread lives on in a fork.
            if request is None or self.pid != os.getpid():
                return
            request()

    def _keep_up(self) -> None:
        try:
            self.upkeep()
        except (_errors.Unavailable, _errors.Closed):
            pass
        except Exception:
            _log.exception("cannot restore the groups of the coordinator")

    def _feed(self, pause: float) -> None:
        """Proves that Python runs. Under eventlet or gevent it proves that the hub does."""
        # A green thread lives on in a fork.
        with contextlib.suppress(_errors.Forked):
            while not self._is_closed.wait(pause):
                self.node.feed()


def ignore_outage(work: Callable[[], Any]) -> None:
    """For a release, which continues in the background and ends with the session at the latest."""
    with contextlib.suppress(_errors.Unavailable):
        work()
