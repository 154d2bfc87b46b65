"""For operators: see who holds what, and hand over, drain or pause."""

from __future__ import annotations

from typing import Any, Literal, Optional

from . import _native
from ._errors import Conflict, Timeout
from ._handle import Handle, M, waits
from ._items import dead_letter_filter
from ._values import Duration, span, whole

Kind = Literal[
    "election",
    "lock",
    "group",
    "partitions",
    "work-set",
    "slots",
    "job",
    "registry",
    "rate-limit",
    "collection",
    "node",
]
ItemState = Literal["ready", "delayed", "queued", "claimed", "done", "dead", "cancelled"]
Report = Optional[dict[str, Any]]


class Inspector(Handle[M]):
    """Reads what the store knows, as dictionaries with the fields that ``hactl --json`` shows.

    An unknown name gives ``None``. Times are milliseconds since 1970. A report does not authorize
    any action.
    """

    def __init__(self, parent: Handle[M]) -> None:
        super().__init__(parent, "a report")
        self._inspect = _native.Inspect(self._node)

    @waits
    async def names(self, kind: Kind) -> list[str]:
        """The names of all objects of one kind, sorted."""
        return sorted(await self._call(self._inspect.names(kind)))

    @waits
    async def election(self, name: str) -> Report:
        """The leader, the candidates, and the latest terms with how each one ended."""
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
    async def backlog(self, work_set: str) -> Report:
        """How many items are ready and delayed, and since when the oldest one is due."""
        report: Report = await self._call(self._inspect.backlog(work_set))
        return report

    @waits
    async def gauges(self) -> str:
        """The metrics of all work-sets and jobs to alert on, in the Prometheus text format."""
        return str(await self._call(self._inspect.gauges()))

    @waits
    async def slots(self, name: str) -> Report:
        """The holders of slots."""
        return await self._report("slots", name)

    @waits
    async def job(self, name: str) -> Report:
        """The last ten runs of a job, its next time, its pause, and the node that has it."""
        return await self._report("job", name)

    @waits
    async def registry(self, name: str) -> Report:
        """The entries of a registry, by node."""
        return await self._report("registry", name)

    @waits
    async def rate_limit(self, name: str) -> Report:
        """The uses of a rate limit, as its latest caller has counted them, and their window."""
        return await self._report("rate-limit", name)

    @waits
    async def node(self, name: str) -> Report:
        """The processes of a node, and all that they hold, wait for or publish."""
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
    async def dead_letters(
        self,
        work_set: str,
        *,
        reason: str | None = None,
        older_than: Duration | None = None,
        newer_than: Duration | None = None,
        after: str | None = None,
        limit: int = 100,
    ) -> dict[str, Any]:
        """The dead letters that `WorkSet.redrive_dead_letters` would choose, the newest first.

        The result has their number as ``matching``, and up to ``limit`` of them as ``items``. Pass
        its ``next`` as ``after`` for the next page. Each call scans all dead letters, so raise
        ``limit`` to read many.
        """
        chosen = dead_letter_filter(reason, older_than, newer_than)
        page = self._inspect.dead_letters(work_set, chosen, after, whole("a limit", limit, 1))
        return dict(await self._call(page))

    @waits
    async def problems(self) -> list[dict[str, Any]]:
        """The problems in the namespace, worst first, as ``hactl status --check`` lists them."""
        return list(await self._call(self._inspect.problems()))

    @waits
    async def crashes(self) -> list[dict[str, Any]]:
        """The latest crashes that crash detection has reported, the newest first."""
        return list(await self._call(self._inspect.crashes()))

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

    def __init__(
        self, parent: Handle[M], timeout: Duration, without_failover: bool = False
    ) -> None:
        super().__init__(parent, "a command")
        self._steer = _native.Steer(self._node, span(timeout), without_failover)

    @waits
    async def hand_over(self, election: str, to: str | None = None) -> None:
        """Asks the leader to hand over to the node ``to``, or to the next candidate."""
        await self._command(self._steer.hand_over(election, to))

    @waits
    async def let_go(self, kind: Kind, name: str, token: int) -> None:
        """Asks the holder of the grant with this token to release it."""
        await self._command(self._steer.let_go(kind, name, token))

    @waits
    async def drain(self, node: str) -> None:
        """Moves leaderships and partitions away from a node, and gives it no new work."""
        await self._command(self._steer.command("drain", node))

    @waits
    async def undrain(self, node: str) -> None:
        """Undoes `drain`."""
        await self._command(self._steer.command("undrain", node))

    @waits
    async def unpair(self, election: str) -> None:
        """Removes the marker of an election on two stores from this one. Stop its nodes first."""
        await self._command(self._steer.command("unpair", election))

    @waits
    async def pause(self, work_set: str) -> None:
        """Stops all workers from claiming items of a work-set."""
        await self._command(self._steer.command("pause", work_set))

    @waits
    async def resume(self, work_set: str) -> None:
        """Undoes `pause`."""
        await self._command(self._steer.command("resume", work_set))

    @waits
    async def set_permits(self, semaphore: str, permits: int) -> None:
        """Sets the number of permits of a semaphore, which overrides those of its callers.

        It may be in use. A lower number takes no permit away, and admits no caller until there is
        room.
        """
        await self._command(self._steer.set_permits(semaphore, whole("the permits", permits)))

    @waits
    async def reset_permits(self, semaphore: str) -> None:
        """Undoes `set_permits`, so that the number of the callers applies again."""
        await self._command(self._steer.command("reset-permits", semaphore))

    @waits
    async def pause_semaphore(self, semaphore: str) -> None:
        """Stops a semaphore from admitting callers. Holders keep their permits."""
        await self._command(self._steer.command("pause-semaphore", semaphore))

    @waits
    async def resume_semaphore(self, semaphore: str) -> None:
        """Undoes `pause_semaphore`."""
        await self._command(self._steer.command("resume-semaphore", semaphore))

    @waits
    async def run_job(self, job: str) -> None:
        """Requests one run now, outside the schedule. Returns once a node has started it."""
        await self._command(self._steer.command("run-job", job))

    @waits
    async def pause_job(self, job: str) -> None:
        """Stops a job from starting runs. Returns once any run in progress has ended."""
        await self._command(self._steer.command("pause-job", job))

    @waits
    async def resume_job(self, job: str) -> None:
        """Undoes `pause_job`. The most recent missed run starts now."""
        await self._command(self._steer.command("resume-job", job))

    @waits
    async def delete_job(self, job: str) -> None:
        """Deletes the runs and the pause of a job. The job must have no candidates."""
        await self._command(self._steer.command("delete-job", job))

    @waits
    async def delete_partitions(self, name: str) -> None:
        """Deletes partitions, so that the name is free for any count. They must have no member."""
        await self._command(self._steer.command("delete-partitions", name))

    @waits
    async def end_dead_node(self, node: str, session: str) -> None:
        """Ends a session that `Inspector.node` shows, so that others need not wait for its ttl.

        This is trusted, not checked. If the node is only frozen or cut off, it still considers its
        grants valid while others get them, and only fencing tokens protect the resources.
        """
        await self._command(self._steer.end_dead_node(node, session))

    async def _command(self, operation: _native.Operation) -> None:
        answer = await self._call(operation)
        if answer["answer"] == "refused":
            raise Conflict(f"the command was refused: {answer['reason']}")
        if answer["answer"] != "done":
            error = Timeout(f"the command has no answer yet: {answer['reason']}")
            error.maybe_applied = True
            raise error
