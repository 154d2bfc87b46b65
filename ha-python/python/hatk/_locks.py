"""Mutexes, read-write locks, semaphores and slots."""

from __future__ import annotations

from typing import Any, Callable, Generic

from . import _holding, _native
from ._errors import Timeout
from ._grant import Acquirable, G, Grant
from ._handle import Handle, M, waits
from ._values import Duration, seconds, span
from ._waiting import Blocking

# A timeout ends this many seconds late at most, even if the thread of the node is stuck.
_LATE = 1.0


class Lock(Acquirable[G, M], Generic[G, M]):
    """A lock of any kind. ``with`` or ``async with`` holds it for a block, and yields its `Grant`.

    Waiters are served in arrival order, and wait through outages of the store. No lock is
    re-entrant: a holder that asks again waits for itself.
    """

    def __init__(
        self,
        parent: Handle[M],
        subject: str,
        lock: _native.Lock,
        grant: Callable[[Handle[Any], _native.Guard], G],
        timeout: Duration | None,
    ) -> None:
        super().__init__(parent, subject)
        self._lock, self._grant, self._timeout = lock, grant, seconds(timeout)

    @waits
    async def acquire(self, timeout: Duration | None = None) -> G:
        """Waits for the lock. Raises `Timeout` after ``timeout``, or else that of the handle.

        A timeout, Ctrl-C or a cancellation leaves nothing in the queue. With a timeout of zero the
        call asks the store once. The error names the cause: a holder, a hold of the store, or an
        outage.
        """
        return await self._acquire(self._timeout if timeout is None else seconds(timeout))

    @waits
    async def try_acquire(self) -> G | None:
        """Takes the lock if it is free, else returns ``None``. An outage raises `Unavailable`.

        The lock is held only as long as the grant is kept::

            if grant := lock.try_acquire():
                with grant:
                    ...
        """
        guard = await self._call(self._lock.acquire(False))
        return None if guard is None else self._grant(self, guard)

    async def _acquire(self, timeout: float | None) -> G:
        if timeout:
            guard = await self._wait(timeout)
        else:
            guard = await self._call(self._lock.acquire(timeout is None))
        if guard is None:
            raise Timeout(f"cannot acquire {self._subject}: it is taken, and the timeout is zero")
        return self._grant(self, guard)

    async def _wait(self, timeout: float) -> Any:
        """The lock times the wait itself, because only it knows the cause of a timeout."""
        try:
            return await self._call(self._lock.acquire_timeout(span(timeout)), timeout + _LATE)
        except Timeout as error:
            cause = str(error).partition("timed out, ")[2]
            if not cause:
                raise self._timed_out(timeout) from None
            raise self._timed_out(timeout, cause) from None

    async def _acquire_for_block(self) -> G:
        return await self._acquire(self._timeout)


class WriteGrant(Grant[M]):
    """A held write lock."""

    @waits
    async def downgrade(self) -> Grant[M]:
        """Downgrades to a reader, with no writer in between. The caller releases the new grant."""
        self.check()
        return Grant(self, await self._call(self._guard.downgrade()))


class MultiGrant(Grant[M]):
    """Several held mutexes. `name` and `token` are those of the first one by name."""

    @property
    def tokens(self) -> dict[str, int]:
        """The token of each mutex."""
        return dict(self._guard.facts())


class Slot(Grant[M]):
    """A held slot."""

    @property
    def number(self) -> int:
        """The number of the slot, counted from 0."""
        return int(self._guard.facts())


class Slots(Lock["Slot[M]", M]):
    """Gives each holder one of a fixed set of numbers. `run` suits most services."""

    @waits
    async def run(
        self,
        work: Callable[[Slot[M]], object] | Callable[[Slot[Blocking]], object],
        *,
        restart_work: Duration | None = None,
    ) -> None:
        """Calls ``work(slot)`` whenever this node has a slot, until it returns or the node stops.

        After a loss it waits for the next slot, without a timeout. Exceptions and ``restart_work``
        are as in `Election.run`.
        """
        await _holding.run(self, None, lambda _: self._acquire(None), work, span(restart_work))

    async def _wait(self, timeout: float) -> Any:
        return await self._call(self._lock.acquire(True), timeout)


class RwLock(Handle[M]):
    """Lets many holders read, or one write. A waiting writer goes before later readers."""

    def __init__(self, parent: Handle[M], name: str, note: str) -> None:
        super().__init__(parent, f"read-write lock {name!r}")
        self._read = _native.Lock.rw_lock(self._node, name, True, note)
        self._write = _native.Lock.rw_lock(self._node, name, False, note)

    def read(self, timeout: Duration | None = None) -> Lock[Grant[M], M]:
        """The lock for a reader."""
        return Lock(self, self._subject, self._read, Grant, timeout)

    def write(self, timeout: Duration | None = None) -> Lock[WriteGrant[M], M]:
        """The lock for a writer."""
        return Lock(self, self._subject, self._write, WriteGrant, timeout)
