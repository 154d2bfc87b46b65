"""The locks of tooz, as read-write locks."""

from __future__ import annotations

import logging
import time
from typing import Any, Callable

import tooz
from tooz import locking

from .. import _errors, _locks
from .._grant import Grant
from .._green import current_thread
from ._session import Session, ignore_outage, name_of, to_bytes, translated

_log = logging.getLogger("hatk")


class LockLost(tooz.ToozError):
    """`Lock.check` has found that the lock is not held."""


class Lock(locking.Lock):
    """A lock of tooz. `token`, `loss` and `check` are additions.

    Threads can share it. Each then sees its own grant, and a thread without one sees the oldest.
    """

    def __init__(self, name: Any, session: Callable[[], Session], held: set[Grant]) -> None:
        super().__init__(name)
        self._session = session
        # The coordinator keeps each grant, because tooz holds a lock also without a reference.
        self._held = held
        # The thread of each grant. There are several for readers, and after a loss.
        self._grants: dict[Grant, int] = {}

    def acquire(self, blocking: Any = True, shared: bool = False, timeout: Any = None) -> bool:
        """Takes the lock. A number as ``blocking`` is the timeout.

        A timeout limits the wait for another holder, so a slow store still grants a free lock.
        """
        if blocking is not True:
            timeout = float(blocking or 0)
        self._drop_lost_grants()
        with translated():
            grant = self._acquire(shared, None if timeout is None else max(timeout, 0))
        if grant is None:
            return False
        self._grants[grant] = current_thread()
        self._held.add(grant)
        return True

    def release(self) -> bool:
        """Releases it. Returns false if the lock was not held, or was lost meanwhile."""
        grant = self._grant()
        if grant is None or not self._forget(grant):
            return False
        loss = grant.loss
        if loss is not None:
            _log.warning("the lock %r was lost while it was held: %s", self.name, loss)
        with translated():
            ignore_outage(grant.release)
        return loss is None

    @property
    def acquired(self) -> bool:
        """Whether it is held at this instant. It turns false before another holder gets it."""
        grant = self._grant()
        return grant is not None and grant.is_valid

    def is_still_owner(self) -> bool:
        return self.acquired

    def heartbeat(self) -> bool:
        """Returns whether the lock is held. It needs no renewal."""
        return self.acquired

    @property
    def token(self) -> int | None:
        """The fencing token of the holder; ``None`` before `acquire` and after `release`."""
        grant = self._grant()
        return None if grant is None else grant.token

    @property
    def loss(self) -> str | None:
        """Why the holder has lost the lock, such as ``expired``; ``None`` if it has not."""
        grant = self._grant()
        return None if grant is None else grant.loss

    def check(self) -> None:
        """Raises `LockLost` unless the lock is held."""
        if not self.acquired:
            raise LockLost(f"the lock {self.name!r} is not held: {self.loss or 'not acquired'}")

    def _grant(self) -> Grant | None:
        grants, caller = self._grants.copy(), current_thread()
        own = (grant for grant, thread in grants.items() if thread == caller)
        return next(own, None) or next(iter(grants), None)

    def _forget(self, grant: Grant) -> bool:
        self._held.discard(grant)
        return self._grants.pop(grant, None) is not None

    def _drop_lost_grants(self) -> None:
        """Services acquire again without a release once ``acquired`` is false."""
        for grant, thread in self._grants.copy().items():
            loss = grant.loss
            if loss in ("forked", "shutdown") or (loss and thread == current_thread()):
                self._forget(grant)
                grant._release_in_background()

    def _acquire(self, shared: bool, timeout: float | None) -> Grant | None:
        session, name = self._session(), name_of("lock", to_bytes(self.name))
        both = session.waiting.rw_lock(name)
        lock = both.read() if shared else both.write()
        if timeout is None:
            return lock.acquire()
        deadline = time.monotonic() + timeout
        grant = session.outlast(lambda: _try(lock), timeout)
        left = deadline - time.monotonic()
        try:
            return lock.acquire(left) if grant is None and left > 0 else grant
        except _errors.Timeout:
            if session.node.health().session == "healthy":
                return None
            raise


def _try(lock: _locks.Lock[Any]) -> Grant | None:
    try:
        return lock.try_acquire()
    except _errors.Unavailable as error:
        # A holder that the store has forgotten may still have the lock.
        if error.kind == "recovering":
            return None
        raise
