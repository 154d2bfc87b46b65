#!/opt/manager/env/bin/python
"""The checks and probes of cloudify.toml. Each exits with 1 and a reason.

    cloudify-probe broker HOST...    one of these brokers answers
    cloudify-probe database          PostgreSQL answers
    cloudify-probe rest              this host's REST service answers, unless the database is away
    cloudify-probe worker            this host's management worker consumes from the broker
    cloudify-probe scheduler         no schedule is overdue
    cloudify-probe events            a log message gets from the broker into the database
    cloudify-probe executions        no execution has waited long for a worker

They run every few seconds, so they avoid Cloudify's own modules, which load slowly.
"""

import contextlib
import http.client
import json
import socket
import ssl
import sys
import time
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

SETTINGS = Path("/opt/manager/cloudify-rest.conf")
# The management worker writes this file when it starts.
BROKER_SETTINGS = Path("/opt/mgmtworker/broker_config.json")
CA = "/etc/cloudify/ssl/cloudify_internal_ca_cert.pem"
SECONDS = 5
NOW = "(now() AT TIME ZONE 'utc')"


def query(statement: str, *values: object) -> list[Any]:
    import psycopg2  # type: ignore[import-untyped]
    import yaml  # type: ignore[import-untyped]

    settings = yaml.safe_load(SETTINGS.read_text())
    host, _, port = settings["postgresql_host"].partition(":")
    login = {"user": settings["postgresql_username"], "password": settings["postgresql_password"]}
    name = settings["postgresql_db_name"]
    with psycopg2.connect(host=host, port=port or 5432, dbname=name, connect_timeout=SECONDS, **login) as database:
        cursor = database.cursor()
        cursor.execute(statement, values)
        return [row[0] for row in cursor]


def connect_to_broker() -> Any:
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
    reasons = []
    for host in hosts:
        try:
            with socket.create_connection((host, 5671), SECONDS) as connection:
                ssl.create_default_context(cafile=CA).wrap_socket(connection, server_hostname=host).close()
            return
        except OSError as error:
            reasons.append(f"{host}: {error}")
    sys.exit(f"no broker answers: {'; '.join(reasons)}")


def database() -> None:
    query("SELECT 1")


def rest() -> None:
    """The service waits for the database by itself, so a restart during a failover would only harm."""
    connection = http.client.HTTPConnection("127.0.0.1", 8100, timeout=2 * SECONDS)
    with contextlib.suppress(OSError):
        connection.request("GET", "/api/v3.1/version")
        if connection.getresponse().status < 500:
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
        text = str(uuid.uuid4())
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


PROBES: list[Callable[..., None]] = [broker, database, rest, worker, scheduler, events, executions]
chosen = [probe for probe in PROBES if sys.argv[1:2] == [probe.__name__]]
if not chosen:
    sys.exit(__doc__)
try:
    chosen[0](*sys.argv[2:])
except Exception as error:  # noqa: BLE001
    sys.exit(f"{sys.argv[1]}: {type(error).__name__}: {' '.join(str(error).split())[:200]}")
