#!/opt/stackstorm/st2/bin/python
"""What st2.toml and st2-packs need from StackStorm. Each command exits with 1 and a reason.

    st2-ha servers           RabbitMQ and MongoDB answer
    st2-ha timers            a timer fires, and reaches RabbitMQ
    st2-ha sensors           with numbered partitions: each sensor of this host has one process
    st2-ha list-sensors      keeps the names of the enabled sensors in the store, and never ends
    st2-ha recover           restarts the services of systemd after each outage of RabbitMQ, and never ends
    st2-ha prune             deletes the rules, sensors and so on whose files are no longer in the packs
    st2-ha restart PACK...   ends this host's sensors of these packs, so that they start again with the new files

The first three run every few seconds, so they avoid StackStorm's own modules, which load slowly.
"""

import configparser
import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import kombu  # type: ignore[import-not-found]
import pymongo  # type: ignore[import-not-found]

SETTINGS = "/etc/st2/st2.conf"
PACKS = Path("/opt/stackstorm/packs")
SECONDS = 5
# The timer that `timers` creates and waits for. It has no rule.
HEARTBEAT = {"pack": "core", "name": "ha_heartbeat"}
HEARTBEAT_SECONDS = 15
# If one of these publishes during an outage of RabbitMQ, it can never publish again.
PUBLISHERS = ["st2api", "st2rulesengine", "st2scheduler", "st2workflowengine", "st2actionrunner", "st2notifier"]


def setting(section: str, name: str, default: str = "") -> str:
    settings = configparser.ConfigParser(interpolation=None, strict=False)
    settings.read(SETTINGS)
    return os.environ.get(f"ST2_{section}__{name}".upper()) or settings.get(section, name, fallback=default)


def database() -> Any:
    name = setting("database", "db_name", "st2")
    options: dict[str, object] = {"serverSelectionTimeoutMS": SECONDS * 1000}
    if user := setting("database", "username"):
        options |= {"username": user, "password": setting("database", "password"), "authSource": name}
    host, port = setting("database", "host", "127.0.0.1"), int(setting("database", "port", "27017"))
    return pymongo.MongoClient(host, port, **options).get_default_database(name)


def broker() -> Any:
    urls = (setting("messaging", "cluster_urls") or setting("messaging", "url")).split(",")
    connection = kombu.Connection([url.strip() for url in urls], connect_timeout=SECONDS)
    return connection.ensure_connection(max_retries=len(urls), interval_start=0, interval_step=0)


def servers() -> None:
    broker().close()
    database().command("ping")


def recover() -> None:
    was_away = False
    while True:
        try:
            broker().close()
        except Exception:  # noqa: BLE001
            was_away = True
        else:
            if was_away:
                print(f"RabbitMQ is back; restarting {', '.join(PUBLISHERS)}", flush=True)
                subprocess.run(["systemctl", "try-restart", *PUBLISHERS], check=False)
            was_away = False
        time.sleep(2)


def set_up_st2() -> None:
    from st2common import config, service_setup  # type: ignore[import-not-found]

    config.parse_args(args=["--config-file", SETTINGS])
    service_setup.db_setup()


def timers() -> None:
    if not database().trigger_d_b.find_one(HEARTBEAT):
        set_up_st2()
        from st2common.services import triggers  # type: ignore[import-not-found]

        every = {"unit": "seconds", "delta": HEARTBEAT_SECONDS}
        triggers.create_or_update_trigger_db({**HEARTBEAT, "type": "core.st2.IntervalTimer", "parameters": every})
    prefix = setting("messaging", "prefix", "st2")
    exchange = kombu.Exchange(f"{prefix}.trigger_instances_dispatch", type="topic")
    queue = kombu.Queue("", exchange, "#", exclusive=True, durable=False)
    deadline, messages = time.monotonic() + HEARTBEAT_SECONDS + SECONDS, list[Any]()
    # The messages are pickles, so this searches their bytes instead of loading them.
    with broker() as connection, kombu.Consumer(connection, [queue], no_ack=True, on_message=messages.append):
        while time.monotonic() < deadline:
            with contextlib.suppress(TimeoutError):
                connection.drain_events(timeout=1)
            if any(b"core.st2.IntervalTimer" in it.body for it in messages):
                return
            messages.clear()
    sys.exit(f"no timer has fired in {HEARTBEAT_SECONDS + SECONDS} s")


def processes(program: str) -> list[Path]:
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            found += [process] * (program.encode() in (process / "cmdline").read_bytes())
    return found


def stat(process: Path) -> list[str]:
    """Returns the fields after the name of the process."""
    return (process / "stat").read_text().rpartition(")")[2].split()


def end_twins() -> None:
    """A container that reloads a sensor while it restarts it starts two, and forgets the older one."""
    containers = {it.name for it in processes("bin/st2sensorcontainer")}
    started: dict[tuple[str, str], list[tuple[int, int]]] = {}
    for process in processes("sensor_wrapper.py"):
        with contextlib.suppress(OSError):
            fields = stat(process)
            parent, start = fields[1], int(fields[19])
            sensor = re.findall(r"--(?:pack|class-name)=[^\0]*", (process / "cmdline").read_text())
            if parent in containers:
                started.setdefault((parent, str(sensor)), []).append((start, int(process.name)))
    for twins in started.values():
        for _, pid in sorted(twins)[:-1]:
            os.kill(pid, signal.SIGKILL)


def sensors() -> None:
    from st2reactor.container.hash_partitioner import HashPartitioner  # type: ignore[import-not-found]

    end_twins()
    environments = b"".join((it / "environ").read_bytes() for it in processes("bin/st2sensorcontainer"))
    ranges = {it.decode() for it in re.findall(rb"hash_ranges:(\d+\.\.\d+)", environments)}
    running = [(it / "cmdline").read_text().split("\0") for it in processes("sensor_wrapper.py")]
    dead = []
    for sensor in database().sensor_type_d_b.find({"enabled": True}) if ranges else []:
        is_own = HashPartitioner("", "|".join(ranges))._is_in_hash_range(sensor["ref"])
        arguments = {f"--pack={sensor['pack']}", f"--class-name={sensor['name']}"}
        dead += [sensor["ref"]] * (is_own and not any(arguments.issubset(it) for it in running))
    if dead:
        sys.exit(f"these sensors do not run: {', '.join(sorted(dead))}; see the log of the sensor container")


def list_sensors() -> None:
    sensors, partitions = database().sensor_type_d_b, ["hactl", "--json", "partitions"]
    version = 0
    while True:
        try:
            enabled = {sensor["ref"] for sensor in sensors.find({"enabled": True}, ["ref"])}
        except pymongo.errors.ConnectionFailure:
            # The checks of the other tasks report that.
            time.sleep(SECONDS)
            continue
        listed = json.loads(subprocess.check_output([*partitions, "list", "sensors"]))["names"] if version else []
        if not version or enabled != {it["name"] for it in listed}:
            version = max(version + 1, time.time_ns() // 1_000_000)
            flags = ["--from", "-", "--allow-empty", "--version", str(version)]
            answer = subprocess.check_output([*partitions, "set", "sensors", *flags], input="\n".join(enabled), text=True)
            # The clock of the previous leader can be ahead of this one.
            version = json.loads(answer).get("newer_version") or version
        time.sleep(SECONDS)


def restart(*packs: str) -> None:
    """A container for one sensor ignores changes of that sensor."""
    for container in processes("bin/st2sensorcontainer"):
        with contextlib.suppress(OSError):
            command, _, sensor = (container / "cmdline").read_text().partition("\0--sensor-ref\0")
            # One that still waits for the packs will load the new files.
            if sensor.partition(".")[0] in packs and "st2-packs" not in command:
                parent = int(stat(container)[1])
                if "trap again=yes HUP" in Path(f"/proc/{parent}/cmdline").read_text():
                    os.kill(parent, signal.SIGHUP)
                os.kill(int(container.name), signal.SIGTERM)


def prune() -> None:
    """Only what was registered from a file names one, so what users created through the API stays."""
    set_up_st2()
    from st2common.persistence import action, policy, rule, sensor  # type: ignore[import-not-found]
    from st2common.services import triggers

    for kind in rule.Rule, sensor.SensorType, policy.Policy, action.ActionAlias, action.Action:
        for it in kind.get_all():
            if it.metadata_file and not (PACKS / it.pack / it.metadata_file).exists():
                print(f"deleting {it.uid}")
                kind.delete(it)
                if kind is rule.Rule:
                    triggers.cleanup_trigger_db_for_rule(it)


ALL: list[Callable[..., None]] = [servers, timers, sensors, list_sensors, recover, prune, restart]
COMMANDS = {command.__name__.replace("_", "-"): command for command in ALL}

if len(sys.argv) < 2 or sys.argv[1] not in COMMANDS:
    sys.exit(__doc__)
try:
    COMMANDS[sys.argv[1]](*sys.argv[2:])
except Exception as error:  # noqa: BLE001
    sys.exit(f"{type(error).__name__}: {str(error)[:200]}")
