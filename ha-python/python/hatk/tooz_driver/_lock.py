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
from ._session import Session, for_tooz, ignore_outage, to_bytes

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
        if self._grants:
            self._drop_lost_grants()
        try:
            grant = self._acquire(shared, None if timeout is None else max(timeout, 0))
        except _errors.Error as error:
            raise for_tooz(error) from error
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
        try:
            ignore_outage(grant.release)
        except _errors.Error as error:
            raise for_tooz(error) from error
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
        grants = self._grants.copy()
        if len(grants) > 1:
            for grant, thread in grants.items():
                if thread == current_thread():
                    return grant
        return next(iter(grants), None)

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
        session = self._session()
        lock = session.lock(to_bytes(self.name), shared)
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
