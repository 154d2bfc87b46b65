"""Items with keys, prefetching, and kept items."""

import asyncio
import collections
import contextlib
import threading
import time

import pytest

import hatk
from support import PATIENCE, eventually, in_thread, on_asyncio, until


@contextlib.contextmanager
def running(node, work, handler, concurrency, **hooks):
    runner = in_thread(lambda: work.run(handler, concurrency, **hooks))
    yield
    node.stop(PATIENCE)
    runner.result(PATIENCE)


def test_the_items_of_a_key_run_in_order_on_two_nodes(cluster):
    steps = collections.defaultdict(list)

    def handler(attempt):
        steps[attempt.key].append(2 * attempt.payload)
        time.sleep(0.001)
        steps[attempt.key].append(2 * attempt.payload + 1)

    one, other = cluster.open(), cluster.open()
    work = one.work_set("orders", prefetch=5)
    work.enable_keys()
    with running(one, work, handler, 4), running(other, other.work_set("orders"), handler, 4):
        work.add_all(hatk.Item(f"{key}-{n}", n, key=key) for n in range(20) for key in ("a", 7))
        assert work.wait_drained(PATIENCE).done == 40
    assert steps == {"a": list(range(40)), "7": list(range(40))}


def test_a_dead_letter_blocks_its_key_unless_it_is_skipped(local):
    node = local.open()
    work = node.work_set("orders", max_failures=1)
    with pytest.raises(hatk.InvalidInput, match="enable_keys"):
        work.add("first", key="k")
    with pytest.raises(hatk.InvalidInput, match="skip"):
        work.enable_keys("drop")
    work.enable_keys()
    work.add("first", 0, key="k")
    work.replace("second", 1, key="k")
    with running(node, work, lambda attempt: 1 / attempt.payload, 2):
        assert work.wait_for("first", PATIENCE).state == "dead"
        assert node.inspect.work_set("orders")["blocked_keys"] == [{"key": "k", "id": "first"}]
        assert (work.get("second").key, work.get("second").attempts) == ("k", 0)
        assert [item["id"] for item in node.inspect.items("orders", "queued")] == ["second"]
        work.enable_keys("skip")
        assert work.wait_for("second", PATIENCE).state == "done"
        work.enable_keys()
        assert work.limits().keys == "skip"
        work.enable_keys("block")
        assert work.limits().keys == "block"


def test_a_kept_item_is_polled_under_one_claim_and_good_polls_reset_its_failures(local):
    node, tokens = local.open(), []

    def poll(attempt):
        tokens.append(attempt.token)
        if attempt.number in (1, 3):
            raise ConnectionError
        if attempt.number < 20:
            raise hatk.RetryLater(0.005)

    work = node.work_set("jobs", keep=9, consecutive_failures=True, max_failures=2, backoff=0.01)
    work.enable_keys()
    work.add("job", key="k")
    with running(node, work, poll, 2):
        assert work.wait_for("job", PATIENCE).state == "done"
    assert tokens[4:] == [tokens[4]] * 16


def test_the_next_item_waits_for_the_thread_of_a_cancelled_one(local):
    node, may_end, log = local.open(), threading.Event(), []

    def handler(attempt):
        log.append(attempt.id)
        if attempt.id == "first":
            may_end.wait(PATIENCE)
            log.append("ended")

    work = node.work_set("orders")
    work.enable_keys()
    work.add_all(hatk.Item(id, key="k") for id in ("first", "second"))
    with running(node, work, handler, 2):
        until(lambda: log)
        work.cancel("first")
        work.add("other", key="other")
        work.wait_for("other", PATIENCE)
        may_end.set()
        work.wait_for("second", PATIENCE)
    assert log == ["first", "other", "ended", "second"]


@on_asyncio
async def test_the_next_item_waits_for_the_cleanup_of_a_cancelled_task(local):
    log = []

    async def handler(attempt):
        log.append(attempt.id)
        try:
            await asyncio.sleep(PATIENCE if attempt.id == "first" else 0)
        except asyncio.CancelledError:
            await asyncio.sleep(0.3)
            log.append("cleaned")
            raise

    async with local.connect() as node:
        work = node.work_set("orders")
        await work.enable_keys()
        await work.add_all(hatk.Item(id, key="k") for id in ("first", "second"))
        runner = asyncio.create_task(work.run(handler, 2))
        await eventually(lambda: log)
        await work.cancel("first")
        await work.wait_for("second", PATIENCE)
        node.stop(PATIENCE)
        await runner
    assert log == ["first", "cleaned", "second"]


def test_prefetched_items_wait_for_a_thread_and_a_stop_counts_no_attempt(local):
    node, may_end, watched = local.open(), threading.Event(), local.open().work_set("mails")
    watched.add_all(map(hatk.Item, range(9)))
    with running(node, node.work_set("mails", prefetch=4), lambda _: may_end.wait(PATIENCE), 1):
        until(lambda: watched.stats().claimed == 5)
        node.stop(PATIENCE)
        until(lambda: watched.stats().claimed == 1)
        may_end.set()
    assert sorted(watched.get(id).attempts for id in range(9)) == [0] * 8 + [1]


def test_no_deadline_runs_while_a_thread_enters_its_hook(local):
    @contextlib.contextmanager
    def around_worker():
        time.sleep(0.4)
        yield

    node = local.open()
    work = node.work_set("mails", deadline=1.5, max_failures=1)
    work.add_all(map(hatk.Item, range(8)))
    with running(node, work, lambda _: time.sleep(0.5), 8, around_worker=around_worker):
        assert work.wait_drained(PATIENCE).done == 8


def test_bad_text_is_refused_with_its_cause(local):
    work = local.open().work_set("mails")
    with pytest.raises(hatk.InvalidInput, match="not valid Unicode"):
        work.add("caf\udce9.txt")
    with pytest.raises(TypeError, match="the header 'retries' is a str, not int"):
        work.add("a", headers={"retries": 3})


def test_a_key_runs_up_to_its_limit_and_zero_pauses_it(local):
    node = local.open()
    work = node.work_set("executions")
    work.enable_keys("skip")
    work.set_default_key_limit(2)
    work.set_key_limit(7, 0)
    with pytest.raises(hatk.InvalidInput, match="250"):
        work.set_key_limit("deploy", 251)
    assert (work.limits().default_key_limit, work.key_limits()) == (2, {"7": 0})
    work.add_all([*(hatk.Item(id, key="deploy") for id in "abc"), hatk.Item("d", key=7)])
    first, second = work.next(PATIENCE), work.next(PATIENCE)
    assert (first.id, second.id, work.claim(5)) == ("a", "b", [])
    assert node.inspect.work_set("executions")["limited_keys"] == [
        {"key": "7", "limit": 0, "running": 0, "waiting": 1},
        {"key": "deploy", "limit": 2, "running": 2, "waiting": 1},
    ]
    work.set_key_limit(7, None)
    work.next(PATIENCE).complete()
    done = work.get("d")
    assert done.added <= done.started <= done.ended
    assert (work.get("c").started, work.get("c").ended) == (None, None)
