"""The faults that `hatk.testing.Cluster` offers to the tests of a service."""

import asyncio
import threading

import pytest

import hatk
import hatk.testing
from support import PATIENCE, in_thread, on_asyncio, until


def test_a_crashed_node_loses_its_grants_and_releases_nothing(hatk_cluster):
    a, b = hatk_cluster.connect("a", ttl="10m"), hatk_cluster.connect("b")
    with pytest.raises(hatk.Lost), a.mutex("deploy") as held:
        hatk_cluster.crash("a")
        assert not held.is_valid
        held.sleep(PATIENCE)
    a.close()
    assert b.mutex("deploy").try_acquire() is None
    hatk_cluster.expire("a")
    restarted = hatk_cluster.connect("a")
    assert restarted.mutex("deploy", timeout=PATIENCE).acquire().token > held.token


def test_the_item_of_a_crashed_worker_is_abandoned(hatk_cluster):
    a, b = hatk_cluster.connect("a", ttl="10m"), hatk_cluster.connect("b")
    begun = threading.Event()

    def hang(attempt):
        begun.set()
        attempt.sleep(PATIENCE)

    def finish(attempt):
        abandonments.append(attempt.abandonments)
        b.stop()

    abandonments = []
    b.work_set("mails").add("1")
    worker = in_thread(lambda: a.work_set("mails").run(hang))
    assert begun.wait(PATIENCE)
    hatk_cluster.crash("a")
    worker.result(PATIENCE)
    hatk_cluster.expire("a")
    in_thread(lambda: b.work_set("mails").run(finish)).result(PATIENCE)
    assert abandonments == [1]


def test_an_outage_keeps_a_result_and_counts_against_no_item(hatk_cluster):
    a, b = hatk_cluster.connect("a", ttl=2), hatk_cluster.connect("b")
    mails = b.work_set("mails")
    mails.add("quick")
    mails.add("slow")
    quick, slow = a.work_set("mails").claim(2)
    hatk_cluster.cut("a")
    with pytest.raises(hatk.Unavailable, match="next session"):
        quick.complete("sent")
    assert not slow.is_valid
    hatk_cluster.heal("a")
    assert mails.wait_for("quick", timeout=PATIENCE).result == "sent"
    # Another commit releases this item.
    until(lambda: mails.get("slow").history)
    item = mails.get("slow")
    assert (item.abandonments, [attempt.end for attempt in item.history]) == (0, ["outage"])


def test_a_handler_outlasts_an_outage_within_the_tolerance(hatk_cluster):
    a, b = hatk_cluster.connect("a", ttl=1), hatk_cluster.connect("b")
    deployments = b.work_set("deployments")
    deployments.set_outage_tolerance("5m")
    assert deployments.limits().outage_tolerance.total_seconds() == 300
    deployments.add("shop")

    def deploy(attempt):
        hatk_cluster.cut("a")
        until(lambda: "worker-away" in str(b.inspect.problems()))
        was_valid = attempt.is_valid
        hatk_cluster.heal("a")
        return was_valid

    runner = in_thread(lambda: a.work_set("deployments").run(deploy))
    assert deployments.wait_for("shop", timeout=PATIENCE).result is True
    assert deployments.get("shop").attempts == 1
    a.stop(PATIENCE)
    runner.result(PATIENCE)


@on_asyncio
async def test_a_crash_cancels_a_coroutine(hatk_cluster):
    begun = asyncio.Queue()

    async def hang(attempt):
        begun.put_nowait(attempt)
        await asyncio.sleep(PATIENCE)
        raise AssertionError("the handler was not cancelled")

    # The tasks of a node end in another order each time.
    for name in "abcdefgh":
        mails = hatk_cluster.connect(name).as_async().work_set(name)
        await mails.add("1")
        worker = asyncio.ensure_future(mails.run(hang))
        attempt = await begun.get()
        hatk_cluster.crash(name)
        assert attempt.loss == "shutdown"
        await worker


def test_a_node_that_is_cut_off_loses_its_lock_first_and_returns_when_healed(hatk_cluster):
    a, b = hatk_cluster.connect("a", ttl=2), hatk_cluster.connect("b")
    old = a.mutex("deploy").acquire()
    hatk_cluster.cut("a")
    with b.mutex("deploy", timeout=PATIENCE) as new:
        assert not old.is_valid
    with pytest.raises(hatk.Timeout):
        a.mutex("other", timeout=0.2).acquire()
    hatk_cluster.heal("a")
    assert a.mutex("other", timeout=PATIENCE).acquire().token > new.token


def test_a_fault_spares_the_node_of_that_name_in_another_cluster(hatk_cluster):
    spared = hatk_cluster.connect("a")
    with spared.mutex("deploy"), hatk.testing.Cluster() as other:
        other.connect("a")
        other.cut("a")
        other.expire("a")
        assert spared.mutex("other", timeout=PATIENCE).acquire().is_valid
        assert hatk_cluster.connect("b").mutex("deploy").try_acquire() is None


@pytest.mark.parametrize("fault", ["crash", "cut", "heal", "expire"])
def test_an_unknown_name_is_refused(hatk_cluster, fault):
    hatk_cluster.connect("a")
    with pytest.raises(ValueError, match=r"'A': pass one of the names \['a'\]"):
        getattr(hatk_cluster, fault)("A")


def test_a_change_of_settings_waits_through_an_outage_unless_it_has_a_timeout(hatk_cluster):
    node = hatk_cluster.connect("a", ttl=2)
    steps = node.work_set("steps")
    hatk_cluster.cut("a")
    until(lambda: not node.health().session)
    with pytest.raises(hatk.Timeout, match="has no session with the store"):
        steps.set_max_running(1, timeout=0.1)
    changing = in_thread(steps.set_max_running, 3)
    hatk_cluster.heal("a")
    changing.result(PATIENCE)
    assert steps.limits().max_running == 3
