"""The locks of tooz, as read-write locks."""

from __future__ import annotations

import logging
from typing import Any, Callable

import tooz
from tooz import locking

from .. import _errors
from .._grant import Grant
from .._node import Node
from ._session import ignore_outage, name_of, to_bytes, translated

_log = logging.getLogger("hatk")


class LockLost(tooz.ToozError):
    """`Lock.check` has found that the lock is not held."""


class Lock(locking.Lock):
    """A lock of tooz. `token`, `loss` and `check` are additions."""

    def __init__(self, name: Any, node: Callable[[], Node], held: set[Lock]) -> None:
        super().__init__(name)
        self._node = node
        # The coordinator keeps each held lock, because tooz holds one also without a reference.
        self._held = held
        self._grants: list[Grant] = []

    def acquire(self, blocking: Any = True, shared: bool = False, timeout: Any = None) -> bool:
        """Takes the lock. A number as ``blocking`` is the timeout."""
        if blocking is not True:
            timeout = float(blocking or 0)
        with translated():
            grant = self._acquire(shared, None if timeout is None else max(timeout, 0))
        if grant is None:
            return False
        # What a parent process holds is not this one's to release.
        for inherited in [held for held in self._grants if held.loss == "forked"]:
            self._grants.remove(inherited)
        self._grants.append(grant)
        self._held.add(self)
        return True

    def release(self) -> bool:
        """Lets go. Returns false if the lock was not held, or was lost meanwhile."""
        try:
            # The oldest, because threads that share this object release in their order.
            grant = self._grants.pop(0)
        except IndexError:
            return False
        if not self._grants:
            self._held.discard(self)
        loss = grant.loss
        if loss is not None:
            _log.warning("the lock %r was lost while it was held: %s", self.name, loss)
        with translated():
            ignore_outage(grant.release)
        return loss is None

    @property
    def acquired(self) -> bool:
        """Whether it is held at this instant. That turns false before another holder gets it."""
        return any(grant.is_valid for grant in self._grants[:1])

    def is_still_owner(self) -> bool:
        return self.acquired

    @property
    def token(self) -> int | None:
        """The fencing token of the holder; ``None`` before `acquire` and after `release`."""
        return next((grant.token for grant in self._grants[:1]), None)

    @property
    def loss(self) -> str | None:
        """Why the holder has lost the lock, such as ``expired``; ``None`` if it has not."""
        return next((grant.loss for grant in self._grants[:1]), None)

    def check(self) -> None:
        """Raises `LockLost` unless the lock is held."""
        if not self.acquired:
            raise LockLost(f"the lock {self.name!r} is not held: {self.loss or 'not acquired'}")

    def _release_in_background(self) -> None:
        grants, self._grants = self._grants, []
        for grant in grants:
            grant._release_in_background()
        self._held.discard(self)

    def _acquire(self, shared: bool, timeout: float | None) -> Grant | None:
        node = self._node()
        both = node.rw_lock(name_of("lock", to_bytes(self.name)))
        lock = both.read() if shared else both.write()
        try:
            return lock.try_acquire() if timeout == 0 else lock.acquire(timeout)
        except _errors.Timeout:
            if node.health().session == "healthy":
                return None
            raise
        except _errors.Unavailable as error:
            # A holder that the store has forgotten may still have the lock.
            if error.kind == "recovering":
                return None
            raise
