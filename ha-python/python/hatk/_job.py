"""Jobs that run once in the whole platform for each interval or cron time."""

from __future__ import annotations

import logging
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Callable, Optional

from . import _handlers, _native
from ._errors import Closed, Error, Forked, Lost, Unavailable, is_interruption, lost
from ._grant import Grant
from ._green import is_kill
from ._handle import Handle, M, waits
from ._values import Duration, describe, moment, since_1970
from ._waiting import Blocking

_log = logging.getLogger("hatk")


@dataclass(frozen=True)
class LastRun:
    """An earlier run of a job, on any node."""

    due: datetime
    node: str
    token: int
    began: datetime
    finished: Optional[datetime]
    """``None`` if it was cut short."""
    failure: Optional[str]
    timed_out: bool
    """Whether it has failed because of the ``deadline`` of its job."""
    requested_by: Optional[str]


class Run(Grant[M]):
    """One run of a job. Its block records whether it has finished or failed.

    A run that is only released, or whose block is cancelled, counts as cut short. After the
    ``deadline`` of its job it is lost with the reason ``overdue``, and counts as timed out. The
    next run still waits until this one has ended.
    """

    @property
    def due(self) -> datetime:
        """The time of the schedule that this run is for. For a requested run, when it began."""
        return moment(self._guard.facts()["due"])

    @property
    def requested_by(self) -> str | None:
        """The node that requested this run with `Steering.run_job`, if any."""
        node: str | None = self._guard.facts()["requested_by"]
        return node

    @property
    def previous(self) -> LastRun | None:
        """The run before this one."""
        last = self._guard.facts()["previous"]
        if last is None:
            return None
        return LastRun(
            due=moment(last["due"]),
            node=last["node"],
            token=last["token"],
            began=moment(last["began"]),
            finished=moment(last["finished"]) if last.get("finished") else None,
            failure=last.get("failure"),
            timed_out=last.get("timed_out", False),
            requested_by=last.get("requested_by"),
        )

    @waits
    async def finish(self) -> None:
        """Records that the run has finished. Raises `Lost` if that came too late."""
        await self._finish(None)

    @waits
    async def fail(self, reason: str) -> None:
        """Records that the run has failed. It is not repeated."""
        await self._finish(reason)

    async def _finish(self, failure: str | None) -> None:
        loss = self._unwanted_loss()
        try:
            await self._call(self._guard.finish(failure))
        except Unavailable as error:
            raise lost(f"the run of {self._subject}", "session-lost", str(error)) from error
        if loss is not None and loss.reason == "overdue":
            raise loss

    async def _conclude(self, error: BaseException | None) -> Lost | None:
        loss = self._unwanted_loss()
        has_ended_itself = self.is_valid and (error is None or not is_interruption(error))
        if has_ended_itself or self.loss == "overdue":
            try:
                await self._finish(None if error is None else describe(error))
            except Lost as late:
                return late
        return loss


class Job(Handle[M]):
    """Runs something once for each time of a schedule, on one of the nodes that `run` it."""

    def __init__(self, parent: Handle[M], name: str, options: dict[str, object]) -> None:
        super().__init__(parent, f"job {name!r}")
        self._job = _native.Job(self._node, name, options)

    @waits
    async def run(
        self, work: Callable[[Run[M]], object] | Callable[[Run[Blocking]], object]
    ) -> None:
        """Calls ``work(run)`` for each run that this node gets, until the node stops.

        An exception is logged and recorded, and the job continues with its next scheduled time.
        ``SystemExit`` is recorded, and then ends this call. A loss or the deadline cancels a
        coroutine, and that run is not repeated. A plain function detects these with
        ``run.check()``.
        """
        _handlers.check(self, work)
        while True:
            try:
                run = Run(self, await self._call(self._job.next()))
            except Forked:
                raise
            except Closed:
                return
            try:
                await self._work_on(run, work)
            finally:
                await run._release()

    @waits
    async def next(self, timeout: Duration | None = None) -> Run[M]:
        """Waits until this node gets a run. Use the result as a block."""
        return Run(self, await self._call(self._job.next(), timeout))

    @waits
    async def begin_if_due(self, timeout: Duration | None = None) -> Run[M] | None:
        """Starts the run that is due now, for a program that a crontab starts on each host."""
        guard = await self._call(self._job.begin_if_due(), timeout)
        return None if guard is None else Run(self, guard)

    def next_after(self, time: datetime) -> datetime | None:
        """The first time of the schedule after ``time``, or ``None``. It needs no request."""
        millis = self._job.next_after(since_1970(time) // timedelta(milliseconds=1))
        return None if millis is None else moment(millis)

    @waits
    async def forget_last_run(self) -> None:
        """Clears the run history. Call it after a node with a clock far ahead has recorded one."""
        await self._call(self._job.forget_last_run())

    async def _work_on(self, run: Run[M], work: _handlers.Handler) -> None:
        failure = None
        try:
            await _handlers.call(work, run)
        except BaseException as error:
            if is_kill(error):
                _log.warning("%s ends here: its green thread was killed in a run", self._subject)
            if not _handlers.is_failure(error):
                raise
            failure = error
            if not _handlers.is_loss_of(run, error):
                _log.exception("the run of %s for %s has failed", self._subject, run.due)
        try:
            problem: Error | None = await run._conclude(failure)
        except Error as error:
            problem = error
        if problem is not None:
            _log.warning("the run for %s has not finished: %s", run.due, problem)
        if failure is not None and _handlers.ends_the_loop(failure):
            raise failure
