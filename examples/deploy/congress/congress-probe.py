#!/usr/bin/env python3
"""The checks and probes of congress.toml. Each exits with 1 and a reason. Run it with Congress's Python.

    congress-probe servers        RabbitMQ and the database answer
    congress-probe datasources    the datasource node answers through RabbitMQ, and has polled at its start
    congress-probe engine         this host's engine answers, and has the rows that it subscribes to
    congress-probe actions        this host's engine has held no action back for a minute
"""

import json
import socket
import sys
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any

from oslo_config import cfg  # type: ignore[import-not-found]

SETTINGS = "/etc/congress/congress.conf"
# Needed unless Congress has `auth_strategy = noauth`: a file that something keeps a Keystone token in.
TOKEN = Path("/etc/congress/probe-token")
SECONDS = 5


def setting(group: str, name: str, default: str = "") -> str:
    settings = cfg.ConfigOpts()
    settings.register_opt(cfg.StrOpt(name, default=default), None if group == "DEFAULT" else group)
    settings([], default_config_files=[SETTINGS])
    return str((settings if group == "DEFAULT" else settings[group])[name])


def servers() -> None:
    import kombu  # type: ignore[import-not-found]
    import sqlalchemy  # type: ignore[import-not-found]

    # oslo.messaging lists a cluster as rabbit://user:password@host,user:password@host/vhost.
    hosts, _, vhost = setting("DEFAULT", "transport_url").partition("://")[2].partition("/")
    urls = [f"amqp://{host}/{vhost}" for host in hosts.split(",")]
    with kombu.Connection(urls, connect_timeout=SECONDS) as broker:
        broker.ensure_connection(max_retries=len(urls) - 1 or 1, interval_start=0, interval_step=0)
    url = setting("database", "connection")
    sqlalchemy.create_engine(url, connect_args={"connect_timeout": SECONDS}).execute("select 1")


def call(service: str, method: str, server: Any = None) -> Any:
    """Calls a method that congress-ha adds. Returns `None` if the service runs without that program."""
    import oslo_messaging  # type: ignore[import-not-found]

    cfg.CONF([], default_config_files=[SETTINGS])
    topic = f"congress-service-{service}-" + setting("dse", "bus_id", "bus")
    target = oslo_messaging.Target(exchange="congress", topic=topic, server=server, version="1.0")
    transport = oslo_messaging.get_rpc_transport(cfg.CONF, allowed_remote_exmods=[])
    try:
        return oslo_messaging.RPCClient(transport, target, timeout=SECONDS, retry=0).call({}, method)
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
    port = setting("DEFAULT", "bind_port", "1789")
    request = urllib.request.Request(f"http://127.0.0.1:{port}/" + urllib.parse.quote("/".join(path)))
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
        sources = get("v1", "data-sources")["results"]
    except urllib.error.HTTPError as error:
        # An expired token must not restart the engine.
        if error.code == 401:
            return
        raise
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
    PROBES[sys.argv[1]]()
except Exception as error:  # noqa: BLE001
    sys.exit(f"{sys.argv[1]}: {type(error).__name__}: {str(error).splitlines()[0] if str(error) else ''}")
