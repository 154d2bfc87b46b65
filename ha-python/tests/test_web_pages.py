"""The programs of the manual run as they are written, under real servers."""

import contextlib
import json
import os
import re
import signal
import socket
import urllib.request
import uuid
from http.client import HTTPConnection

import gunicorn
import psycopg
import pytest

import hatk
from support import IS_FULL, PACKAGE, PATIENCE, in_thread, output_of, python, until

DJANGO = """
import django, json
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import JsonResponse
from django.urls import path
import cluster

def report(request):
    with cluster.node.mutex("report", timeout=20) as grant:
        return JsonResponse({"token": grant.token})

settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"])
urlpatterns = [path("report", report)]
app = get_wsgi_application()
"""


def write_files(heading, folder):
    guides = PACKAGE.parent / "docs/guides"
    pages = "".join(
        (guides / f"{it}.md").read_text() for it in ("python-web", "testing", "service")
    )
    text = pages.split(f"\n## {heading}")[1].split("\n## ")[0].replace('every="1m"', "every=0.2")
    for name, program in re.findall(r"```python\n# (\S+)\n(.*?)```", text, re.DOTALL):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(program)


def environment(cluster):
    return {**os.environ, "HA_URL": cluster.url, "HA_NAMESPACE": cluster.namespace}


@contextlib.contextmanager
def serving(cluster, folder, *arguments):
    """Yields the server, and a function that calls it. `{fd}` in an argument is its socket."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with socket.create_server(("127.0.0.1", 0)) as listener, (folder / "log").open("w") as log:

        def call(method, path):
            url = f"http://127.0.0.1:{listener.getsockname()[1]}{path}"
            return json.load(
                opener.open(urllib.request.Request(url, method=method), None, PATIENCE)
            )

        options = {"env": environment(cluster), "cwd": folder, "pass_fds": [listener.fileno()]}
        command = [argument.format(fd=listener.fileno()) for argument in arguments]
        with python("-m", *command, stderr=log, **options) as server:
            try:
                yield server, call
            finally:
                server.terminate()
                server.wait(PATIENCE)
    assert hatk.__path__[0] not in (text := (folder / "log").read_text()), text
    assert cluster.open(observer=True).inspect.names("node") == []


def test_the_service_for_fastapi(redis, tmp_path):
    write_files("FastAPI", tmp_path)
    with serving(redis, tmp_path, "uvicorn", "app:app", "--fd={fd}") as (_, call):
        mail = f"/mails/{uuid.uuid4()}"
        assert [call("PUT", f"{mail}?to=ops") for _ in range(2)] == [True, False]
        assert call("GET", mail)["result"] == "sent to ops"
        reports = [in_thread(call, "POST", "/report") for _ in range(10)]
        assert len({report.result(PATIENCE) for report in reports}) == 10
        assert call("GET", "/health")["session"] == "healthy"
        assert "Health" in call("GET", "/openapi.json")["components"]["schemas"]


SETUPS = ["app:app --preload"]
if IS_FULL:
    SETUPS += ["app:app", "app:app -k eventlet", "app:app -k gevent", "site_:app --preload"]


@pytest.mark.parametrize("setup", SETUPS)
def test_the_workers_of_gunicorn_run_each_time_once_also_through_a_reload(redis, tmp_path, setup):
    write_files("Flask", tmp_path)
    (tmp_path / "site_.py").write_text(DJANGO)
    options = ["--bind=fd://{fd}", "--workers=2", *setup.split()]
    # Later releases would open a socket in the home directory.
    options += ["--no-control-socket"] if gunicorn.version_info >= (25, 1) else []
    observer = redis.open(observer=True)

    def workers():
        return set(observer.inspect.names("node"))

    with serving(redis, tmp_path, "gunicorn", *options) as (master, call):
        assert call("POST", "/report")["token"] < call("POST", "/report")["token"]
        runs = [master.stdout.readline() for _ in range(3)]
        until(lambda: len(workers()) == 2)
        old = workers()
        master.send_signal(signal.SIGHUP)
        until(lambda: len(now := workers()) == 2 and not now & old)
        until(lambda: observer.inspect.job("purge")["history"][0]["node"] not in old)
        master.terminate()
        runs += master.stdout.readlines()
    assert len(runs) == len(set(runs)) > 3


def test_the_worker_for_django_keeps_and_closes_its_connections(local, tmp_path):
    script = """
import django
from django.conf import settings
from django.core.management import call_command
from django.db.backends.signals import connection_created
database = {"ENGINE": "django.db.backends.sqlite3", "NAME": "db", "CONN_MAX_AGE": 600}
settings.configure(INSTALLED_APPS=["shop"], DATABASES={"default": database})
django.setup()
opened = []
connection_created.connect(lambda connection, **_: opened.append(connection), weak=False)
call_command("mailer")
print(len(opened), sum(it.connection is not None for it in opened))
"""
    write_files("Flask", tmp_path / "shop")
    mails = local.open().work_set("mails")
    mails.add_all(map(hatk.Item, range(100)))
    with python("-c", script, env=environment(local), cwd=tmp_path) as worker:
        assert mails.wait_drained(PATIENCE).done == 100
        worker.terminate()
        opened, left_open = map(int, worker.stdout.read().split())
    assert 1 <= opened <= 4 and left_open == 0


def test_the_tests_for_pytest(tmp_path):
    write_files("pytest", tmp_path)
    write_files("Python", tmp_path)
    assert "8 passed" in output_of("-m", "pytest", "-p", "no:cacheprovider", cwd=tmp_path)


def test_the_complete_service_finishes_its_work_at_sigterm(postgres, tmp_path):
    write_files("Python", tmp_path)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    settings = {"DATABASE_URL": postgres.url, "LISTEN": f"127.0.0.1:{port}", "HA_NODE": "service"}
    other = postgres.open()
    mails, purge = other.work_set("mails"), other.election("purge")

    def call(method, path, body=None):
        connection = HTTPConnection("127.0.0.1", port, PATIENCE)
        with contextlib.closing(connection), contextlib.suppress(ConnectionRefusedError):
            connection.request(method, path, body)
            response = connection.getresponse()
            return response.status, response.read().decode()

    with python("service.py", env={**environment(postgres), **settings}, cwd=tmp_path) as service:
        assert until(lambda: call("GET", "/health"))[0] == 200
        assert until(purge.leader).node == "service"
        assert call("PUT", "/mails/welcome", "ops@example.org")[0] == 202
        assert mails.wait_for("welcome", PATIENCE).state == "done"
        assert call("PUT", f"/mails/{'x' * 300}", "ops@example.org")[0] == 400
        assert "ha_work_set_items" in call("GET", "/metrics")[1]

        # At SIGTERM a handler waits for its row, and a request for its body.
        with (
            psycopg.connect(postgres.url) as db,
            socket.create_connection(("127.0.0.1", port)) as late,
        ):
            db.execute("insert into sent_mails values ('slow', 'ops@example.org')")
            mails.add("slow", "ops@example.org")
            # Until the handler runs, the item would stay ready. The store has lock waits too.
            blocked = "select from pg_locks where pg_backend_pid() = any(pg_blocking_pids(pid))"
            until(lambda: db.execute(blocked).fetchall())
            late.sendall(b"PUT /mails/late HTTP/1.1\r\nhost: a\r\ncontent-length: 3\r\n")
            late.sendall(b"expect: 100-continue\r\n\r\n")
            assert b"100" in late.recv(1000)
            service.terminate()
            purge.campaign(PATIENCE).release()
            db.rollback()
            assert mails.wait_for("slow", PATIENCE).state == "done"
            late.sendall(b"a@b")
            assert b"202" in late.recv(1000)
        assert service.wait(PATIENCE) == 0
    assert (mails.get("slow").attempts, mails.get("late").state) == (1, "ready")
