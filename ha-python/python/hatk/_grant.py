"""What a process holds, and how its loss reaches the code that it guards."""

from __future__ import annotations

import asyncio
import sys
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from . import _native
from ._blocks import Place
from ._errors import Lost, Timeout, lost
from ._green import current_thread
from ._handle import Block, Handle, M, Self, waits
from ._values import Duration
from ._waiting import Alarm, Async, Blocking

# The endings that the holder itself brings about.
_LET_GO = ("released", "downgraded")

_BlockingGrant = TypeVar("_BlockingGrant", bound="Grant[Blocking]")
_AsyncGrant = TypeVar("_AsyncGrant", bound="Grant[Async]")


class Grant(Handle[M], Block[Any]):
    """A lock, a leadership, a slot, a partition or an item, while this process holds it.

    ``with grant`` and ``async with grant`` release it at the end of the block. A loss cancels the
    body of an ``async with``, which then raises `Lost`. A blocking body cannot be cancelled, so it
    calls `check`; leaving the block raises `Lost` too. An exception from the body itself takes
    precedence.

    Keep a reference. A grant that is garbage collected is released, with a warning in the log.
    """

    def __init__(self, parent: Handle[M], guard: _native.Guard) -> None:
        super().__init__(parent, parent._subject)
        self._guard = guard
        self._interruption: Interruption | None = None

    if TYPE_CHECKING:
        # Unlike `Self`, these refuse the statement of the other mode.
        def __enter__(self: _BlockingGrant) -> _BlockingGrant: ...  # noqa: PYI019
        async def __aenter__(self: _AsyncGrant) -> _AsyncGrant: ...  # noqa: PYI019

    @property
    def name(self) -> str:
        """The name of the lock, the election, …"""
        return self._guard.name()

    @property
    def token(self) -> int:
        """The fencing token, which is larger than that of every earlier holder.

        A frozen process can act after its loss. Only a resource that refuses smaller tokens
        prevents that.
        """
        return self._guard.token()

    @property
    def fence(self) -> str:
        """A string that another process can pass as ``fence=`` to a write of the store.

        On PostgreSQL the SQL functions ``ha.check_fence`` and ``ha.complete`` take it too.
        """
        return self._guard.fence()

    @property
    def is_valid(self) -> bool:
        """Whether it is held at this instant. It turns false before another holder gets it."""
        return self._guard.loss() is None

    @property
    def loss(self) -> str | None:
        """Why it has ended, as in `Lost.reason`, or ``released``. ``None`` while it is valid."""
        loss = self._guard.loss()
        return None if loss is None else loss[0]

    @property
    def remaining(self) -> float:
        """How many seconds it stays valid if the store stops answering now."""
        return self._guard.remaining().total_seconds() if self.is_valid else 0.0

    def check(self) -> None:
        """Raises `Lost` unless it is valid. This reads only the local clock."""
        if loss := self._guard.loss():
            raise lost(self._subject, *loss)

    @waits
    async def sleep(self, duration: Duration) -> None:
        """Pauses the guarded work, and raises `Lost` as soon as the grant ends."""
        await self._wait_lost(duration)
        self.check()

    @waits
    async def wait_lost(self, timeout: Duration | None = None) -> str | None:
        """Waits until it has ended, and returns `loss`. That is ``None`` after the timeout."""
        return await self._wait_lost(timeout)

    @waits
    async def release(self) -> None:
        """Releases it, and returns once others can acquire it. A second call does nothing."""
        await self._release()

    async def _wait_lost(self, timeout: Duration | None) -> str | None:
        try:
            if self.is_valid:
                await self._call(self._guard.lost(), timeout)
        except Timeout:
            pass
        return self.loss

    async def _release(self) -> None:
        await self._call(self._guard.release())

    def _release_in_background(self) -> None:
        self._guard.release().cancel()

    def _unwanted_loss(self) -> Lost | None:
        loss = self._guard.loss()
        return None if loss is None or loss[0] in _LET_GO else lost(self._subject, *loss)

    async def _enter(self) -> Self:
        if not self.is_valid:
            try:
                self.check()
            finally:
                await self._release()
        if isinstance(self._mode, Async):
            self._interruption = Interruption(self._guard)
        return self

    async def _exit(self, error: BaseException | None) -> None:
        interruption, self._interruption = self._interruption, None
        was_interrupted = interruption is not None and interruption.end(error)
        try:
            loss = await self._conclude(error)
        finally:
            await self._release()
        if loss is not None and (error is None or was_interrupted):
            raise loss from error

    async def _conclude(self, error: BaseException | None) -> Lost | None:
        """Records how the block has ended, if its kind does that. Returns the loss, if any."""
        return self._unwanted_loss()

    async def _conclude_return(self) -> None:
        """Records that work which should last has returned, if its kind does that."""


class Interruption:
    """Cancels the current task when a grant is lost, as ``asyncio.timeout`` does on expiry."""

    def __init__(self, guard: _native.Guard) -> None:
        task = asyncio.current_task()
        if task is None:
            raise RuntimeError("`async with` on a grant needs a task of asyncio")
        self._task, self._guard, self._has_cancelled = task, guard, False
        self._others = task.cancelling() if sys.version_info >= (3, 11) else 0
        self._alarm: Alarm | None = Alarm(guard.lost(), self._cancel)

    def end(self, error: BaseException | None) -> bool:
        """Stops watching. Returns whether ``error`` is this cancellation, and no other."""
        if self._alarm is not None:
            self._alarm.cancel()
            # The alarm refers back to this object, which must not keep the guard alive.
            self._alarm = None
        if not self._has_cancelled:
            return False
        is_alone = sys.version_info < (3, 11) or self._task.uncancel() <= self._others
        return is_alone and isinstance(error, asyncio.CancelledError)

    def _cancel(self) -> None:
        loss = self._guard.loss()
        if loss is not None and loss[0] not in _LET_GO:
            self._has_cancelled = self._task.cancel()


G = TypeVar("G", bound="Grant[Any]")


class Acquirable(Handle[M], Block[G], Generic[G, M]):
    """Something that a block acquires and releases. Several threads or tasks can share it."""

    def __init__(self, parent: Handle[M], subject: str) -> None:
        super().__init__(parent, subject)
        self._blocks: list[tuple[Place, G]] = []

    if TYPE_CHECKING:

        def __enter__(self: Acquirable[G, Blocking]) -> G: ...
        async def __aenter__(self: Acquirable[G, Async]) -> G: ...

    async def _acquire_for_block(self) -> G:
        raise NotImplementedError

    async def _enter(self) -> G:
        grant = await self._acquire_for_block()
        block = (self._place(), grant)
        try:
            self._blocks.append(block)
            await grant._enter()
        except BaseException:
            if block in self._blocks:
                self._blocks.remove(block)
            await grant._release()
            raise
        return grant

    async def _exit(self, error: BaseException | None) -> None:
        blocks = self._blocks[::-1]
        block = blocks[0] if len(blocks) == 1 else self._block_that_ends(blocks)
        self._blocks.remove(block)
        await block[1]._exit(error)

    def _block_that_ends(self, latest_first: list[tuple[Place, G]]) -> tuple[Place, G]:
        here = self._place()
        block = max(latest_first, key=lambda it: here.closeness(it[0]), default=None)
        if block is None or here.closeness(block[0]) == 0:
            raise RuntimeError(
                f"cannot tell which block of {self._subject} ends here: "
                "make a handle for each block, or use `acquire` and `release`"
            )
        return block

    def _place(self) -> Place:
        return Place(asyncio.current_task() if isinstance(self._mode, Async) else current_thread())
