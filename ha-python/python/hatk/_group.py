"""Groups: which nodes are present, and whether they are ready."""

from __future__ import annotations

import dataclasses
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Callable, Literal, Optional

from . import _native
from ._errors import Timeout
from ._handle import Block, Handle, M, Self, Stream, waits
from ._values import Duration, list_of, seconds, span, whole


@dataclass(frozen=True)
class Profile:
    """Describes a member to the others. It has at most 16 KiB as a whole."""

    address: Optional[str] = None
    zone: Optional[str] = None
    roles: Sequence[str] = ()
    labels: Mapping[str, str] = field(default_factory=dict)
    """Up to 64, with values of up to 1,024 bytes."""
    weight: int = 1
    """Its share of the partitions, relative to the others."""
    ready: bool = True
    state: str = ""
    """A free-form description of what it is doing."""
    can_run: Optional[Sequence[str]] = None
    """The named partitions that it is able to run, or prefixes such as ``linux.*``."""
    at_most: Optional[int] = None
    """The most partitions that it runs."""

    def __post_init__(self) -> None:
        whole("a weight", self.weight)
        whole("at_most", self.at_most or 0)
        if self.can_run is not None:
            object.__setattr__(self, "can_run", tuple(list_of(self.can_run)))
        if isinstance(self.roles, str):
            raise TypeError(f"roles are a list of texts: write [{self.roles!r}]")
        object.__setattr__(self, "roles", tuple(self.roles))
        object.__setattr__(self, "labels", dict(self.labels))


@dataclass(frozen=True)
class Member:
    """A member of a group, with the fields of its `Profile`."""

    node: str
    incarnation: int
    """Identifies this membership of the node. It is larger than all earlier ones."""
    address: Optional[str]
    zone: Optional[str]
    roles: Sequence[str]
    labels: Mapping[str, str]
    weight: int
    ready: bool
    state: str
    status: Literal["active", "drained"]

    @property
    def is_available(self) -> bool:
        """Whether it should get work: it is ready, and no operator has drained it."""
        return self.ready and self.status == "active"


@dataclass(frozen=True)
class Change:
    """A change of a group. ``resynced`` comes first, and after each gap in the events."""

    kind: Literal["joined", "left", "updated", "restarted", "resynced"]
    member: Optional[Member]
    """The member that it concerns; ``None`` for ``resynced``."""
    members: Mapping[str, Member]
    """All members after the change, by node."""


class Membership(Handle[M], Block[Any]):
    """Keeps this node in a group, even through outages, until it leaves or its block ends."""

    def __init__(self, parent: Handle[M], membership: _native.Membership, profile: Profile) -> None:
        super().__init__(parent, parent._subject)
        self._membership, self._profile = membership, profile

    if TYPE_CHECKING:

        def __enter__(self) -> Self: ...
        async def __aenter__(self) -> Self: ...

    @property
    def profile(self) -> Profile:
        """The latest profile, which may not be stored yet."""
        return self._profile

    @property
    def incarnation(self) -> int | None:
        """As `Member.incarnation`; ``None`` between the loss of a session and the next join."""
        return self._membership.incarnation()

    @waits
    async def update(self, /, **changes: Any) -> None:
        """Replaces fields of the `Profile`, as in ``update(ready=False)``, and stores it."""
        await self._update(dataclasses.replace(self._profile, **changes))

    @waits
    async def reached(self, subject: str, version: int) -> None:
        """Reports that this member has ``version`` of ``subject``, for `Group.barrier`."""
        labels = {**self._profile.labels, f"version.{subject}": str(version)}
        await self._update(dataclasses.replace(self._profile, labels=labels))

    def ready_while_fed(self, limit: Duration) -> None:
        """Shows this member as not ready while `feed` was not called for ``limit``."""
        self._membership.ready_while_fed(span(limit))

    def feed(self) -> None:
        """Sends the heartbeat that `ready_while_fed` requires."""
        self._membership.feed()

    @waits
    async def leave(self) -> None:
        """Leaves, and returns once no process reads this node as a member."""
        await self._exit(None)

    async def _update(self, profile: Profile) -> None:
        # Set first, so that an update of another task builds on this one.
        before, self._profile = self._profile, profile
        try:
            await self._call(self._membership.update(profile))
        except (TypeError, ValueError):
            self._profile = before
            raise

    async def _enter(self) -> Self:
        return self

    async def _exit(self, error: BaseException | None) -> None:
        await self._call(self._membership.leave())


class Group(Handle[M]):
    """Shows which nodes are present. Any process can read it without joining."""

    def __init__(self, parent: Handle[M], subject: str, group: _native.Group) -> None:
        super().__init__(parent, subject)
        self._group = group

    @waits
    async def join(
        self, profile: Profile | None = None, *, timeout: Duration | None = None
    ) -> Membership[M]:
        """Joins the group. Keep the result: a membership that is garbage collected leaves."""
        profile = profile or Profile()
        return Membership(self, await self._call(self._group.join(profile), timeout), profile)

    @waits
    async def members(self) -> dict[str, Member]:
        """Reads the members from the store, by node. It shows every finished join and leave."""
        return _by_node(await self._call(self._group.read()))

    @waits
    async def wait_for(self, count: int, timeout: Duration | None = None) -> dict[str, Member]:
        """Waits until the group has at least ``count`` members."""
        return _by_node(await self._call(self._group.wait_for(whole("a count", count)), timeout))

    @waits
    async def wait_until(
        self, wanted: Callable[[Mapping[str, Member]], object], timeout: Duration | None = None
    ) -> dict[str, Member]:
        """Waits until ``wanted(members)`` is true, and returns those members."""
        began, limit, changes = time.monotonic(), seconds(timeout), self.changes()
        try:
            while True:
                left = None if limit is None else max(began + limit - time.monotonic(), 0)
                members = (await changes._take(left)).members
                if wanted(members):
                    return dict(members)
        except Timeout:
            raise self._timed_out(limit) from None
        finally:
            changes.close()

    @waits
    async def barrier(
        self,
        subject: str,
        version: int,
        *,
        min_members: int = 1,
        quorum: int | None = None,
        timeout: Duration | None = None,
    ) -> dict[str, Member]:
        """Waits until all members that are not drained have `reached` this version or a later one.

        With ``quorum``, that number of members is enough.
        """
        least, quorum = whole("min_members", min_members), quorum and whole("a quorum", quorum)
        barrier = self._group.barrier(subject, version, least, quorum)
        return _by_node(await self._call(barrier, timeout))

    def changes(self) -> Stream[Change, M]:
        """Follows the group, starting with its current members."""
        members: dict[str, Member] = {}

        def apply(news: tuple[Any, list[dict[str, Any]]]) -> Change:
            kind, concerned = news[0], _by_node(news[1])
            if kind == "resynced":
                members.clear()
            members.update(concerned)
            member = None if kind == "resynced" else next(iter(concerned.values()), None)
            if member is not None and kind == "left":
                del members[member.node]
            return Change(kind, member, dict(members))

        return Stream(self, self._group.changes(), apply)


def to_member(facts: dict[str, Any]) -> Member:
    return Member(**{known.name: facts[known.name] for known in dataclasses.fields(Member)})


def _by_node(members: list[dict[str, Any]]) -> dict[str, Member]:
    return {facts["node"]: to_member(facts) for facts in members}
