"""Several recipes in one process: their stop, their restarts, and the helpers for users' tests."""

import asyncio
import contextlib
import logging
import signal
import sys
import threading
import time
import urllib.request
from datetime import datetime, timezone
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

import hatk
import hatk.testing
from support import PATIENCE, eventually, in_thread, on_asyncio, until
from timeouts import TimedOut


@on_asyncio
async def test_any_mix_of_recipes_finishes_its_work_at_sigterm(cluster):
    other, before = cluster.open().as_async(), signal.getsignal(signal.SIGTERM)
    begun, has_moved, told_to_stop = [], asyncio.Event(), asyncio.Event()

    async def endless(grant):
        begun.append(grant)
        await asyncio.Event().wait()

    async def finishing(name):
        begun.append(name)
        await has_moved.wait()
        async with node.mutex(name):
            await node.work_set("mails").add(name)

    async def successor():
        await eventually(lambda: len(begun) == 6)
        signal.raise_signal(signal.SIGTERM)
        async with other.election("timers"), other.slots("regions", 1):
            await told_to_stop.wait()
            has_moved.set()

    async with cluster.connect() as node:
        await node.work_set("orders").add("order")
        node.stop_on_signal(PATIENCE)
        await asyncio.gather(
            node.election("timers").run(endless),
            node.slots("regions", 1).run(endless),
            node.partitions("sensors", 1).run(endless),
            node.work_set("orders").run(lambda _: finishing("order")),
            node.job("report", every="1h").run(lambda _: finishing("run")),
            node.serve(finishing("request"), stop=told_to_stop.set),
            successor(),
        )
    assert (await other.work_set("mails").stats()).ready == 3
    assert (await other.work_set("orders").stats()).done == 1
    assert signal.getsignal(signal.SIGTERM) is before


def test_a_blocking_server_finishes_its_request_at_sigterm(local):
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            signal.pthread_kill(threading.main_thread().ident, signal.SIGTERM)
            until(lambda: node.health().closing)
            self.send_response(202 if node.work_set("mails").add("late") else 500)
            self.end_headers()

    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with local.connect() as node, HTTPServer(("127.0.0.1", 0), Handler) as server:
        node.stop_on_signal(PATIENCE)
        response = in_thread(opener.open, f"http://127.0.0.1:{server.server_port}")
        node.serve(server.serve_forever, server.shutdown)
    assert response.result(PATIENCE).status == 202
    assert signal.getsignal(signal.SIGTERM) is signal.SIG_DFL


@pytest.mark.parametrize("kind", ["awaitable", "function"])
@on_asyncio
async def test_a_server_that_does_not_stop_is_left_before_the_timeout(local, kind):
    node, never = local.open().as_async(), threading.Event()
    server = asyncio.Event().wait() if kind == "awaitable" else never.wait
    serving = asyncio.ensure_future(node.serve(server, stop=lambda: None))
    await asyncio.sleep(0)
    node.stop(0.2)
    await serving
    never.set()


@on_asyncio
async def test_the_exception_of_a_server_propagates_and_holds_up_no_stop(local):
    async def exits():
        sys.exit(3)

    node = local.open().as_async()
    with pytest.raises(SystemExit):
        await node.serve(exits, stop=pytest.fail)
    with pytest.raises(ZeroDivisionError):
        await node.serve(lambda: 1 / 0, stop=pytest.fail)
    with pytest.raises(TypeError, match="pass that itself"):
        await node.serve(lambda: exits(), stop=pytest.fail)
    await node.close("1h")


def test_the_end_of_the_block_does_not_shorten_a_stop(local, monkeypatch):
    monkeypatch.setattr("hatk._node._CLOSE_TIMEOUT", 0.01)
    begun = threading.Event()

    def handle(attempt):
        begun.set()
        until(lambda: node.health().closing)
        attempt.sleep(0.3)

    with local.connect() as node:
        node.work_set("mails").add("slow")
        worker = in_thread(node.work_set("mails").run, handle)
        until(begun.is_set)
        node.as_async().stop(PATIENCE)
    worker.result(PATIENCE)
    assert local.open().work_set("mails").get("slow").state == "done"


@pytest.mark.parametrize("mode", ["blocking", "asyncio"])
@on_asyncio
async def test_threads_that_hang_do_not_keep_run_from_returning_after_a_stop(local, mode, caplog):
    node, begun, never = local.open(), [], threading.Event()
    node.work_set("mails").add("stuck")

    def hang(grant):
        begun.append(grant)
        never.wait(3 * PATIENCE)

    if mode == "asyncio":
        node = node.as_async()
        handles = [node.election("timers"), node.job("report", every="1h")]
        runs = [it.run(hang) for it in [*handles, node.work_set("mails"), node.partitions("p", 1)]]
    else:
        handles = [node.work_set("mails"), node.partitions("p", 1)]
        runs = [asyncio.to_thread(it.run, hang) for it in handles]
    service = asyncio.gather(*runs)
    await eventually(lambda: len(begun) == len(runs))
    node.stop(0.2)
    try:
        if not (await asyncio.wait([service], timeout=PATIENCE))[0]:
            raise TimedOut("the service has not ended")
    finally:
        never.set()
    await service
    assert caplog.text.count("left behind") == len(runs)
    assert not any(grant.is_valid for grant in begun)


@pytest.mark.parametrize("recipe", ["election", "slots"])
def test_work_that_raises_restarts_with_a_larger_token_until_the_node_stops(local, recipe, caplog):
    node, tokens = local.open(), []
    handle = node.election("timers") if recipe == "election" else node.slots("regions", 1)

    def work(grant):
        tokens.append((grant.token, time.monotonic()))
        if len(tokens) == 3:
            node.stop()
        raise OSError("no database")

    with pytest.raises(OSError, match="no database"):
        handle.run(work)
    with caplog.at_level(logging.ERROR, "hatk"):
        handle.run(work, restart_work=0.1)
    assert len(tokens) == 3 and tokens[0][0] < tokens[1][0] < tokens[2][0]
    assert tokens[2][1] - tokens[1][1] >= 0.1 and "no database" in caplog.text


def test_a_reason_has_the_causes_of_its_exception(hatk_node):
    def reason_of(error, cause):
        error.__cause__ = cause
        mails = hatk_node.work_set("mails", max_failures=1)
        mails.replace("1")
        with contextlib.suppress(Exception), mails.next(PATIENCE):
            raise error
        return mails.get("1").reason

    assert reason_of(RuntimeError("db error"), OSError("no table")) == (
        "RuntimeError: db error: OSError: no table"
    )
    assert reason_of(hatk.PermanentFailure("bad: no table"), OSError("no table")) == "bad: no table"
    assert reason_of(cycle := OSError("again"), cycle) == "OSError: again"
    if sys.version_info >= (3, 11):
        group = __builtins__["ExceptionGroup"]("in a TaskGroup", [OSError("no table")])
        assert reason_of(group, None).endswith("(1 sub-exception): OSError: no table")


def test_a_staged_attempt_acts_like_one_of_a_worker(hatk_node):
    attempt = hatk.testing.attempt(hatk_node, (1, 2), id=17, headers={"a": "b"}, failures=2)
    assert (attempt.id, attempt.payload, attempt.headers) == ("17", [1, 2], {"a": "b"})
    assert (attempt.number, attempt.failures, attempt.abandonments) == (3, 2, 0)
    attempt.add_on_completion(iter([hatk.Item("next", 1)]))
    assert attempt.added_on_completion == [hatk.Item("next", 1)]
    attempt.extend("1h")
    hatk_node.store["notes"].put("17", b"sent", fence=attempt)
    hatk_node.stop()
    assert attempt.wait_lost(PATIENCE) == "shutdown"


@on_asyncio
async def test_staged_arguments_are_awaited_on_an_asyncio_node(hatk_node):
    node, noon = hatk_node.as_async(), datetime(2030, 1, 1, 12, tzinfo=timezone.utc)
    await hatk.testing.attempt(node).extend("1h")
    run = hatk.testing.run(node, due=noon, requested_by="ops")
    await run.sleep(0)
    assert (run.due, run.requested_by, run.previous) == (noon, "ops", None)


def test_each_cluster_is_empty_and_closes_its_nodes(hatk_node):
    hatk_node.work_set("mails").add("1")
    with hatk.testing.Cluster() as cluster:
        assert cluster.connect().work_set("mails").get("1") is None
        held = cluster.connect().mutex("deploy").acquire()
    assert not held.is_valid
