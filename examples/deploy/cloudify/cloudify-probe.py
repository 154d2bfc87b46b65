#!/opt/manager/env/bin/python -I
"""The checks and probes of cloudify.toml. Each exits with 1 and a reason.

    cloudify-probe broker HOST...    one of these brokers answers
    cloudify-probe database          PostgreSQL answers
    cloudify-probe watch PROBE...    repeats one of these two for ever, and keeps its reason in a file
    cloudify-probe rest              this host's REST service answers, unless the database is away
    cloudify-probe worker            this host's management worker consumes from the broker
    cloudify-probe scheduler         no schedule is overdue
    cloudify-probe events            a log message gets from the broker into the database
    cloudify-probe executions        no execution has waited long for a worker

They run every few seconds, so they avoid Cloudify's own modules, which load slowly.
"""

import contextlib
import json
import signal
import socket
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

SETTINGS = Path("/opt/manager/cloudify-rest.conf")
# The management worker writes this file when it starts.
BROKER_SETTINGS = Path("/opt/mgmtworker/broker_config.json")
CA = "/etc/cloudify/ssl/cloudify_internal_ca_cert.pem"
REASONS = Path("/var/lib/cloudify-ha")
SECONDS = 5
NOW = "(now() AT TIME ZONE 'utc')"


def query(statement: str, *values: object) -> list[Any]:
    import psycopg2  # type: ignore[import-untyped]
    import yaml  # type: ignore[import-untyped]

    settings = yaml.safe_load(SETTINGS.read_text())
    host, _, port = settings["postgresql_host"].partition(":")
    login = {"user": settings["postgresql_username"], "password": settings["postgresql_password"]}
    name = settings["postgresql_db_name"]
    database = psycopg2.connect(host=host, port=port or 5432, dbname=name, connect_timeout=SECONDS, **login)
    with contextlib.closing(database), database:
        cursor = database.cursor()
        cursor.execute(statement, values)
        return [row[0] for row in cursor]


def connect_to_broker() -> Any:
    import ssl

    import pika  # type: ignore[import-not-found]

    settings = json.loads(BROKER_SETTINGS.read_text())
    login = pika.PlainCredentials(settings["broker_username"], settings["broker_password"])
    tls = ssl.create_default_context(cafile=settings["broker_cert_path"])
    return pika.BlockingConnection([
        pika.ConnectionParameters(host, 5671, credentials=login, ssl_options=pika.SSLOptions(tls, host))
        for host in settings["broker_hostname"]
    ])


def broker(*hosts: str) -> None:
    """The kernel accepts connections for a frozen broker too, so this waits for the TLS handshake."""
    import ssl

    reasons = []
    for host in hosts:
        try:
            with socket.create_connection((host, 5671), SECONDS) as connection:
                secured = ssl.create_default_context(cafile=CA).wrap_socket(connection, server_hostname=host)
                # RabbitMQ logs an error unless TLS ends in good order.
                with secured, contextlib.suppress(OSError):
                    secured.unwrap()
            return
        except OSError as error:
            reasons.append(f"{host}: {error}")
    sys.exit(f"no broker answers: {'; '.join(reasons)}")


def database() -> None:
    query("SELECT 1")


def watch(name: str, *arguments: str) -> None:
    """One process serves all checks of a host, because most of the cost of a probe is its start."""
    file, written = REASONS / name, None
    while True:
        # A query has no timeout, and one that hangs would leave the file empty. hactl starts this again.
        signal.alarm(2 * SECONDS * (len(arguments) + 2))
        reason = run(name, *arguments)
        if reason != written:
            print(reason or f"the {name} answers", file=sys.stderr)
            file.with_suffix(".new").write_text(reason and f"{reason}\n")
            file.with_suffix(".new").replace(file)
            written = reason
        time.sleep(2)


def rest() -> None:
    """The service waits for the database by itself, so a restart during a failover would only harm."""
    try:
        connection = socket.create_connection(("127.0.0.1", 8100), 2 * SECONDS)
    except ConnectionRefusedError:
        sys.exit("the REST service does not listen")
    with connection, contextlib.suppress(OSError):
        connection.sendall(b"GET /api/v3.1/version HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n")
        if connection.makefile("rb").readline()[9:10] in (b"2", b"3", b"4"):
            return
    with contextlib.suppress(Exception):
        database()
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
        with connect_to_broker() as connection:
            connection.channel().basic_publish("cloudify-logs", "", json.dumps(body))
        recent = "_storage_id > (SELECT max(_storage_id) - 10000 FROM logs)"
        for _ in range(2 * SECONDS):
            time.sleep(1)
            if text in query(f"DELETE FROM logs WHERE logger = 'ha-probe' AND {recent} RETURNING message"):
                return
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
        return f"{name}: {type(error).__name__}: {' '.join(str(error).split())[:200]}"
    return ""


ALL: list[Callable[..., None]] = [broker, database, watch, rest, worker, scheduler, events, executions]
PROBES = {probe.__name__: probe for probe in ALL}
if len(sys.argv) < 2 or sys.argv[1] not in PROBES:
    sys.exit(__doc__)
sys.exit(run(*sys.argv[1:]) or 0)
