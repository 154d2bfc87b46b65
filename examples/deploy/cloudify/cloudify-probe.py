#!/opt/manager/env/bin/python -I
"""The checks and probes of cloudify.toml. Each exits with 1 and a reason.

    cloudify-probe broker            one of the manager's brokers accepts its login
    cloudify-probe database          PostgreSQL answers
    cloudify-probe watch PROBE       repeats one of these two for ever, and keeps its reason in a file
    cloudify-probe rest              this host's REST service answers, unless the database is away
    cloudify-probe worker            this host's management worker consumes from the broker
    cloudify-probe scheduler         no schedule is overdue
    cloudify-probe events            a log message gets from the broker into the database
    cloudify-probe executions        no execution has waited long for a worker

Cloudify's own modules say how to connect. They load slowly, so only `database` uses them. It leaves
their answers in files for the other probes, which also need them while the database is away.
"""

import contextlib
import json
import os
import signal
import socket
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

REASONS = Path("/var/lib/cloudify-ha")
# These have passwords, so only Cloudify's user can read them.
DATABASE_LOGIN = REASONS / "database-login.json"
BROKER_LOGIN = REASONS / "broker-login.json"
SECONDS = 5
# Two such failures take as long as nginx waits. A restart any sooner would end requests that are only slow.
REST_SECONDS = 30
NOW = "(now() AT TIME ZONE 'utc')"


def save(file: Path, login: dict[str, Any]) -> None:
    text = json.dumps(login)
    if not file.exists() or file.read_text() != text:
        new = file.with_suffix(f".{os.getpid()}")
        new.touch(0o600)
        new.write_text(text)
        new.replace(file)


def load(file: Path) -> Any:
    if not file.exists():
        sys.exit(f"{file} is missing; `cloudify-probe watch database` writes it once the database answers")
    return json.loads(file.read_text())


def save_database_login() -> None:
    import sqlalchemy  # type: ignore[import-not-found]
    from manager_rest import config  # type: ignore[import-not-found]

    config.instance.load_configuration(from_db=False)
    config.instance.warnings.clear()
    engine = sqlalchemy.create_engine(config.instance.db_url)
    save(DATABASE_LOGIN, {"connect_timeout": SECONDS, **engine.dialect.create_connect_args(engine.url)[1]})


def save_broker_login() -> None:
    """The manager keeps its brokers in the database."""
    from manager_rest import config, utils

    config.instance.load_from_db()
    client = utils.get_amqp_client()._amqp_params
    parameters = client.as_pika_params()
    login = {"username": parameters.credentials.username, "password": parameters.credentials.password}
    server = {"port": parameters.port, "virtual_host": parameters.virtual_host}
    save(BROKER_LOGIN, {"hosts": client.raw_host, "ca": config.instance.amqp_ca, "login": login, "server": server})
    BROKER_LOGIN.touch()


def query(statement: str, *values: object) -> list[Any]:
    import psycopg2  # type: ignore[import-untyped]

    database = psycopg2.connect(**load(DATABASE_LOGIN))
    with contextlib.closing(database), database:
        cursor = database.cursor()
        cursor.execute(statement, values)
        return [row[0] for row in cursor]


def connect_to_broker() -> Any:
    import ssl

    import pika  # type: ignore[import-not-found]

    settings = load(BROKER_LOGIN)
    login = pika.PlainCredentials(**settings["login"])
    tls = ssl.create_default_context(cadata=settings["ca"])
    return pika.BlockingConnection([
        pika.ConnectionParameters(host, **settings["server"], credentials=login, ssl_options=pika.SSLOptions(tls, host), stack_timeout=SECONDS)
        for host in settings["hosts"]
    ])


def broker() -> None:
    connect_to_broker().close()


def database() -> None:
    save_database_login()
    query("SELECT 1")
    if not BROKER_LOGIN.exists() or abs(time.time() - BROKER_LOGIN.stat().st_mtime) > 30:
        save_broker_login()


def watch(name: str) -> None:
    """One process serves all checks of a host, because most of the cost of a probe is its start."""
    file, written = REASONS / name, None
    while True:
        # A query has no timeout, and one that hangs would leave the file empty. hactl starts this again.
        signal.alarm(8 * SECONDS)
        reason = run(name)
        if reason != written:
            print(reason or f"the {name} answers", file=sys.stderr)
            file.with_suffix(".new").write_text(reason and f"{reason}\n")
            file.with_suffix(".new").replace(file)
            written = reason
        time.sleep(2)


def rest() -> None:
    """The service waits for the database by itself, so a restart during a failover would only harm."""
    try:
        connection = socket.create_connection(("127.0.0.1", 8100), REST_SECONDS)
    except ConnectionRefusedError:
        sys.exit("the REST service does not listen")
    with connection, contextlib.suppress(OSError):
        connection.sendall(b"GET /api/v3.1/version HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n")
        if connection.makefile("rb").readline()[9:10] in (b"2", b"3", b"4"):
            return
    with contextlib.suppress(Exception):
        query("SELECT 1")
        sys.exit("the REST service does not answer")


def worker() -> None:
    with connect_to_broker() as connection:
        queue = connection.channel().queue_declare(f"cloudify-mgmtworker-service-{socket.gethostname()}_service", True)
    if not queue.method.consumer_count:
        sys.exit("the management worker is not connected to the broker")


def scheduler() -> None:
    """The scheduler looks once a minute, and not in maintenance mode."""
    overdue = query(f"""
        SELECT id FROM execution_schedules
        WHERE enabled AND next_occurrence < {NOW} - interval '90 seconds' AND NOT EXISTS (SELECT FROM maintenance_mode)
    """)
    if overdue:
        sys.exit(f"these schedules are overdue: {', '.join(overdue)}")


def events() -> None:
    """A message belongs to an execution. This adds one to the latest, and deletes it again."""
    for execution in query("SELECT id FROM executions ORDER BY _storage_id DESC LIMIT 1"):
        text = f"probe {time.time_ns()}"
        message = {"timestamp": time.strftime("%F %T", time.gmtime()), "logger": "ha-probe", "level": "debug"}
        body = {**message, "context": {"execution_id": execution}, "message": {"text": text}}
        newest = "SELECT (SELECT max(_storage_id) FROM logs WHERE logger IS DISTINCT FROM 'ha-probe') UNION ALL SELECT max(_storage_id) FROM events"
        before = query(newest)
        with connect_to_broker() as connection:
            connection.channel().basic_publish("cloudify-logs", "", json.dumps(body))
        recent = "_storage_id > (SELECT max(_storage_id) - 10000 FROM logs)"
        for _ in range(2 * SECONDS):
            time.sleep(1)
            if text in query(f"DELETE FROM logs WHERE logger = 'ha-probe' AND {recent} RETURNING message"):
                return
        # A writer that works through a backlog is healthy.
        if query(newest) == before:
            sys.exit(f"a log message has not reached the database in {2 * SECONDS} s")


def executions() -> None:
    since = "greatest(created_at, started_at)"
    waiting = query(f"SELECT id FROM executions WHERE status = 'pending' AND {since} < {NOW} - interval '5 minutes'")
    if waiting:
        sys.exit(f"no worker has taken these executions in 5 minutes: {', '.join(waiting)}")


def run(name: str, *arguments: str) -> str:
    """Returns why the probe has failed, or nothing."""
    try:
        PROBES[name](*arguments)
    except SystemExit as reason:
        return str(reason)
    except Exception as error:  # noqa: BLE001
        return f"{name}: {type(error).__name__}: {' '.join((str(error) or repr(error)).split())[:200]}"
    return ""


ALL: list[Callable[..., None]] = [broker, database, watch, rest, worker, scheduler, events, executions]
PROBES = {probe.__name__: probe for probe in ALL}

if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in PROBES:
        sys.exit(__doc__)
    sys.exit(run(*sys.argv[1:]) or 0)
