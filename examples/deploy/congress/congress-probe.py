#!/usr/bin/env python3
"""The checks and probes of congress.toml. Each exits with 1 and a reason. Run it with Congress's Python.

    congress-probe servers        RabbitMQ and the database answer
    congress-probe datasources    the datasource node answers through RabbitMQ, and has polled at its start
    congress-probe engine         this host's engine answers, and has the rows that it subscribes to
    congress-probe actions        this host's engine has held no action back for a minute

They read the settings and connect with Congress's own code, so they use its TLS and its logins.
"""

import json
import logging
import signal
import socket
import sys
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any

from congress.common import config  # type: ignore[import-not-found]
from oslo_config import cfg  # type: ignore[import-not-found]

SETTINGS = "/etc/congress/congress.conf"
# Needed unless Congress has `auth_strategy = noauth`: a file that something keeps a Keystone token in.
TOKEN = Path("/etc/congress/probe-token")
SECONDS = 5


class GiveUp(logging.Handler):
    """oslo.messaging tries the brokers in turn for ever, and only logs each failure."""

    def __init__(self, brokers: int) -> None:
        super().__init__(logging.ERROR)
        self.left = brokers

    def emit(self, record: logging.LogRecord) -> None:
        self.left -= 1
        if self.left <= 0:
            sys.exit(f"cannot reach RabbitMQ as {SETTINGS} says: {record.getMessage().partition(' (retrying')[0]}")


def client(**target: object) -> Any:
    import oslo_messaging  # type: ignore[import-not-found]

    brokers = oslo_messaging.TransportURL.parse(cfg.CONF).hosts
    logging.getLogger("oslo.messaging").addHandler(GiveUp(len(brokers)))
    transport = oslo_messaging.get_rpc_transport(cfg.CONF, allowed_remote_exmods=[])
    return oslo_messaging.RPCClient(transport, oslo_messaging.Target(exchange="congress", **target), timeout=SECONDS, retry=0)


def servers() -> None:
    from congress.db import api  # type: ignore[import-not-found]

    # Nothing listens to this topic.
    client(topic="ha-probe", fanout=True).cast({}, "ping")
    cfg.CONF.set_override("max_retries", 0, "database")
    signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"the database has not answered in {2 * SECONDS} s"))
    signal.alarm(2 * SECONDS)
    api.get_engine().execute("select 1")


def call(service: str, method: str, server: Any = None) -> Any:
    """Calls a method that congress-ha adds. Returns `None` if the service runs without that program."""
    import oslo_messaging

    topic = f"congress-service-{service}-{cfg.CONF.dse.bus_id}"
    try:
        return client(topic=topic, server=server, version="1.0").call({}, method)
    except oslo_messaging.RemoteError as error:
        if error.exc_type != "NoSuchMethod":
            raise
        return None


def datasources() -> None:
    if waiting := call("_ds_manager", "ha_first_polls"):
        sys.exit(f"these datasources are in their first poll: {', '.join(waiting)}")


def actions() -> None:
    if held := call("__engine", "ha_held", socket.gethostname()):
        sys.exit("; ".join(f"the engine holds back {name}: it lacks {', '.join(lacking)}" for name, lacking in held.items()))


def get(*path: str) -> Any:
    """Returns `None` for something that does not exist."""
    host = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(cfg.CONF.bind_host, cfg.CONF.bind_host)
    host = f"[{host}]" if ":" in host else host
    request = urllib.request.Request(f"http://{host}:{cfg.CONF.bind_port}/" + urllib.parse.quote("/".join(path)))
    if TOKEN.exists():
        request.add_header("X-Auth-Token", TOKEN.read_text().strip())
    try:
        return json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request))
    except urllib.error.HTTPError as error:
        if error.code != 404:
            raise
        return None


def has_rows(kind: str, name: str, table: str) -> bool:
    return bool((get("v1", kind, name, "tables", table, "rows") or {}).get("results"))


def engine() -> None:
    try:
        compare_rows()
    except urllib.error.HTTPError as error:
        # An expired token, one with too few rights, or an outage of Keystone must not restart the engine.
        if error.code not in (401, 403) and not (error.code == 503 and b"Keystone" in error.read()):
            raise


def compare_rows() -> None:
    sources = get("v1", "data-sources")["results"]
    for name in (source["name"] for source in sources if source["enabled"]):
        # A driver that cannot start has no status. That is not the engine's fault.
        status = get("v1", "data-sources", name, "status") or {}
        for table in sorted({table for _, table in status.get("subscribers", [])}):
            if not has_rows("policies", name, table) and has_rows("data-sources", name, table):
                sys.exit(f"the engine lacks the rows of {name}:{table}")


PROBES = {"servers": servers, "datasources": datasources, "engine": engine, "actions": actions}

if len(sys.argv) != 2 or sys.argv[1] not in PROBES:
    sys.exit(__doc__)
try:
    config.init(["--config-file", SETTINGS])
    PROBES[sys.argv[1]]()
except Exception as error:  # noqa: BLE001
    sys.exit(f"{sys.argv[1]}: {type(error).__name__}: {str(error).splitlines()[0] if str(error) else ''}")
