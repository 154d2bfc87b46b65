"""StackStorm on two hosts. Sensors poll. A timer and a client each start a workflow of two steps."""

import json
import re
import shlex
import shutil
import time
from collections import Counter
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

import lab
from lab import NOTES, SCRATCH, SERVERS, Failed, Host, shipped, wait

SENSORS = ["Alpha", "Beta", "Gamma"]
STEP_SECONDS = 3
PACKS = SCRATCH / "packs"
# The services that stay with systemd.
SERVICES = ["api", "rulesengine", "scheduler", "workflowengine", "actionrunner", "notifier"]

# Stands in for `systemctl try-restart`. The lab starts a service again when it ends.
SYSTEMCTL = "#!/bin/sh\nfor unit; do [ ! -e /run/$unit.pid ] || kill $(cat /run/$unit.pid); done\n"

SENSOR = """import os, socket, time
from st2reactor.sensor.base import PollingSensor

class {name}(PollingSensor):
    def poll(self):
        with open("{notes}", "a") as notes:
            notes.write(f"poll {{time.time()}} {{socket.gethostname()}} {{os.getpid()}} {name}\\n")

    def setup(self, *_, **__): pass
    cleanup = add_trigger = update_trigger = remove_trigger = setup
"""


def step(name: str) -> dict:
    """Notes who has started the workflow, and when."""
    subject = "<% ctx(by) %> $(date +%s -d '<% ctx(tick) %>')"
    return {"action": "core.local", "input": {"cmd": f"echo {name} $(date +%s.%N) $(hostname) $$ {subject} >>{NOTES}; sleep {STEP_SECONDS}"}}


def steps(name: str, by: str, since: float = 0) -> list[int]:
    """Returns the start of each workflow that has reached this step."""
    subjects = (note.subject.split() for note in lab.notes(name))
    return [int(start) for starter, start in subjects if starter == by and int(start) > since]


def write_files(pack: str, files: dict[str, object], sensors: list[str]) -> None:
    files["pack.yaml"] = {"ref": pack, "name": pack, "description": pack, "version": "1.0.0", "author": "soak", "email": "soak@example.org"}
    for name in sensors:
        files[f"sensors/{name}.yaml"] = {"class_name": name, "entry_point": f"{name}.py", "poll_interval": 4}
        files[f"sensors/{name}.py"] = SENSOR.format(name=name, notes=NOTES)
    for path, content in files.items():
        (PACKS / pack / path).parent.mkdir(parents=True, exist_ok=True)
        (PACKS / pack / path).write_text(content if isinstance(content, str) else json.dumps(content))


def write_pack() -> None:
    files = {
        "actions/work.yaml": {
            "name": "work",
            "runner_type": "orquesta",
            "entry_point": "workflows/work.yaml",
            "parameters": {"by": {"type": "string"}, "tick": {"type": "string"}},
        },
        "actions/workflows/work.yaml": {
            "version": 1.0,
            "input": ["by", "tick"],
            "tasks": {"first": {**step("first"), "next": [{"do": "second"}]}, "second": step("second")},
        },
        "rules/tick.yaml": {
            "name": "tick",
            "enabled": True,
            "trigger": {"type": "core.st2.CronTimer", "parameters": {"timezone": "UTC", "second": "*/10"}},
            "action": {"ref": "soak.work", "parameters": {"by": "timer", "tick": "{{ trigger.executed_at }}"}},
        },
    }
    write_files("soak", files, SENSORS)


def api(host: Host, path: str, body: object = None) -> dict:
    data = "" if body is None else "--json " + shlex.quote(json.dumps(body))
    url = f"'http://{host.address}:9101/v1/{path}'"
    return json.loads(lab.run(f"curl -sS --fail-with-body --connect-timeout 1 --max-time 10 {data} {url}"))


def start_of(workflow: dict) -> float:
    return datetime.fromisoformat(workflow["start_timestamp"]).timestamp()


def handled(host: Host, workflow: dict) -> list[tuple[float, float]]:
    """Returns when a service of `host` had the workflow in its hands. A runner logs only the start of a step."""
    lines = host.run(f"cd /var/log/st2; grep -a {workflow['id']} *.log | cut -c-80")
    found = re.findall(r"^(\w+)\S*\.log:([-\d]+ [:\d]+,\d+)", lines, re.MULTILINE)
    starts = [(service, datetime.fromisoformat(moment).timestamp()) for service, moment in found]
    return [(start, start + (STEP_SECONDS + 2 if service == "st2actionrunner" else 1)) for service, start in starts]


def pollers(since: float) -> dict[str, set[tuple[str, str]]]:
    """Returns the processes of each sensor."""
    found: dict[str, set[tuple[str, str]]] = {}
    for note in lab.notes("poll", since):
        found.setdefault(note.subject, set()).add((note.host, note.process))
    return found


class Platform(lab.Platform):
    NAME, SINGLETON, TASKS, LIMIT = "st2", "/opt/stackstorm/st2/bin/st2timersengine", 6, 150
    WORKER = "/opt/stackstorm/st2/bin/st2"

    def __init__(self, installation: Path, logs: Path, brokers: tuple[str, ...] = (SERVERS,)) -> None:
        super().__init__()
        self.installation, self.brokers, self.sensors = installation, brokers, set(SENSORS)
        self.requests, self.last_request = 0, 0.0
        # When each request that got an error was sent.
        self.refused: list[float] = []
        self.broker = lab.Broker(logs, "st2", brokers)
        command = f"mkdir -p {SCRATCH}/mongodb; exec mongod --dbpath {SCRATCH}/mongodb --bind_ip {SERVERS} --nounixsocket"
        self.database = lab.Server("mongodb", command, 27017, logs)
        lab.run(f"ssh-keygen -q -t ed25519 -N '' -f {SCRATCH}/key; cp -r {installation}/packs {PACKS}")
        # The stock sensor of this pack needs a library that no package index has.
        lab.run(f"rm -rf {PACKS}/linux/sensors")
        write_pack()
        self.hosts = [Host(number, logs) for number in (1, 2)]
        self.broker.wait()
        self.database.wait()
        for host in self.hosts:
            self.install(host)
        wait("the packs", 300, lambda: self.hosts[0].run(f"st2-packs publish {PACKS}"))
        for host in self.hosts:
            for name in SERVICES:
                command = f"env PYTHONPATH=/usr/local/lib/st2-ha /opt/stackstorm/st2/bin/st2{name} --config-file /etc/st2/st2.conf"
                host.enable(name, f"sh -c 'echo $$ >/run/st2{name}.pid; exec {command}'")

    def install(self, host: Host) -> None:
        host.run(f"""
            id st2 || useradd --system st2
            mkdir -p /etc/st2 /var/lib/st2-packs /opt/stackstorm/packs ~root/.ssh; cp {self.installation}/etc/* /etc/st2
            install -d -o st2 /var/log/st2 /opt/stackstorm/configs /opt/stackstorm/overrides
            [ -e /opt/stackstorm/st2 ] || ln -s {self.installation}/st2 /opt/stackstorm
            ln -sf /opt/stackstorm/st2/bin/st2ctl /opt/stackstorm/st2/bin/st2-register-content {shutil.which("rsync")} /usr/local/bin
            # The lab reaches no package index, so the virtualenvs of the packs are built here.
            for folder in /opt/stackstorm/virtualenvs/{{soak,later}}; do
                /opt/stackstorm/st2/bin/python -m venv --without-pip $folder; touch $folder/built-for
            done
            cd ~root/.ssh; chmod go= ..; cp {SCRATCH}/key id_ed25519; cp {SCRATCH}/key.pub authorized_keys
            echo "host-* $(cat authorized_keys)" >known_hosts; rm -f config
        """)
        for name in "st2-ha", "st2-packs":
            host.write(f"/usr/local/bin/{name}", shipped(f"stackstorm/{name}.py"), "755")
        host.write("/usr/local/lib/st2-ha/sitecustomize.py", shipped("stackstorm/st2-sitecustomize.py"))
        host.write("/usr/local/bin/systemctl", SYSTEMCTL, "755")
        sections = (self.installation / "etc/st2.conf").read_text().replace("127.0.0.1\nport = 9101", "0.0.0.0\nport = 9101").split("\n[")
        own = ("coordination]", "database]", "messaging]", "system_user]")
        settings = "\n[".join(it for it in sections if not it.startswith(own))
        urls = ",".join(f"amqp://st2:PASSWORD@{it}:5672/" for it in self.brokers)
        settings += f"\n[database]\nhost = {SERVERS}\n[messaging]\ncluster_urls = {urls}\n"
        host.write("/etc/st2/st2.conf", f"{settings}[system_user]\nuser = root\n{shipped('stackstorm/st2.conf')}")
        host.write("/etc/hactl/st2.toml", shipped("stackstorm/st2.toml").partition("# Delete this table")[0])
        host.enable("sshd", f"mkdir -p /run/sshd; $(which sshd) -D -e -f /dev/null -h {SCRATCH}/key -o UsePAM=yes")
        host.enable("hactl", "hactl serve --name st2 --config /etc/hactl/st2.toml")

    def add_work(self) -> None:
        """Asks the hosts in turn, as a load balancer would. The first request after a loss comes at once."""
        if time.time() - self.last_request < 10 and not any(it.time > self.last_request for it in self.losses):
            return
        self.requests += 1
        # A workflow that is named after the second of a loss would count as older than that loss.
        now = time.time()
        parameters = {"by": "client", "tick": f"@{now + 1:.0f}"}
        self.refused.append(now)
        api(self.hosts[self.requests % 2], "executions", {"action": "soak.work", "parameters": parameters})
        self.last_request = self.refused.pop()

    def is_busy(self) -> bool:
        return bool(lab.notes("first", time.time() - 2))

    def is_up(self, host: Host) -> bool:
        return host.runs("/opt/stackstorm/st2/bin/st2sensorcontainer") and bool(api(host, "actions/soak.work"))

    def signs_of_life(self, hosts: list[Host], since: float) -> dict[str, Callable[[], object]]:
        return {
            "API": lambda: api(hosts[0], "actions/soak.work"),
            "manual work": lambda: bool(steps("first", "client", since + 0.5)),
            "scheduled work": lambda: bool(steps("first", "timer", since)),
            "sensors": lambda: set(pollers(max(since, time.time() - 8))) == self.sensors,
            "a whole workflow": lambda: bool(steps("second", "client", since + 0.5)),
        }

    def own_faults(self) -> dict[str, Callable[[], str]]:
        return {"pack": self.publish}

    def publish(self) -> str:
        """Adds a pack, and then changes it. Only its own sensor may start."""
        since, later = time.time(), set()
        self.sensors.add("Later")
        for version in "1", "2":
            write_files("later", {"version": version}, ["Later"])
            self.hosts[0].run(f"st2-packs publish {PACKS}")
            wait("the new sensor", 90, lambda known=frozenset(later): bool(pollers(time.time() - 5).get("Later", set()) - known))
            later = pollers(since)["Later"]
        if disturbed := [name for name in SENSORS if len(pollers(since)[name]) > 1]:
            raise Failed(f"a change of another pack has restarted {disturbed}")
        return f"the new sensor had {len(later)} processes in turn, and each other sensor kept its own"

    def was_lost(self, workflow: dict) -> bool:
        """The README names workflows that were in progress on a lost part, and those whose request got an error."""
        start = start_of(workflow)
        was_refused = workflow["status"] == "requested" and any(0 < start - sent < 10 for sent in self.refused)
        return was_refused or any(loss.has_hit(*it) for loss in self.losses for host in loss.hosts for it in handled(host, workflow))

    def judge(self) -> str:
        for name, by in ("first", "timer"), ("second", "timer"), ("first", "client"), ("second", "client"):
            if twice := [start for start, count in Counter(steps(name, by)).items() if count > 1]:
                raise Failed(f"the {name} step ran twice for the workflows of the {by} at {twice}")
        end = time.time()
        time.sleep(30)
        fields = "include_attributes=id,status,start_timestamp"
        workflows = api(self.hosts[0], f"executions?action=soak.work&limit=-1&{fields}")
        workflows = [it for it in workflows if start_of(it) < end]
        if unexcused := [it for it in workflows if it["status"] != "succeeded" and not self.was_lost(it)]:
            raise Failed(f"these workflows were not running on a lost part: {unexcused}")
        ends = dict(Counter(it["status"] for it in workflows))
        return f"each sensor on one host at a time; no step twice; workflows: {ends}"
