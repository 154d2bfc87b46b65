"""The interpreter's lock, forks, green threads, gunicorn, and processes in Rust."""

import ctypes
import json
import os
import signal
import socket
import subprocess
import urllib.request

import gunicorn
import pytest

import hatk
from support import (
    IS_FULL,
    PATIENCE,
    in_thread,
    missing,
    needs_linux,
    output_of,
    program,
    python,
    queue_of,
    tooz_url,
    until,
)


def test_a_thread_that_holds_the_interpreter_for_three_ttls_loses_no_session(redis):
    node = redis.open(ttl=3)
    with node.mutex("deploy"):
        # Unlike `CDLL`, this keeps the interpreter's lock during the call.
        assert ctypes.PyDLL(None).sleep(9) == 0
        assert redis.open().mutex("deploy").try_acquire() is None


def test_the_parent_loses_nothing_by_its_forks(cluster):
    count = 1000 if IS_FULL else 50
    arguments = cluster.url, cluster.namespace, count
    assert output_of(program("forks"), *arguments) == f"{count} forks\n"


@needs_linux
def test_a_child_opens_the_file_that_its_parent_has_just_closed(tmp_path):
    script = """
import os, sys, hatk
for _ in range(10):
    with hatk.connect(sys.argv[1]) as node, node.mutex("migrate") as grant:
        pass
    if os.fork() == 0:
        hatk.connect(sys.argv[1]).open().close()
        os._exit(0)
    print(os.wait()[1], end="")
"""
    assert output_of("-W", "ignore", "-c", script, f"local://{tmp_path}/ha.db") == "0" * 10


def test_the_interpreter_exits_while_daemon_threads_get_errors():
    script = """
import contextlib, threading, time, hatk
node = hatk.connect("memory:").open()
node.close()
def poll():
    while True:
        with contextlib.suppress(hatk.Error):
            node.mutex("deploy").try_acquire()
for _ in range(4):
    threading.Thread(target=poll, daemon=True).start()
time.sleep(0.05)
"""
    assert [output_of("-c", script) for _ in range(30 if IS_FULL else 5)][-1] == ""


def test_the_interpreter_exits_while_daemon_threads_return_from_short_waits():
    script = """
import threading, time, hatk
grant = hatk.connect("memory:").open().mutex("deploy").acquire()
def poll():
    while True:
        grant.wait_lost(0.005)
class SlowExit:
    def __del__(self, sleep=time.sleep):
        sleep(0.2)
time.slow_exit = SlowExit()
for _ in range(4):
    threading.Thread(target=poll, daemon=True).start()
time.sleep(0.1)
"""
    assert output_of("-c", script) == ""


def test_closing_at_exit_releases_a_held_grant_without_a_word(local):
    script = """
import atexit, sys, hatk
node = hatk.connect(sys.argv[1], namespace=sys.argv[2], node="short", ttl=600).open()
atexit.register(node.close, 10_000)
grant = node.mutex("deploy").acquire()
"""
    assert output_of("-c", script, local.url, local.namespace) == ""
    assert local.open().inspect.node("short") is None


@pytest.mark.parametrize("library", ["eventlet", "gevent"])
@pytest.mark.parametrize("patching", ["before", "after", "never"])
def test_green_threads_take_turns_on_one_lock(redis, library, patching):
    arguments = library, patching, redis.url, redis.namespace
    assert output_of("-W", "ignore", program("green"), *arguments) == "200 turns\n50 items\n"


@pytest.mark.parametrize("worker", ["sync", "gthread", "eventlet", "gevent"])
def test_the_workers_of_gunicorn_use_a_coordinator_that_was_preloaded(redis, tmp_path, worker):
    environment = {**os.environ, "TOOZ_URL": tooz_url(redis)}
    with socket.create_server(("127.0.0.1", 0)) as listener, (tmp_path / "log").open("w+") as log:
        address = f"http://127.0.0.1:{listener.getsockname()[1]}"
        options = [f"--bind=fd://{listener.fileno()}", f"--chdir={program('web').parent}"]
        options += ["--preload", "--workers=2", f"--worker-class={worker}"]
        # Later releases would open a socket in the home directory.
        options += ["--no-control-socket"] if gunicorn.version_info >= (25, 1) else []
        options += ["--threads=4"] if worker == "gthread" else []
        process = {
            "env": environment,
            "stderr": log,
            "pass_fds": [listener.fileno()],
            "cwd": tmp_path,
        }
        with python("-m", "gunicorn", *options, "web:application", **process) as master:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            try:
                answers = [in_thread(opener.open, address, None, PATIENCE) for _ in range(20)]
                assert len({int(answer.result().read()) for answer in answers}) == 20
                assert queue_of(redis.open(), "tooz-lock:master") == 1
            finally:
                master.send_signal(signal.SIGTERM)
                assert master.wait(PATIENCE) == 0
        log.seek(0)
        # A traceback of the package would name its folder.
        assert "panic" not in (text := log.read()) and hatk.__path__[0] not in text, text


@pytest.fixture
def hactl(cluster):
    path = os.environ.get("HA_TEST_HACTL")
    if path is None:
        missing("HA_TEST_HACTL does not name the program hactl")
    environment = {**os.environ, "HA_URL": cluster.url, "HA_NAMESPACE": cluster.namespace}
    started = []

    def start(*arguments):
        command = [path, *arguments]
        started.append(
            subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True)
        )
        return started[-1]

    yield start
    for process in started:
        process.terminate()
        process.communicate(timeout=PATIENCE)


@needs_linux
def test_rust_and_python_share_a_lock(cluster, hactl):
    node = cluster.open()
    with node.mutex("deploy") as grant:
        rust = hactl("run", "--lock", "deploy", "--", "sh", "-c", "echo $HA_TOKEN; exec sleep 600")
        until(lambda: queue_of(node, "deploy") == 2)
    assert int(rust.stdout.readline()) > grant.token
    assert node.mutex("deploy").try_acquire() is None


@needs_linux
def test_rust_and_python_share_a_work_set(cluster, hactl):
    work, payload = cluster.open().work_set("mails"), {"to": "ops", "size": 1.5}
    assert hactl("work-set", "add", "mails", "from-rust", json.dumps(payload)).wait(PATIENCE) == 0
    with work.next(PATIENCE) as claim:
        assert (claim.id, claim.payload) == ("from-rust", payload)
    work.add("from-python", payload)
    hactl("work-set", "run", "mails", "--", "grep", "-q", '"to":"ops"')
    assert work.wait_for("from-python", PATIENCE).state == "done"


@pytest.mark.parametrize("patch", ["eventlet.monkey_patch()", "gevent.monkey.patch_all()"])
def test_green_workers_let_others_run_between_items_and_a_warning_outlasts_the_exit(patch):
    script = f"""
import {patch.partition("(")[0].rpartition(".")[0]}; {patch}
import logging, sys, threading, time, hatk
logging.basicConfig(stream=sys.stdout, format="%(message)s")
node, steps = hatk.connect("memory:").open(), []
work = node.work_set("mails")
work.add_all(map(hatk.Item, range(100)))
def handle(_):
    steps.append("item")
    end = time.monotonic() + 0.003
    while time.monotonic() < end:
        pass
threading.Thread(target=work.run, args=(handle, 8), daemon=True).start()
while steps.count("item") < 100:
    steps.append("tick")
    time.sleep(0.001)
print("item" * 40 in "".join(steps))
node.mutex("deploy").try_acquire()
"""
    starved, warning = output_of("-W", "ignore", "-c", script).splitlines()
    assert starved == "False" and "keeps no reference" in warning
