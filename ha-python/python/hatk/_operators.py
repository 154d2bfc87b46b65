"""For operators: see who holds what, and hand over, drain or pause."""

from __future__ import annotations

from typing import Any, Literal, Optional

from . import _native
from ._errors import Conflict, Timeout
from ._handle import Handle, M, waits
from ._values import Duration, span

Kind = Literal[
    "election", "lock", "group", "partitions", "work-set", "slots", "job", "collection", "node"
]
ItemState = Literal["ready", "delayed", "claimed", "done", "dead"]
Report = Optional[dict[str, Any]]


class Inspector(Handle[M]):
    """Reads what the store knows, as dictionaries with the fields that ``hactl --json`` shows.

    An unknown name gives ``None``. Times are milliseconds since 1970.
    A report gives no right to act.
    """

    def __init__(self, parent: Handle[M]) -> None:
        super().__init__(parent, "a report")
        self._inspect = _native.Inspect(self._node)

    @waits
    async def names(self, kind: Kind) -> list[str]:
        """The names of all things of one kind, sorted."""
        return sorted(await self._call(self._inspect.names(kind)))

    @waits
    async def election(self, name: str) -> Report:
        """The leader, the candidates, and how the last term has ended."""
        return await self._report("election", name)

    @waits
    async def lock(self, name: str) -> Report:
        """The holders and waiters of a lock of any kind."""
        return await self._report("lock", name)

    @waits
    async def group(self, name: str) -> Report:
        """The members of a group."""
        return await self._report("group", name)

    @waits
    async def partitions(self, name: str) -> Report:
        """Which node has which partitions, and which node assigns them."""
        return await self._report("partitions", name)

    @waits
    async def work_set(self, name: str) -> Report:
        """The counts and the workers of a work-set."""
        return await self._report("work-set", name)

    @waits
    async def slots(self, name: str) -> Report:
        """The holders of slots."""
        return await self._report("slots", name)

    @waits
    async def job(self, name: str) -> Report:
        """The last run of a job, and the node that has the next one."""
        return await self._report("job", name)

    @waits
    async def node(self, name: str) -> Report:
        """The processes of a node, and all that they hold or wait for."""
        return await self._report("node", name)

    @waits
    async def items(self, work_set: str, state: ItemState | None = None) -> list[dict[str, Any]]:
        """The items of a work-set in ``state``, or in any, without their payloads."""
        items: list[dict[str, Any]] = []
        after = None
        while True:
            page = await self._call(self._inspect.items(work_set, state, after))
            items += page["items"]
            if (after := page["next"]) is None:
                return items

    @waits
    async def commands(self) -> list[dict[str, Any]]:
        """The pending commands of operators, and all drains and pauses."""
        return list(await self._call(self._inspect.commands()))

    async def _report(self, kind: Kind, name: str) -> Report:
        report: Report = await self._call(self._inspect.report(kind, name))
        return report


class Steering(Handle[M]):
    """Asks other nodes to do something, and returns once they have.

    A command that is refused raises `Conflict`. One without an answer in time raises `Timeout`, and
    may still have its effect.
    """

    def __init__(self, parent: Handle[M], timeout: Duration) -> None:
        super().__init__(parent, "a command")
        self._steer = _native.Steer(self._node, span(timeout))

    @waits
    async def hand_over(self, election: str, to: str | None = None) -> None:
        """Asks the leader to hand over to the node ``to``, or to the next candidate."""
        await self._command(self._steer.hand_over(election, to))

    @waits
    async def let_go(self, kind: Kind, name: str, token: int) -> None:
        """Asks the holder of the grant with this token to let go."""
        await self._command(self._steer.let_go(kind, name, token))

    @waits
    async def drain(self, node: str) -> None:
        """Moves leaderships and partitions away from a node, and gives it no new work."""
        await self._command(self._steer.set_drained(node, True))

    @waits
    async def undrain(self, node: str) -> None:
        """Undoes `drain`."""
        await self._command(self._steer.set_drained(node, False))

    @waits
    async def pause(self, work_set: str) -> None:
        """Stops all workers from claiming items of a work-set."""
        await self._command(self._steer.set_paused(work_set, True))

    @waits
    async def resume(self, work_set: str) -> None:
        """Undoes `pause`."""
        await self._command(self._steer.set_paused(work_set, False))

    async def _command(self, operation: _native.Operation) -> None:
        answer = await self._call(operation)
        if answer["answer"] == "refused":
            raise Conflict(f"the command was refused: {answer['reason']}")
        if answer["answer"] != "done":
            error = Timeout(f"the command has no answer yet: {answer['reason']}")
            error.maybe_applied = True
            raise error
