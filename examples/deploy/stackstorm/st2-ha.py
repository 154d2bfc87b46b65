#!/opt/stackstorm/st2/bin/python
"""Runs StackStorm's services for hactl, and repairs what a failure leaves behind.

For operators:

    st2-ha preflight           tests this host before its services are handed over
    st2-ha status [SECONDS]    waits until the timers, the sensors and the garbage collector run
    st2-ha restart NAME...     restarts this host's sensors of these packs, or with these names
    st2-ha restart-services    restarts the services of systemd, and each runner once it is idle
    st2-ha remove-heartbeat    deletes the timer that `timers-engine` has added

For st2-ha.service, st2.toml and st2-packs:

    st2-ha watch               tests the servers for all checks, and notes changes of sensors
    st2-ha connect             connects to RabbitMQ and MongoDB
    st2-ha servers [packs]     RabbitMQ and MongoDB answer, and this host has the published packs
    st2-ha timers-engine       runs the timers engine while it fires
    st2-ha sensor [SECONDS] [NAME=SECONDS]...   runs a sensor, whose polls may take that long
    st2-ha garbage-collector   runs the garbage collector
    st2-ha list-sensors        keeps the names of the enabled sensors in the store
    st2-ha recover             restarts the services of systemd after an outage of RabbitMQ
    st2-ha restart-engine      does that for the workflow engine
    st2-ha abandon SECONDS     ends the executions whose runner has given no sign for that long
    st2-ha conclude ID...      does that for these live actions
    st2-ha records ...         registers a version of the packs

Each connection comes from StackStorm's own code, with the configuration of the timers engine.
That code loads slowly, so it is imported only where it is needed, by processes that keep running.
"""

from __future__ import annotations

import contextlib
import functools
import grp
import hashlib
import importlib
import json
import logging
import math
import os
import re
import runpy
import shlex
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

HOST = socket.gethostname()
SETTINGS = "/etc/st2/st2.conf"
# The folder with the variables of StackStorm's units.
DEFAULTS = Path("/etc/sysconfig" if os.path.exists("/etc/redhat-release") else "/etc/default")
PROGRAMS = Path("/opt/stackstorm/st2/bin")
LIBRARY = Path("/usr/local/lib/st2-ha")
TASKS = Path("/etc/hactl/st2.toml")
HACTL = ["hactl", "--config", str(TASKS)]
# It outlasts a restart of hactl, but no reboot, after which nothing needs a repair.
STATE = Path("/run/st2-ha")

# The time that a server has for one answer.
SECONDS = 5
ROUND_SECONDS = 2
# The checks of st2.toml trust a file of `watch` for this long too.
FRESH_SECONDS = 30


class Problem(Exception):
    """Its text is complete, and meant for the operator."""


class Overdue(Exception):
    """Not an `OSError`, which the clients would catch and retry."""


# StackStorm and its servers.


def st2(module: str) -> Any:
    return importlib.import_module(f"st2common.{module}")


def launch_of(service: str) -> tuple[list[str], dict[str, str]]:
    """Returns the command and the variables that the service has under StackStorm's own unit."""
    variables = {"DAEMON_ARGS": f"--config-file {SETTINGS}"}
    text = read(DEFAULTS / service).replace("\\\n", "")
    for name, value in re.findall(r"(?m)^\s*(\w+)\s*=\s*(.*?)\s*$", text):
        variables[name] = " ".join(shlex.split(value)) if value.startswith(("'", '"')) else value
    return [str(PROGRAMS / service), *shlex.split(variables["DAEMON_ARGS"])], {**os.environ, **variables}


@functools.cache
def settings() -> Any:
    command, variables = launch_of("st2timersengine")
    os.environ.update({name: value for name, value in variables.items() if name.startswith("ST2_")})
    # StackStorm would log each failed attempt, which the callers report once.
    logging.getLogger().addHandler(logging.NullHandler())
    config = st2("config")
    config.parse_args(args=command[1:])
    return config.cfg.CONF


@functools.cache
def database() -> Any:
    name = settings().database.db_name
    return st2("models.db").db_setup(**st2("database_setup").db_config(), ensure_indexes=False)[name]


def broker_count() -> int:
    settings()
    return len(st2("transport.utils").get_messaging_urls())


def broker(**options: int) -> Any:
    retries = broker_count()
    connection = st2("transport.utils").get_connection(connection_kwargs={"connect_timeout": SECONDS, **options})
    return connection.ensure_connection(max_retries=retries, interval_start=0, interval_step=0)


def queue_of(host: str) -> str:
    return f"{settings().messaging.prefix}.ha.host.{host}"


def hactl(*words: str, stdin: str = "") -> Any:
    done = subprocess.run([*HACTL, "--json", *words], input=stdin, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Problem(f"`hactl {' '.join(words)}` has failed: {last_line(done.stderr)}")
    return json.loads(done.stdout)


# Attempts, files and processes.


def last_line(text: str) -> str:
    return text.strip().rpartition("\n")[2]


def describe(error: Exception) -> str:
    text = str(error) if isinstance(error, Problem) else f"{type(error).__name__}: {error}"
    return " ".join(re.sub(r"://\S*@", "://", text).split())[:600]


def attempt(purpose: str, work: Callable[[], object], seconds: float = SECONDS) -> str:
    """Returns why the work has failed, or nothing. The clients would wait for a frozen server for ever."""

    def interrupt(*_: object) -> None:
        raise Overdue(f"no answer in {seconds:.0f} s")

    signal.signal(signal.SIGALRM, interrupt)
    try:
        try:
            signal.setitimer(signal.ITIMER_REAL, seconds, 1)
            work()
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
    except Exception as error:  # noqa: BLE001
        return f"cannot {purpose}: {describe(error)}"
    return ""


def try_broker(work: Callable[[], object]) -> str:
    return attempt("reach RabbitMQ as [messaging] of st2.conf says", work, SECONDS * (broker_count() + 2))


def load_database_code() -> None:
    """An attempt must not interrupt an import, which takes long on a busy host."""
    settings()
    st2("database_setup")


def try_database() -> str:
    load_database_code()
    return attempt("reach MongoDB as [database] of st2.conf says", lambda: database().command("ping"), 2 * SECONDS)


def log(text: str) -> None:
    print(f"st2-ha: {text}", file=sys.stderr, flush=True)


class Changes:
    """Logs a problem when it begins and when it ends."""

    def __init__(self) -> None:
        self.last = ""

    def note(self, problem: str) -> str:
        if problem != self.last:
            log(problem or f"resolved: {self.last}")
        self.last = problem
        return problem


def rounds(seconds: float) -> Iterator[None]:
    """Never ends. Starts this program again when the configuration changes, as it does for a new password."""
    files = [DEFAULTS / "st2timersengine", *map(Path, settings().config_file)]
    first = [read(file) for file in files]
    while [read(file) for file in files] == first:
        yield
        time.sleep(seconds)
    log("the configuration has changed; starting again")
    os.execv(sys.executable, [sys.executable, *sys.argv])


def read(file: Path) -> str:
    try:
        return file.read_text()
    except FileNotFoundError:
        return ""


def write(file: Path, text: str) -> None:
    # As st2-ha.service makes it, if that has not run yet.
    with contextlib.suppress(FileExistsError, LookupError):
        STATE.mkdir(mode=0o750)
        os.chown(STATE, -1, grp.getgrnam("st2").gr_gid)
    new = file.with_name(f".new-{os.getpid()}")
    new.write_text(text)
    new.chmod(0o644)
    new.replace(file)


def is_fresh(file: Path) -> bool:
    try:
        return time.time() - file.stat().st_mtime < FRESH_SECONDS
    except OSError:
        return False


@dataclass(frozen=True)
class Process:
    pid: int
    # In clock ticks since the boot. It tells a process from a later one with the same id.
    start: int

    @staticmethod
    def fields_of(pid: int) -> list[str]:
        """Returns the fields after the name, or none for a process that has ended."""
        try:
            fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].decode().split()
        except OSError:
            return []
        return [] if fields[:1] == ["Z"] else fields

    @staticmethod
    def all() -> Iterator[tuple[Process, int]]:
        """Yields each process with the id of its parent."""
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            if fields := Process.fields_of(pid):
                yield Process(pid, int(fields[19])), int(fields[1])

    def state(self) -> str:
        fields = self.fields_of(self.pid)
        return fields[0] if fields and int(fields[19]) == self.start else ""

    def words(self, file: str) -> list[str]:
        try:
            return Path(f"/proc/{self.pid}/{file}").read_text(errors="replace").split("\0")
        except OSError:
            return []

    def signal(self, number: int) -> None:
        if self.state():
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, number)


def children_of(pid: int) -> list[Process]:
    return [process for process, parent in Process.all() if parent == pid]


def runners() -> list[Process]:
    return [it for it, _ in Process.all() if any(word.endswith("/st2actionrunner") for word in it.words("cmdline")[:2])]


@contextlib.contextmanager
def running(command: list[str], variables: dict[str, str]) -> Iterator[subprocess.Popen[bytes]]:
    """Ends the command and its children afterwards, even if they are frozen."""
    child = subprocess.Popen(command, env=variables)
    try:
        yield child
    finally:
        children = children_of(child.pid)
        child.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            child.wait(2 * SECONDS)
        child.kill()
        child.wait()
        for process in children:
            process.signal(signal.SIGKILL)


# The watcher of this host.


class Presence:
    """Consumes from this host's queue, which shows the other hosts that this one is alive.

    The queue is durable, so a dead host leaves it without a consumer. A watcher that is stopped
    deletes it, because the runners can go on. The queue gets StackStorm's events about sensors.
    """

    def __init__(self) -> None:
        self.connection: Any = None
        self.queue: Any = None

    def connect(self) -> None:
        self.connection = broker(heartbeat=3 * SECONDS)
        exchange = st2("transport.reactor").SENSOR_CUD_XCHG
        queue = st2("transport.kombu").Queue(queue_of(HOST), exchange, "update", max_length=1000)
        self.queue = queue(self.connection.default_channel)
        self.connection.Consumer([self.queue], no_ack=True, accept=["pickle"], callbacks=[self.on_update]).consume()

    @staticmethod
    def on_update(sensor: Any, _message: Any) -> None:
        """StackStorm restarts a sensor whenever it is registered or enabled, except in a container of its own."""
        restart(f"{sensor.pack}.{sensor.name}")

    def poll(self) -> None:
        if not self.queue.queue_declare(passive=True).consumer_count:
            raise Problem("the broker has cancelled the consumer")
        self.connection.heartbeat_check()

    def drop(self) -> None:
        if self.connection:
            attempt("drop the connection", self.connection.collect)
        self.connection = None

    def keep(self) -> str:
        """The loss of a connection is no outage if another node of the cluster answers."""
        if self.connection and not attempt("poll", self.poll):
            return ""
        self.drop()
        if problem := try_broker(self.connect):
            self.drop()
        return problem

    def leave(self) -> None:
        if problem := try_broker(lambda: broker().default_channel.queue_delete(queue_of(HOST))):
            log(f"{problem}; delete the queue {queue_of(HOST)} by hand if this host's runners go on without hactl")


class Fingerprints:
    """Keeps a file for each sensor, which changes with its record and with its pack's configuration."""

    # Values from the datastore cost more to look up than those in the configuration itself.
    DATASTORE_SECONDS = 15

    def __init__(self) -> None:
        self.written: dict[str, str] = {}
        self.resolved: dict[str, tuple[float, object]] = {}

    def resolve(self, pack: str, values: object) -> object:
        if not re.search(r"\{[{%]", str(values)):
            return values
        when, resolved = self.resolved.get(pack, (-math.inf, None))
        if time.monotonic() - when > self.DATASTORE_SECONDS:
            # A sensor could not start with a configuration that fails here, so the old one stays.
            with contextlib.suppress(RuntimeError, ValueError):
                resolved = st2("util.config_loader").ContentPackConfigLoader(pack).get_config()
            self.resolved[pack] = time.monotonic(), resolved
        return [values, resolved]

    def update(self) -> None:
        sensors = list(database().sensor_type_d_b.find({"enabled": True}))
        configs = database().config_d_b.find({"pack": {"$in": [it["pack"] for it in sensors]}})
        values = {it["pack"]: self.resolve(it["pack"], it.get("values")) for it in configs}
        for sensor in sensors:
            text = json.dumps([sensor, values.get(sensor["pack"])], sort_keys=True, default=str)
            fingerprint = hashlib.sha256(text.encode()).hexdigest()
            if self.written.get(sensor["ref"]) != fingerprint:
                write(state_of("fingerprint", sensor["ref"]), fingerprint)
                self.written[sensor["ref"]] = fingerprint


def state_of(kind: str, name: str) -> Path:
    return STATE / f"{kind}-{name.replace('/', '%')}"


def follows_rollout() -> bool:
    return bool(re.search(r"(?m)^\s*rollout\s*=\s*.packs.", read(TASKS)))


def packs_problem() -> str:
    if not follows_rollout():
        return ""
    done = subprocess.run(["st2-packs", "check"], capture_output=True, text=True, check=False)
    return (last_line(done.stderr) or "`st2-packs check` has failed") if done.returncode else ""


class PacksWatcher(threading.Thread):
    """Has a thread of its own, because it waits through an outage of the store."""

    problem = "the packs of this host are not tested yet"
    is_tested = threading.Event()

    def run(self) -> None:
        while True:
            try:
                self.problem = packs_problem()
            except OSError as error:
                self.problem = f"cannot run st2-packs, which {TASKS} needs: {error}"
            self.is_tested.set()
            time.sleep(ROUND_SECONDS if self.problem else 30)


def watch() -> None:
    """One process serves all checks of a host, because most of the cost of a check is its start."""
    settings()
    presence, fingerprints, packs = Presence(), Fingerprints(), PacksWatcher(daemon=True)
    packs.start()
    st2("transport.bootstrap_utils").register_kombu_serializers()
    st2("util.config_loader")
    # A restart of the watcher must not stop the sensors while the first test of the packs is under way.
    packs.is_tested.wait(2 * SECONDS)
    changes = Changes()
    answered, has_failed = None, True
    try:
        for _ in rounds(ROUND_SECONDS):
            if not (problem := presence.keep()):
                answered = time.monotonic()
            elif answered:
                # `recover` sees no outage while hactl is stopped.
                note_outage(answered)
                answered = None
            problem = problem or try_database()
            # The checks act on the first bad answer, so one failed round is none.
            if has_failed or not (problem or packs.problem):
                write(STATE / "servers", problem)
                write(STATE / "servers-packs", problem or packs.problem)
            has_failed = bool(problem or packs.problem)
            changes.note(problem or attempt("read the configuration of the sensors", fingerprints.update, 2 * SECONDS))
    except SystemExit:
        presence.leave()


def servers(*also: str) -> None:
    """Takes the answer of `watch`. Without a watcher it connects itself, so that the services go on."""
    if also not in ((), ("packs",)):
        sys.exit(__doc__)
    answer = STATE / "-".join(["servers", *also])
    problem = read(answer) if is_fresh(answer) else servers_problem() or (packs_problem() if also else "")
    if problem:
        raise Problem(problem)


def servers_problem() -> str:
    return try_broker(lambda: broker().close()) or try_database()


# Timers and the garbage collector.

# This timer has no rule. It shows that the engine fires, and that its triggers reach RabbitMQ.
HEARTBEAT = {"pack": "core", "name": "ha_heartbeat"}
HEARTBEAT_SECONDS = 15
# How long an engine may fire nothing: after its start, and later.
FIRST_TICK_SECONDS = 90
SILENCE_SECONDS = 3 * HEARTBEAT_SECONDS + SECONDS


class Ticks:
    """Listens for interval timers. It reads only the bytes of each trigger, which is much cheaper than loading it."""

    def __init__(self) -> None:
        self.connection: Any = None
        self.has_fired = False

    def connect(self) -> None:
        connection = broker()
        exchange = st2("transport.reactor").TRIGGER_INSTANCE_XCHG
        queue = st2("transport.kombu").Queue("", exchange, "#", exclusive=True, durable=False)
        connection.Consumer([queue], no_ack=True, on_message=self.on_message).consume()
        self.connection = connection

    def on_message(self, message: Any) -> None:
        self.has_fired |= b"core.st2.IntervalTimer" in message.body

    def listen(self) -> None:
        if not self.connection:
            self.connect()
        with contextlib.suppress(socket.timeout):
            self.connection.drain_events(timeout=1)

    def has_next(self) -> bool:
        """Waits for about a second."""
        self.has_fired = False
        if try_broker(self.listen):
            self.connection = None
            time.sleep(1)
        return self.has_fired


def add_heartbeat() -> None:
    if not database().trigger_d_b.find_one(HEARTBEAT):
        st2("transport.bootstrap_utils").register_kombu_serializers()
        timer = {"type": "core.st2.IntervalTimer", "parameters": {"unit": "seconds", "delta": HEARTBEAT_SECONDS}}
        st2("services.triggers").create_or_update_trigger_db({**HEARTBEAT, **timer})


def delete_heartbeat_records(seconds: int) -> None:
    """StackStorm stores a trigger instance and a trace for each tick, and by default deletes neither."""
    moment = datetime.fromtimestamp(time.time() - seconds).astimezone()
    older = {"_id": {"$lt": importlib.import_module("bson").ObjectId.from_datetime(moment)}}
    database().trigger_instance_d_b.delete_many({"trigger": "{pack}.{name}".format(**HEARTBEAT), **older})
    database().trace_d_b.delete_many({"trace_tag": f"st2.IntervalTimer-{HEARTBEAT['name']}", **older})


def keep_heartbeat() -> None:
    while True:
        try:
            add_heartbeat()
            delete_heartbeat_records(60)
        except Exception as error:  # noqa: BLE001
            log(f"cannot maintain the timer core.ha_heartbeat: {describe(error)}")
        time.sleep(30)


def remove_heartbeat() -> None:
    database().trigger_d_b.delete_many(HEARTBEAT)
    delete_heartbeat_records(0)


def timers_engine() -> None:
    with running(*launch_of("st2timersengine")) as engine:
        ticks, deadline = Ticks(), time.monotonic() + FIRST_TICK_SECONDS
        broker_count()
        threading.Thread(target=keep_heartbeat, daemon=True).start()
        while engine.poll() is None:
            if ticks.has_next():
                deadline = time.monotonic() + SILENCE_SECONDS
            elif time.monotonic() > deadline:
                raise Problem("the timers engine has stopped firing, so another one takes over; see its log")
    raise Problem(f"the timers engine has exited with {engine.returncode}; see its log")


def garbage_collector() -> None:
    command, variables = launch_of("st2garbagecollector")
    os.execve(command[0], command, variables)


# Sensors.

POLL_SECONDS = 300
# Each sensor of a host pays for these looks.
LOOK_SECONDS = 5
# A process that a signal has stopped, or that waits for a dead disk, is replaced after this time.
FROZEN_SECONDS = 30
# A container stays alive without its sensor if it cannot start it.
SPAWN_SECONDS = 120
# A sensor moves to another host once it has failed this often within an hour.
FAILURES = 3


def restart(*names: str) -> None:
    for name in names:
        write(state_of("restart", name), str(time.time_ns()))


def version_of(name: str) -> list[str]:
    pack = name.partition(".")[0]
    return [read(state_of(*it)) for it in (("fingerprint", name), ("restart", name), ("restart", pack))]


def poll_seconds(name: str, limits: Iterable[str]) -> int:
    seconds = {"": POLL_SECONDS}
    for limit in limits:
        sensor_name, _, number = limit.rpartition("=")
        if not number.isdigit():
            raise Problem(f"{limit!r} is no limit for a poll; write SECONDS or pack.Sensor=SECONDS, with 0 for none")
        seconds[sensor_name] = int(number)
    return seconds.get(name, seconds[""])


def supervise(container: subprocess.Popen[bytes], has_changed: Callable[[], bool]) -> str:
    """Returns how the sensor has failed, or nothing once it has changed. Its watchdog ends a poll that hangs."""
    started = moved = time.monotonic()
    children: list[Process] = []
    while container.poll() is None:
        if has_changed():
            return ""
        if not children or not all(it.state() for it in children):
            children = children_of(container.pid)
        states = {*Process.fields_of(container.pid)[:1], *(it.state() for it in children)}
        if states.isdisjoint("TD"):
            moved = time.monotonic()
        if time.monotonic() - moved > FROZEN_SECONDS:
            return f"has been frozen for {FROZEN_SECONDS} s"
        if children:
            started = time.monotonic()
        elif time.monotonic() - started > SPAWN_SECONDS:
            return "was not started by its container, as when its pack has no virtualenv on this host"
        time.sleep(LOOK_SECONDS)
    return f"has exited with {container.returncode}"


def sensor(*limits: str) -> None:
    """Counts the failures itself. hactl forgets them after a minute, so a sensor that hangs would never move."""
    name = os.environ["HA_PARTITION_NAME"]
    failures: list[float] = []
    while True:
        if follows_rollout():
            subprocess.run(["st2-packs", "exec", "true"], check=True)
        command, variables = launch_of("st2sensorcontainer")
        variables["PYTHONPATH"] = ":".join(filter(None, [str(LIBRARY / "sensor-watchdog"), variables.get("PYTHONPATH")]))
        variables["ST2_HA_POLL_SECONDS"] = str(poll_seconds(name, limits))
        # The sensor reads its configuration after this, so it misses no change.
        version = version_of(name)
        with running([*command, "--single-sensor-mode", "--sensor-ref", name], variables) as container:
            failure = supervise(container, lambda: version_of(name) != version)  # noqa: B023
        if failure:
            failures = [it for it in failures if time.monotonic() - it < 3600] + [time.monotonic()]
        if len(failures) >= FAILURES:
            raise Problem(f"the sensor {name} {failure}, and has failed {FAILURES} times; see the log of the sensor container")
        log(f"the sensor {name} {failure or 'or its configuration has changed'}, and starts again")


def enabled_sensors() -> list[Any]:
    return list(database().sensor_type_d_b.find({"enabled": True}, ["ref", "pack", "artifact_uri"]))


def list_sensors() -> None:
    """A call of hactl costs more than a query. So it compares with the store only twice a minute, for one that was emptied."""
    version, known, compared = 0, set[str](), -math.inf

    def update() -> None:
        nonlocal version, known, compared
        enabled = {it["ref"] for it in enabled_sensors()}
        if enabled == known and time.monotonic() - compared < 30:
            return
        if not version or enabled != {it["name"] for it in hactl("partitions", "list", "sensors")["names"]}:
            version = max(version + 1, time.time_ns() // 1_000_000)
            flags = ["--from", "-", "--allow-empty", "--version", str(version)]
            # The clock of the previous leader can be ahead of this one.
            if newer := hactl("partitions", "set", "sensors", *flags, stdin="\n".join(enabled)).get("newer_version"):
                version = newer
                return
        known, compared = enabled, time.monotonic()

    changes = Changes()
    for _ in rounds(SECONDS):
        changes.note(try_database() or attempt("list the sensors", update, 6 * SECONDS))


# Executions and their runners.


@dataclass(frozen=True)
class Execution:
    """StackStorm has two records of it. A runner updates the live action, publishes that, and then updates the other."""

    id: str
    status: str
    recorded_status: str
    # Its runner, if one has taken it.
    host: str | None
    pid: int | None
    # The wall time of its last recorded step.
    changed: float
    # How long its runner may work on it.
    timeout: float = math.inf
    # The workflow engine runs such a workflow. The runner only starts it.
    is_orquesta: bool = False
    # Any runner can resume an action chain, and the record goes on naming the first.
    was_resumed: bool = False


def timeout_of(record: Any) -> float:
    declared = [record.get("action", {}).get("parameters", {}), record["runner"].get("runner_parameters", {})]
    values = [record.get("parameters", {}).get("timeout"), *(it.get("timeout", {}).get("default") for it in declared)]
    value = next((it for it in values if it is not None), None)
    return value if isinstance(value, (int, float)) and value > 0 else math.inf


def executions() -> list[Execution]:
    """Returns those in progress, and those that have just ended."""
    is_open = {"status": {"$in": ["scheduled", "running", "pausing", "resuming", "canceling"]}}
    is_recent = {"end_timestamp": {"$gte": int((time.time() - SETTLE_SECONDS) * 1e6)}}
    fields = ["status", "log", "liveaction.id", "runner.name", "parameters.timeout"]
    fields += ["action.parameters.timeout", "runner.runner_parameters.timeout"]
    found = database().action_execution_d_b.find({"$or": [is_open, is_recent]}, fields)
    records = {importlib.import_module("bson").ObjectId(it["liveaction"]["id"]): it for it in found}
    result = []
    for live in database().live_action_d_b.find({"_id": {"$in": list(records)}}, ["status", "runner_info"]):
        record, runner = records[live["_id"]], live.get("runner_info", {})
        steps = record.get("log", [])
        execution = Execution(
            id=str(live["_id"]),
            status=live["status"],
            recorded_status=record["status"],
            host=runner.get("hostname"),
            pid=runner.get("pid"),
            changed=max((it["timestamp"].timestamp() for it in steps), default=0),
            timeout=timeout_of(record),
            is_orquesta=record["runner"]["name"] == "orquesta",
            was_resumed=any(it["status"] == "resuming" for it in steps),
        )
        result.append(execution)
    return result


# The repair after an outage of RabbitMQ.

# If one of these publishes during an outage, it can never publish again. So it is with the runners and the workflow engine.
PUBLISHERS = ["st2api", "st2rulesengine", "st2scheduler", "st2notifier"]
# A publisher gives up after 12 s at the earliest, so a shorter outage breaks none.
HARMLESS_SECONDS = 10
# A runner has published a step after this time, which includes 10 s to replace a lost connection.
SETTLE_SECONDS = 20
OUTAGE = "broker-outage"
RUNNERS_TO_RESTART = "runners-to-restart"


def note_outage(last_answer: float) -> None:
    if not (STATE / OUTAGE).exists():
        write(STATE / OUTAGE, str(last_answer))


def restart_services() -> None:
    """`recover` goes on with the runners."""
    write(STATE / RUNNERS_TO_RESTART, json.dumps([[it.pid, it.start] for it in runners()]))
    log(f"restarting {', '.join(PUBLISHERS)}, the workflow engine, and each action runner once it is idle")
    subprocess.run(["systemctl", "--no-block", "try-restart", *PUBLISHERS], check=False)
    # The engine can take a minute to stop, for which the runners must not wait.
    subprocess.Popen([sys.executable, sys.argv[0], "restart-engine"])


def restart_engine() -> None:
    """Stands in for the workflow engine in the service registry meanwhile.

    The last engine to stop pauses all workflows. The next one resumes only those whose running actions have ended by then.
    """
    setup = st2("service_setup") if settings().coordination.service_registry else None
    if setup:
        join = functools.partial(setup.register_service_in_service_registry, "workflow_engine", {"name": "st2-ha"})
        Changes().note(attempt("join the service registry", join, 2 * SECONDS))
    subprocess.run(["systemctl", "try-restart", "st2workflowengine"], check=False)
    if setup:
        attempt("leave the service registry", lambda: (setup.deregister_service("workflow_engine"), setup.teardown()))


class Workload:
    """Tells from the database whether a runner has work that a restart would end."""

    def __init__(self) -> None:
        # Since when the two records of each execution have disagreed.
        self.disagreeing: dict[Execution, float] = {}

    def observe(self, found: list[Execution]) -> None:
        self.disagreeing = {it: self.disagreeing.get(it, time.monotonic()) for it in found if it.status != it.recorded_status}

    def is_busy(self, pid: int, found: list[Execution]) -> bool:
        self.observe(found)
        now = time.monotonic()
        own = [it for it in found if (it.host, it.pid) == (HOST, pid)]
        if any(self.is_running(it) for it in own):
            return True
        # Such a runner cannot publish. It spoils each execution that it takes, and starts none.
        if any(now - self.disagreeing.get(it, now) > SETTLE_SECONDS for it in own):
            return False
        if any(it in self.disagreeing or time.time() - it.changed < SETTLE_SECONDS for it in own):
            return True
        # The runner may have one of these, although no record says so.
        is_arriving = any(it.status == "scheduled" and time.time() - it.changed < ROUND_SECONDS for it in found)
        return is_arriving or any(it.was_resumed and self.is_running(it) for it in found)

    @staticmethod
    def is_running(execution: Execution) -> bool:
        """A runner that has failed to store a result leaves its execution `running`, far beyond the timeout."""
        is_open = execution.status in ("running", "pausing", "canceling") and execution.recorded_status != "scheduled"
        return is_open and not execution.is_orquesta and time.time() - execution.changed < 2 * execution.timeout + 60


def restart_if_idle(runner: Process, workload: Workload) -> bool:
    def is_busy() -> bool:
        return bool(children_of(runner.pid)) or workload.is_busy(runner.pid, executions())

    numbers = [it.partition("=")[2] for it in runner.words("environ") if it.startswith("WORKERID=")]
    if not numbers:
        log(f"the action runner {runner.pid} has no unit st2actionrunner@; restart it by hand")
        return True
    try:
        if is_busy():
            return False
        # While it is stopped, it takes no action between the last look and its end.
        runner.signal(signal.SIGSTOP)
        if is_busy():
            return False
        runner.signal(signal.SIGKILL)
    finally:
        runner.signal(signal.SIGCONT)
    log(f"restarting the idle st2actionrunner@{numbers[0]}")
    subprocess.run(["systemctl", "--no-block", "restart", f"st2actionrunner@{numbers[0]}"], check=False)
    return True


def restart_idle_runners(workload: Workload) -> None:
    """A runner that cannot publish starts no further action, so it becomes idle. One that stays busy is healthy."""
    waiting = [Process(*it) for it in json.loads(read(STATE / RUNNERS_TO_RESTART) or "[]")]
    done = [it for it in waiting if not it.state() or restart_if_idle(it, workload)]
    if done:
        listed = [Process(*it) for it in json.loads(read(STATE / RUNNERS_TO_RESTART))]
        write(STATE / RUNNERS_TO_RESTART, json.dumps([[it.pid, it.start] for it in listed if it not in done]))


def repair_outage() -> None:
    if last_answer := read(STATE / OUTAGE):
        if time.monotonic() - float(last_answer) > HARMLESS_SECONDS:
            restart_services()
        (STATE / OUTAGE).unlink()


def recover() -> None:
    load_database_code()
    workload, changes = Workload(), Changes()
    # An outage that is under way at the start can have any length.
    answered = -math.inf
    for _ in rounds(ROUND_SECONDS):
        # A connection costs more than the word of the watcher, which notes an outage too.
        is_well = is_fresh(STATE / "servers") and not read(STATE / "servers") and not read(STATE / OUTAGE)
        if problem := "" if is_well else try_broker(lambda: broker().close()):
            note_outage(answered)
            # This finds the runners that break, so that they restart before they get new work.
            attempt("read the executions", lambda: workload.observe(executions()))
        else:
            answered = time.monotonic()
            if not is_well:
                repair_outage()
            if read(STATE / RUNNERS_TO_RESTART) not in ("", "[]"):
                problem = try_database() or attempt("restart the runners", lambda: restart_idle_runners(workload), 6 * SECONDS)
        changes.note(problem)


# Executions without a runner.

# After an outage, the hosts need some time to show themselves again.
LEAST_ABANDON_SECONDS = 30


@dataclass(frozen=True)
class Signs:
    """What the store and RabbitMQ know of the runners, at a moment when both answer."""

    # The members of the group `hosts`, and whether each is ready.
    hosts: dict[str, bool]
    # The runners in StackStorm's service registry, as HOST_PID.
    registered: set[str]
    # The consumers of each host's queue. `None` says that no watcher speaks for that host.
    consumers: dict[str, int | None]

    def lacks(self, execution: Execution) -> bool:
        """A live host judges its own runners, by their processes. The first ready one judges those of dead hosts."""
        if not self.hosts.get(HOST) or f"{execution.host}_{execution.pid}" in self.registered:
            return False
        if execution.host == HOST:
            # With a second watcher, another host has the same name.
            return self.consumers[HOST] == 1
        is_first = min(host for host, is_ready in self.hosts.items() if is_ready) == HOST
        return is_first and execution.host not in self.hosts and self.consumers[str(execution.host)] == 0


def consumers_of(connection: Any, host: str) -> int | None:
    try:
        return int(connection.channel().queue_declare(queue_of(host), passive=True).consumer_count)
    except connection.channel_errors as error:
        if getattr(error, "code", None) != 404:
            raise
        return None


def registered_runners() -> set[str]:
    if not settings().coordination.service_registry:
        return set()
    coordination = st2("services.coordination")
    coordinator = coordination.get_coordinator(start_heart=False)
    try:
        return {member.decode() for member in coordinator.get_members(b"actionrunner").get()}
    except coordination.GroupNotCreated:
        return set()


def read_signs(hosts: set[str]) -> Signs:
    status = hactl("status", "groups", "hosts")
    if status["recovering"]:
        raise Problem("the store was restarted or emptied, and does not list all hosts yet")
    members = {it["node"].split("/")[0]: it["ready"] for it in status["groups"][0]["members"]}
    with broker() as connection:
        return Signs(members, registered_runners(), {host: consumers_of(connection, host) for host in hosts})


@functools.lru_cache(maxsize=1024)
def birth_of(process: Process) -> float:
    """Returns the wall time of its start. The first answer stays, so that a step of the clock changes nothing."""
    return time.time() - time.clock_gettime(time.CLOCK_BOOTTIME) + process.start / os.sysconf("SC_CLK_TCK")


def has_local_runner(execution: Execution, local: list[Process]) -> bool:
    """After a reboot, another runner can have the same process id."""
    has_started = execution.recorded_status != "scheduled"
    return any(it.pid == execution.pid and not (has_started and birth_of(it) > execution.changed + SECONDS) for it in local)


def orphans() -> set[str]:
    """Looks only at executions that have run for a while. Most end sooner."""
    taken = [it for it in executions() if it.host and not it.is_orquesta and not it.was_resumed]
    taken = [it for it in taken if it.recorded_status in ("scheduled", "running", "pausing", "canceling")]
    taken = [it for it in taken if abs(time.time() - it.changed) > SECONDS]
    local = runners() if any(it.host == HOST for it in taken) else []
    suspects = [it for it in taken if it.host != HOST or not has_local_runner(it, local)]
    if not suspects:
        return set()
    signs = read_signs({str(it.host) for it in suspects})
    return {it.id for it in suspects if signs.lacks(it)}


class Silence:
    """Measures for how long each execution has been an orphan, in looks that all succeeded."""

    # A longer gap between two looks, as on a frozen host, can hide an outage.
    GAP_SECONDS = 45

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.since: dict[str, float] = {}
        self.looked = -math.inf

    def look(self) -> list[str]:
        """Returns the orphans whose time is up. After an error, all times begin again."""
        earlier, self.since = self.since, {}
        found = orphans()
        now = time.monotonic()
        if now - self.looked > self.GAP_SECONDS:
            earlier = {}
        self.since = {it: earlier.get(it, now) for it in found}
        self.looked = now
        return sorted(it for it, since in self.since.items() if now - since >= self.seconds)


def abandon(seconds: str) -> None:
    if not seconds.isdigit() or int(seconds) < LEAST_ABANDON_SECONDS:
        raise Problem(f"cannot abandon executions after {seconds!r}; give a number of seconds from {LEAST_ABANDON_SECONDS}")
    silence, changes = Silence(int(seconds)), Changes()
    due: list[str] = []
    for _ in rounds(2 * SECONDS):
        due.clear()
        problem = try_database() or attempt("look for lost executions", lambda: due.extend(silence.look()), 6 * SECONDS)
        if changes.note(problem):
            silence.since.clear()
        elif due:
            # An outage could leave this process unable to publish, so a new one does that.
            with contextlib.suppress(subprocess.TimeoutExpired):
                subprocess.run([sys.executable, sys.argv[0], "conclude", *due], timeout=60 + len(due), check=False)


def conclude(*ids: str) -> None:
    database()
    st2("transport.bootstrap_utils").register_kombu_serializers()
    service = st2("services.executions")
    try:
        for live in map(st2("util.action_db").get_liveaction_by_id, ids):
            if live.status in st2("constants.action").LIVEACTION_COMPLETED_STATES:
                # Its runner has stored the result, and was lost before it could publish that.
                execution = service.update_execution(live)
            else:
                execution = service.abandon_execution_if_incomplete(live.id)
            log(f"the execution {execution.id} of {live.action} has lost its runner {live.runner_info}, and is {execution.status}")
    finally:
        coordination = st2("services.coordination")
        coordination.coordinator_teardown(coordination.get_coordinator_if_set())


def records(*words: str) -> None:
    database()
    st2("transport.bootstrap_utils").register_kombu_serializers()
    runpy.run_path(str(LIBRARY / "st2-records.py"))["main"](database(), *words)


# The checks of the README.

REPLACED_UNITS = ["st2timersengine", "st2sensorcontainer", "st2garbagecollector"]


def setting_problems() -> Iterator[str]:
    """A site with several hosts has often pinned the timers or the sensors to some of them."""
    settings().register_opt(st2("config").cfg.StrOpt("partition_provider"), "sensorcontainer")
    if not (settings().timersengine.enable or settings().timer.enable):
        yield "this host's timers engine would exit at once; remove `enable` from [timersengine] of st2.conf"
    if (settings().sensorcontainer.partition_provider or "name:default").replace(" ", "") != "name:default":
        yield "hactl runs each sensor on any host; remove `partition_provider` from [sensorcontainer] of st2.conf"


def sensor_problems() -> Iterator[str]:
    for it in enabled_sensors():
        needed = [it["artifact_uri"].removeprefix("file://"), st2("util.sandboxing").get_sandbox_python_binary_path(it["pack"])]
        for file in needed:
            if not os.path.exists(file):
                yield f"the sensor {it['ref']} needs {file}; install its pack on this host, or disable it"


def preflight_problems() -> Iterator[str]:
    if not (version := importlib.import_module("st2common").__version__).startswith("3.9"):
        yield f"this is StackStorm {version}, and only 3.9 is known to work"
    if not (LIBRARY / "sensor-watchdog/sitecustomize.py").exists():
        yield f"{LIBRARY}/sensor-watchdog/sitecustomize.py is missing; install st2-sensor-watchdog.py there"
    # The services run as `st2`, which may be unable to read a key or a file that root can.
    as_st2 = ["runuser", "-u", "st2", "--"]
    for command in [*HACTL, "serve", "--check"], [*as_st2, *HACTL, "doctor"], [*as_st2, sys.argv[0], "connect"]:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        if done.returncode:
            yield f"`{shlex.join(command)}` has failed:\n{done.stdout.strip()}"
    yield from setting_problems()
    if not try_database():
        yield from sensor_problems()


def connect() -> None:
    for service in REPLACED_UNITS:
        launch_of(service)
    if problem := servers_problem():
        raise Problem(problem)


def preflight() -> None:
    if problems := list(preflight_problems()):
        sys.exit("\n".join(f"st2-ha: {it}" for it in problems))
    print("this host is ready for the handover")


def check_tasks() -> None:
    for unit in REPLACED_UNITS:
        if not subprocess.call(["systemctl", "--quiet", "is-active", unit]):
            raise Problem(f"{unit} also runs under systemd; mask it")
    state = hactl("status")
    members = [it for group in state.get("groups", []) if group["name"] == "hosts" for it in group["members"]]
    if not any(it["node"].split("/")[0] == HOST for it in members):
        raise Problem(f"hactl does not run under the name {HOST}; see `systemctl status hactl@st2`")
    with broker() as connection:
        if (watchers := consumers_of(connection, HOST) or 0) != 1:
            raise Problem(f"{watchers} watchers run as {HOST}; start st2-ha.service, and give each host its own name")
    led = {it["name"] for it in state.get("elections", []) if it["leader"]}
    placed = {it["name"] for it in hactl("partitions", "list", "sensors")["names"] if it["node"]}
    if missing := ({"timers", "sensor-list", "garbage-collector"} - led) | ({it["ref"] for it in enabled_sensors()} - placed):
        raise Problem(f"no host runs {', '.join(sorted(missing))}; see `{' '.join(HACTL)} status`")
    done = subprocess.run([*HACTL, "status", "--check"], capture_output=True, text=True, check=False)
    if done.returncode:
        raise Problem(done.stdout + done.stderr)


def status(seconds: str = "120") -> None:
    """`hactl status --check` alone passes while nothing runs, because the store does not know what should."""
    deadline = time.monotonic() + int(seconds)
    while problem := try_database() or attempt("confirm the setup", check_tasks, 6 * SECONDS):
        if time.monotonic() > deadline:
            raise Problem(problem)
        time.sleep(SECONDS)
    ticks, deadline = Ticks(), time.monotonic() + FIRST_TICK_SECONDS
    while not ticks.has_next():
        if time.monotonic() > deadline:
            raise Problem(f"no timer has fired in {FIRST_TICK_SECONDS} s; see `journalctl -u hactl@st2`")
    print("the timers fire, and the garbage collector and each sensor have a host")


ALL: list[Callable[..., None]] = [
    *(preflight, connect, status, restart, restart_services, remove_heartbeat),
    *(watch, servers, timers_engine, sensor, garbage_collector, list_sensors, recover, restart_engine, abandon, conclude, records),
]
COMMANDS = {command.__name__.replace("_", "-"): command for command in ALL}


def stop(*_: object) -> None:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    sys.exit(0)


def main(name: str = "", *words: str) -> None:
    if name not in COMMANDS:
        sys.exit(__doc__)
    if name in ("watch", "timers-engine", "sensor", "recover"):
        signal.signal(signal.SIGTERM, stop)
    try:
        COMMANDS[name](*words)
    except Problem as error:
        sys.exit(f"st2-ha: {error}")
    except Exception as error:  # noqa: BLE001
        sys.exit(f"st2-ha: `{name}` has failed: {describe(error)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
