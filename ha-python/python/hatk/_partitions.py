"""Partitions: a fixed number of pieces of work, shared among the nodes."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Awaitable
from typing import Any, Callable

from . import _handlers, _native
from ._errors import Closed, Timeout
from ._grant import Grant
from ._group import Group, Member, to_member
from ._handle import Handle, M, Stream, waits
from ._values import Duration, span
from ._waiting import Async, Blocking


class Partition(Grant[M]):
    """A partition that this process owns.

    It is revoked before it moves: finish the work under way, and return. After the drain time the
    grant is lost with the reason ``revoked``.
    """

    def __init__(self, parent: Handle[M], guard: _native.Guard) -> None:
        super().__init__(parent, guard)
        self._subject = f"partition {self.id} of {guard.name()!r}"

    @property
    def id(self) -> int:
        """The number of the partition, counted from 0."""
        return int(self._guard.facts())

    @property
    def is_revoked(self) -> bool:
        """Whether its work should end, because it is revoked or lost."""
        return not self.is_valid or self._guard.is_revoked()

    @waits
    async def wait_revoked(self, timeout: Duration | None = None) -> bool:
        """Waits until it `is_revoked`, and returns false if the timeout comes first."""
        return await self._wait_revoked(timeout)

    async def _wait_revoked(self, timeout: Duration | None) -> bool:
        with contextlib.suppress(Timeout):
            await self._call(self._guard.revoked(), timeout)
        return self.is_revoked


class Partitions(Handle[M]):
    """Shares partitions among the nodes that `run` them. Each has one owner at a time."""

    def __init__(
        self, parent: Handle[M], name: str, count: int, options: dict[str, object]
    ) -> None:
        super().__init__(parent, f"partitions {name!r}")
        self._partitions = _native.Partitions(self._node, name, count, options)

    @waits
    async def run(
        self,
        work: Callable[[Partition[Blocking]], object]
        | Callable[[Partition[Async]], Awaitable[object]],
    ) -> None:
        """Joins, and calls ``work(partition)`` for each partition of this node, until it stops.

        A coroutine function gets a task for each partition, and a loss cancels it. A plain function
        gets a thread. A partition leaves a live owner only after its work has ended. Work that ends
        early is not called again before the partition has moved. Any exception but the `Lost` of
        the partition ends all work, leaves, and goes on to the caller.
        """
        _handlers.check(self, work)
        ownership = await self._call(self._partitions.join())
        assigned = Stream(self, ownership.assigned(), lambda guard: Partition(self, guard))
        crew = _handlers.Crew(assigned.close)
        try:
            with contextlib.suppress(StopAsyncIteration):
                while True:
                    partition = await assigned._step()
                    crew.start(partition, functools.partial(_own, partition, work))
        finally:
            try:
                await crew.end()
            finally:
                with contextlib.suppress(Closed):
                    await self._call(ownership.leave())

    @property
    def group(self) -> Group[M]:
        """The group of the nodes that run these partitions."""
        return Group(self, self._subject, self._partitions.group())

    @waits
    async def owners(self, timeout: Duration | None = None) -> list[str | None]:
        """The node that owns each partition, as far as this process knows."""
        return list(await self._call(self._partitions.owners(), timeout))

    @waits
    async def route(self, key: str | bytes, timeout: Duration | None = None) -> Member | None:
        """The available member that ranks highest for ``key``. All processes choose alike."""
        raw = key.encode() if isinstance(key, str) else key
        facts = await self._call(self._partitions.route(raw), timeout)
        return None if facts is None else to_member(facts)

    @waits
    async def announce_restart(self, within: Duration, timeout: Duration | None = None) -> None:
        """Has the partitions of this node wait for it, for the time ``within`` after it is gone."""
        await self._call(self._partitions.announce_restart(span(within)), timeout)


async def _own(partition: Partition[Any], work: _handlers.Handler) -> None:
    try:
        await _handlers.call(work, partition)
        await partition._wait_revoked(None)
    except Exception as error:
        if not _handlers.is_loss_of(partition, error):
            raise
    finally:
        await partition._release()
