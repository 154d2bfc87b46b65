import asyncio
import queue
from datetime import datetime, timedelta, timezone

import pytest

import hatk
from support import PATIENCE, in_thread, on_asyncio, until


def test_each_time_runs_once_and_a_failure_does_not_end_the_job(cluster):
    nodes, runs = [cluster.open(), cluster.open()], []

    def work(run):
        runs.append((run.due, run.previous))
        if len(runs) == 1:
            raise OSError("disk full")

    jobs = [in_thread(node.job("report", every=0.1).run, work) for node in nodes]
    until(lambda: len(runs) >= 3)
    for node, job in zip(nodes, jobs):
        node.stop(PATIENCE)
        job.result(PATIENCE)
    times = [due for due, _ in runs]
    assert times == sorted(set(times)) and runs[0][1] is None
    assert (runs[1][1].due, runs[1][1].failure) == (times[0], "OSError: disk full")
    assert runs[2][1].finished is not None and runs[2][1].failure is None


@on_asyncio
async def test_a_cancelled_run_counts_as_cut_short(local):
    async with local.connect() as node:
        job, began = node.job("report", every=0.05), asyncio.Event()

        async def work(run):
            began.set()
            await asyncio.Event().wait()

        running = asyncio.create_task(job.run(work))
        await began.wait()
        running.cancel()
        await asyncio.wait([running])
        async with await job.next() as run:
            assert run.previous.finished is None


def test_only_one_of_several_programs_begins_a_due_run(local):
    one, other = (local.open().job("report", every=timedelta(days=3650)) for _ in range(2))
    with one.begin_if_due():
        pass
    assert other.begin_if_due() is None
    assert local.open().inspect.job("report") is not None


def test_a_cron_job_runs_at_its_times(local):
    with local.open().job("report", cron="* * * * * *", zone="UTC").next(PATIENCE) as run:
        assert run.due.microsecond == 0


@pytest.mark.parametrize(
    "schedule",
    [{}, {"every": 1, "cron": "@daily"}, {"cron": "61 * * * *"}, {"every": 1, "deadline": 0}],
)
def test_a_bad_schedule_is_refused(local, schedule):
    with pytest.raises(hatk.InvalidInput):
        local.open().job("report", **schedule)


@pytest.mark.final
@on_asyncio
async def test_a_deadline_cancels_a_coroutine_and_the_job_goes_on(local):
    runs = asyncio.Queue()

    async def work(run):
        try:
            await asyncio.Event().wait()
        finally:
            runs.put_nowait((run.loss, run.previous))

    async with local.connect() as node:
        running = asyncio.create_task(node.job("report", every=0.05, deadline=0.2).run(work))
        (loss, _), (_, previous) = await runs.get(), await runs.get()
        assert (loss, previous.timed_out) == ("overdue", True)
        assert previous.failure == "timeout after 200ms" and previous.began < previous.finished
    await running


def test_the_next_run_waits_for_a_thread_that_is_past_its_deadline(local):
    one, other = (local.open().job("report", every=0.05, deadline=limit) for limit in (0.05, None))
    late = one.next(PATIENCE)
    assert late.wait_lost(PATIENCE) == "overdue"
    with pytest.raises(hatk.Timeout):
        other.next(0.2)
    with pytest.raises(hatk.Lost, match="deadline"):
        late.finish()
    with other.next(PATIENCE) as run:
        assert run.previous.timed_out


def test_an_operator_runs_pauses_resumes_and_deletes_a_job(local):
    node, operator, runs = local.open(), local.open("operator"), queue.Queue()
    steer, job = operator.steer(PATIENCE), node.job("report", cron="0 0 29 2 *")
    running = in_thread(job.run, lambda run: runs.put(run.requested_by))
    until(lambda: operator.inspect.job("report"))
    steer.run_job("report")
    assert runs.get(timeout=PATIENCE) == "operator"
    steer.pause_job("report")
    with pytest.raises(hatk.Conflict, match="paused"):
        steer.run_job("report")
    steer.resume_job("report")
    steer.run_job("report")
    assert len(operator.inspect.job("report")["history"]) == 2
    node.stop(PATIENCE)
    running.result(PATIENCE)
    node.close(PATIENCE)
    steer.delete_job("report")
    assert operator.inspect.job("report") is None


def test_a_job_that_has_forgotten_its_last_run_is_due_again(local):
    job = local.open().job("report", every=timedelta(days=3650))
    job.begin_if_due().finish()
    job.forget_last_run()
    with job.begin_if_due() as run:
        assert run.previous is None


def test_a_job_tells_its_next_time(local):
    job = local.open().job("report", cron="30 9 * * *", zone="Europe/Berlin")
    noon = datetime(2030, 1, 1, 12, tzinfo=timezone.utc)
    assert job.next_after(noon) == datetime(2030, 1, 2, 8, 30, tzinfo=timezone.utc)
