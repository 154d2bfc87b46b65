"""StackStorm on two hosts. Sensors poll, and a timer starts a workflow of two steps every ten seconds."""

import json
import time
from collections import Counter
from pathlib import Path

import lab
from lab import NOTES, SCRATCH, SERVERS, Failed, Host, shipped, wait

SENSORS = ["Alpha", "Beta", "Gamma", "Delta"]
PACKS = SCRATCH / "packs"
# The services that stay with systemd.
SERVICES = ["rulesengine", "scheduler", "workflowengine", "actionrunner", "notifier"]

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
    tick = "$(($(date +%s -d '<% ctx(tick) %>') / 10 * 10))"
    return {"action": "core.local", "input": {"cmd": f"echo {name} $(date +%s.%N) $(hostname) $$ {tick} >>{NOTES}; sleep 3"}}


def write_pack() -> None:
    files = {
        "pack.yaml": {"ref": "soak", "name": "soak", "description": "soak", "version": "1.0.0", "author": "soak", "email": "soak@example.org"},
        "actions/work.yaml": {
            "name": "work",
            "runner_type": "orquesta",
            "entry_point": "workflows/work.yaml",
            "parameters": {"tick": {"type": "string"}},
        },
        "actions/workflows/work.yaml": {
            "version": 1.0,
            "input": ["tick"],
            "tasks": {"first": {**step("first"), "next": [{"do": "second"}]}, "second": step("second")},
        },
        "rules/tick.yaml": {
            "name": "tick",
            "enabled": True,
            "trigger": {"type": "core.st2.CronTimer", "parameters": {"timezone": "UTC", "second": "*/10"}},
            "action": {"ref": "soak.work", "parameters": {"tick": "{{ trigger.executed_at }}"}},
        },
    }
    for name in SENSORS:
        files[f"sensors/{name}.yaml"] = {"class_name": name, "entry_point": f"{name}.py", "poll_interval": 4}
        files[f"sensors/{name}.py"] = SENSOR.format(name=name, notes=NOTES)
    for path, content in files.items():
        (PACKS / "soak" / path).parent.mkdir(parents=True, exist_ok=True)
        (PACKS / "soak" / path).write_text(content if isinstance(content, str) else json.dumps(content))


class Platform:
    NAME, SINGLETON, TASKS, LIMIT = "st2", "/opt/stackstorm/st2/bin/st2timersengine", 6, 150

    def __init__(self, installation: Path, logs: Path) -> None:
        self.installation = installation
        self.broker = lab.rabbitmq(logs, "st2")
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
                command = f"/opt/stackstorm/st2/bin/st2{name} --config-file /etc/st2/st2.conf"
                host.enable(name, f"sh -c 'echo $$ >/run/st2{name}.pid; exec {command}'")

    def install(self, host: Host) -> None:
        host.run(f"""
            id st2 || useradd --system st2
            mkdir -p /etc/st2 /var/lib/st2-packs /opt/stackstorm/packs ~root/.ssh; cp {self.installation}/etc/* /etc/st2
            install -d -o st2 /var/log/st2 /opt/stackstorm/configs /opt/stackstorm/overrides
            [ -e /opt/stackstorm/st2 ] || ln -s {self.installation}/st2 /opt/stackstorm
            ln -sf /opt/stackstorm/st2/bin/st2ctl /opt/stackstorm/st2/bin/st2-register-content /usr/local/bin
            # The lab reaches no package index, so the pack's virtualenv is built here.
            /opt/stackstorm/st2/bin/python -m venv --without-pip /opt/stackstorm/virtualenvs/soak
            touch /opt/stackstorm/virtualenvs/soak/built-for
            cd ~root/.ssh; chmod go= ..; cp {SCRATCH}/key id_ed25519; cp {SCRATCH}/key.pub authorized_keys
            echo "host-* $(cat authorized_keys)" >known_hosts; rm -f config
        """)
        for name in "st2-ha", "st2-packs":
            host.write(f"/usr/local/bin/{name}", shipped(f"stackstorm/{name}.py"), "755")
        host.write("/usr/local/bin/systemctl", SYSTEMCTL, "755")
        sections = (self.installation / "etc/st2.conf").read_text().split("\n[")
        own = ("coordination]", "database]", "messaging]", "system_user]")
        settings = "\n[".join(it for it in sections if not it.startswith(own))
        settings += f"\n[database]\nhost = {SERVERS}\n[messaging]\nurl = amqp://st2:PASSWORD@{SERVERS}:5672/\n"
        host.write("/etc/st2/st2.conf", f"{settings}[system_user]\nuser = root\n{shipped('stackstorm/st2.conf')}")
        host.write("/etc/hactl/st2.toml", shipped("stackstorm/st2.toml").partition("# Delete this table")[0])
        host.enable("sshd", f"mkdir -p /run/sshd; $(which sshd) -D -e -f /dev/null -h {SCRATCH}/key -o UsePAM=yes")
        host.enable("hactl", "hactl serve --name st2 --config /etc/hactl/st2.toml")

    def add_work(self) -> None:
        """The timer does that."""

    def is_busy(self) -> bool:
        return bool(lab.notes("first", time.time() - 2))

    def is_up(self, host: Host) -> bool:
        return host.runs("/opt/stackstorm/st2/bin/st2sensorcontainer")

    def has_worked(self, hosts: list[Host], since: float) -> bool:
        """All sensors poll, and the workflow of a new tick has reached its last step."""
        polling = {note.subject for note in lab.notes("poll", max(since, time.time() - 8))}
        return polling == set(SENSORS) and any(int(note.subject) > since for note in lab.notes("second"))

    def judge(self) -> str:
        first, second = (Counter(note.subject for note in lab.notes(it)) for it in ("first", "second"))
        if twice := [tick for steps in (first, second) for tick, count in steps.items() if count > 1]:
            raise Failed(f"a step ran twice for the ticks at {twice}")
        return f"each sensor on one host at a time; {len(first)} workflows began and {len(second)} ended, no step twice"
