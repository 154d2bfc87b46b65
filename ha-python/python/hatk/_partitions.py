"""Partitions: numbered or named pieces of work, shared among the nodes."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import logging
from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Any, Callable

from . import _handlers, _native
from ._errors import Closed, InvalidInput, Timeout
from ._grant import Grant
from ._group import Group, Member, Profile, to_member
from ._handle import Handle, M, Stream, waits
from ._values import Duration, describe, list_of, span, whole
from ._waiting import Blocking

_log = logging.getLogger("hatk")

# For this many seconds `run` waits until it has left. After that it leaves in the background.
_LEAVING = 10.0


class Partition(Grant[M]):
    """A partition that this process owns.

    It is revoked before it moves: finish the work in progress, and return. After the wind-down time
    the grant is lost with the reason ``revoked``.

    Its `fence` proves only that this node is still a member. So let resources check its token.
    """

    def __init__(self, parent: Handle[M], guard: _native.Guard) -> None:
        super().__init__(parent, guard)
        self._subject = f"partition {guard.facts()[1]} of {guard.name()!r}"

    @property
    def id(self) -> int:
        """The number of the partition, counted from 0."""
        return int(self._guard.facts()[0])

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


class NamedPartition(Partition[M]):
    """A partition of `NamedPartitions`. Store its `name`, because numbers are used again."""

    @property
    def name(self) -> str:
        """The name of this partition."""
        return str(self._guard.facts()[1])

    @property
    def is_removed(self) -> bool:
        """Whether it is revoked because its name was removed from the list. If not, it moves.

        Ask after `wait_revoked`. Work that has lost its grant never learns of a removal.
        """
        return self._guard.is_removed()


class _Shared(Handle[M]):
    """What numbered and named partitions have in common."""

    def __init__(
        self,
        parent: Handle[M],
        name: str,
        count: int | None,
        profile: Profile | None,
        options: dict[str, object],
        restart_work: Duration | None,
    ) -> None:
        super().__init__(parent, f"partitions {name!r}")
        self._profile = profile or Profile()
        options = {**options, "profile": self._profile}
        self._partitions = _native.Partitions(self._node, name, count, options)
        self._restart_after = span(restart_work)
        self._ownership: _native.Ownership | None = None

    async def _run(self, work: _handlers.Handler, kind: type[Partition[M]]) -> None:
        _handlers.check(self, work)
        profile = self._profile
        self._ownership = ownership = await self._call(self._partitions.join(profile))
        assigned = Stream(self, ownership.assigned(), lambda guard: kind(self, guard))
        crew = _handlers.Crew(self, assigned.close)
        try:
            if self._profile is not profile:
                self.update()
            with contextlib.suppress(StopAsyncIteration):
                while True:
                    partition = await assigned._step()
                    own = functools.partial(_own, partition, work, self._restart_after)
                    crew.start(partition, own)
        finally:
            try:
                await crew.end()
            finally:
                self._ownership = None
                with contextlib.suppress(Closed, Timeout):
                    await self._call(ownership.leave(), _LEAVING)

    @property
    def group(self) -> Group[M]:
        """The group of the nodes that run these partitions."""
        return Group(self, self._subject, self._partitions.group())

    def update(self, /, **changes: Any) -> None:
        """Replaces fields of this node's `Profile`, as in ``update(ready=False)``.

        It does not wait. The change is stored in the background, or when this handle next runs.
        """
        profile = dataclasses.replace(self._profile, **changes)
        if self._ownership is not None:
            self._ownership.update(profile)
        self._profile = profile

    @waits
    async def route(self, key: str | bytes, timeout: Duration | None = None) -> Member | None:
        """The available member that ranks highest for ``key``. All processes choose alike."""
        raw = key.encode() if isinstance(key, str) else key
        facts = await self._call(self._partitions.route(raw), timeout)
        return None if facts is None else to_member(facts)

    @waits
    async def announce_restart(self, within: Duration, timeout: Duration | None = None) -> None:
        """Reserves the partitions of this node for the time ``within`` after it is gone."""
        await self._call(self._partitions.announce_restart(span(within)), timeout)


class Partitions(_Shared[M]):
    """Shares partitions among the nodes that `run` them. Each has one owner at a time."""

    @waits
    async def run(
        self, work: Callable[[Partition[M]], object] | Callable[[Partition[Blocking]], object]
    ) -> None:
        """Joins, and calls ``work(partition)`` for each partition of this node, until it stops.

        A coroutine function gets a task for each partition, and a loss cancels it. A plain function
        gets a thread. A partition leaves a live owner only after its work has ended.

        Work that returns early is logged, and called again after a pause with a larger token. With
        ``restart_work``, so is work that raises. Without it, an exception ends all work and
        propagates to the caller.
        """
        await self._run(work, Partition)

    @waits
    async def owners(self, timeout: Duration | None = None) -> list[str | None]:
        """The node that owns each partition, as far as this process knows."""
        return list(await self._call(self._partitions.owners(), timeout))

    def layouts(self) -> Stream[list[str | None], M]:
        """Yields the `owners`: at first, and after each change."""
        return Stream(self, self._partitions.layouts(), list)

    def standbys(self) -> list[int]:
        """The partitions that this node would get next, while this handle runs. It may warm up."""
        return [] if self._ownership is None else self._ownership.standbys()

    def grow(self, count: int) -> None:
        """Raises the count while this handle runs. All nodes must be able to run the new ones."""
        if self._ownership is None:
            raise InvalidInput(f"cannot grow {self._subject}: call this while the handle runs")
        self._ownership.grow(whole("a count", count))


class NamedPartitions(_Shared[M]):
    """Shares names among the nodes that `run` them. Any node can change the list of names.

    A change of many names takes several commits. If it fails, repeat it.
    """

    @waits
    async def run(
        self,
        work: Callable[[NamedPartition[M]], object] | Callable[[NamedPartition[Blocking]], object],
    ) -> None:
        """Like `Partitions.run`. The work reads ``partition.name``."""
        await self._run(work, NamedPartition)

    @waits
    async def names(self, timeout: Duration | None = None) -> list[str]:
        """Reads all names, in ascending order."""
        return list(await self._call(self._partitions.names(), timeout))

    @waits
    async def add(self, names: Iterable[str], timeout: Duration | None = None) -> int:
        """Adds names, and returns how many were new."""
        return int(await self._call(self._partitions.add(list_of(names)), timeout))

    @waits
    async def remove(self, names: Iterable[str], timeout: Duration | None = None) -> int:
        """Removes names, and returns how many were in the list. Their work is revoked."""
        return int(await self._call(self._partitions.remove(list_of(names)), timeout))

    @waits
    async def set(
        self, names: Iterable[str], *, version: int, timeout: Duration | None = None
    ) -> bool:
        """Replaces all names, unless this version or a larger one was set before.

        Returns false if the store has a larger version. Raises `InvalidInput` if it has this
        version with other names.
        """
        version = whole("a version", version, most=2**64 - 1)
        return bool(await self._call(self._partitions.set(version, list_of(names)), timeout))

    @waits
    async def owner_of(self, name: str, timeout: Duration | None = None) -> str | None:
        """The node that owns ``name``, as far as this process knows."""
        owner: str | None = await self._call(self._partitions.owner_of(name), timeout)
        return owner

    @waits
    async def owners(self, timeout: Duration | None = None) -> dict[str, str | None]:
        """The same for each name that the assignor knows."""
        return dict(await self._call(self._partitions.named_owners(), timeout))

    def layouts(self) -> Stream[dict[str, str | None], M]:
        """Yields the `owners`: at first, and after each change."""
        return Stream(self, self._partitions.named_layouts(), dict)

    @waits
    async def standbys(self, timeout: Duration | None = None) -> list[str]:
        """The names that this node would get next, while this handle runs. It may warm up."""
        numbers = [] if self._ownership is None else self._ownership.standbys()
        return list(await self._call(self._partitions.names_of(numbers), timeout))


def moves_of(
    drain: Duration, overdue: str, keep_for: Duration, min_members: int
) -> dict[str, object]:
    """Converts the options of the assignor for the native module."""
    return {
        "drain": span(drain),
        "overdue": overdue,
        "keep_for": span(keep_for),
        "min_members": whole("min_members", min_members),
    }


def deployment_of(
    replaces: str | None, rebalance_after: Duration, drain_at_shutdown: bool
) -> dict[str, object]:
    """Converts the options for the start and the end of one member."""
    return {
        "replaces": replaces,
        "rebalance_after": span(rebalance_after),
        "drain_at_shutdown": drain_at_shutdown,
    }


def planner_of(
    planner: str | Mapping[Any, str],
    keys: type[int | str],
    standbys: int,
    requires: Mapping[range, Mapping[str, str]],
) -> dict[str, object]:
    """Checks these arguments of `Node.partitions`, and converts them for the native module."""
    if isinstance(planner, str) and planner not in ("sticky", "rendezvous"):
        raise InvalidInput(f"cannot use the planner {planner!r}: it is sticky, rendezvous or a map")
    if planner != "sticky" and (standbys or requires):
        raise InvalidInput("cannot use `standbys` or `requires`: only the planner sticky has them")
    nodes = None if isinstance(planner, str) else list(dict(planner).items())
    if any(isinstance(key, str) != (keys is str) for key, _ in nodes or []):
        raise TypeError(f"the keys of this map of partitions must be of type {keys.__name__}")
    rules = [
        {"start": whole("a partition", ids.start), "stop": ids.stop, "key": key, "value": value}
        for ids, conditions in requires.items()
        for key, value in conditions.items()
    ]
    if len(rules) > 64 or any(ids.step != 1 for ids in requires):
        raise InvalidInput(
            "cannot use `requires`: it has up to 64 conditions, for ranges of step 1"
        )
    return {
        "nodes": nodes,
        "is_rendezvous": planner == "rendezvous",
        "standbys": whole("a number of standbys", standbys),
        "requires": rules,
    }


async def _own(
    partition: Partition[Any], work: _handlers.Handler, restart_after: timedelta | None
) -> None:
    """Runs the work of a partition, and restarts the partition if that ends by itself."""
    try:
        await _call(partition, work, restarts=restart_after is not None)
        pause = None if partition.is_revoked else partition._guard.next_pause(restart_after)
        if pause is not None and not await partition._wait_revoked(pause):
            partition._guard.restart()
    finally:
        await partition._release()


async def _call(partition: Partition[Any], work: _handlers.Handler, restarts: bool) -> None:
    subject = partition._subject
    try:
        await _handlers.call(work, partition)
    except BaseException as error:
        if _handlers.is_loss_of(partition, error):
            return
        is_fatal = not restarts or _handlers.ends_the_loop(error)
        if _handlers.is_failure(error):
            partition._guard.report_failure(describe(error), is_fatal)
        if is_fatal:
            raise
        _log.exception("the work of %s has failed; it restarts after a pause", subject)
        return
    if not partition.is_revoked:
        _log.warning("the work of %s has returned before a revocation; it restarts", subject)
