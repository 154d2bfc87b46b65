"""StackStorm on two hosts, with TLS. Sensors poll. A timer and a client each start a workflow of two steps.

The hosts run StackStorm's own units, and then the commands of the example's README as they are printed.
"""

import contextlib
import json
import os
import re
import shlex
import shutil
import signal
import textwrap
import time
from collections import Counter
from collections.abc import Callable, Iterator
from datetime import datetime
from pathlib import Path

import lab
from lab import CA, EXAMPLES, NOTES, SCRATCH, SERVERS, Failed, Host, SystemdHost, wait

SENSORS = ["Alpha", "Beta", "Gamma"]
STEP_SECONDS = 3
# The folder that the README publishes, on the first host.
PACKS = "~/packs"
# The process whose id is in this file waits for ever in its next poll.
HANG = SCRATCH / "hang"
# These replace the shipped limits, so that the soak ends sooner.
POLL_SECONDS, ABANDON_SECONDS = 20, 40
# The share of a core that the checks may take on an idle host.
IDLE_PERCENT = 3

REPLACED = "st2timersengine st2sensorcontainer st2garbagecollector"
# The services that stay with systemd.
SERVICES = "st2api st2rulesengine st2scheduler st2workflowengine st2actionrunner st2notifier"

# StackStorm removes the quotes of the password, and one of the two dollar signs.
SETTINGS = f"""
[database]
host = {SERVERS}
username = st2
password = "pass$$word"
tls = True
tls_ca_file = {CA}
[messaging]
cluster_urls = URLS
ssl = True
ssl_cert_reqs = required
ssl_ca_certs = {CA}
[coordination]
url = redis://:PASSWORD@{SERVERS}:6379
service_registry = True
[system_user]
user = root
"""
ADD_USER = f"""
import pymongo
tls = dict(tls=True, tlsCAFile="{CA}", serverSelectionTimeoutMS=2000)
pymongo.MongoClient("127.0.0.1", **tls).admin.command("createUser", "admin", pwd="PASSWORD", roles=["root"])
client = pymongo.MongoClient("127.0.0.1", username="admin", password="PASSWORD", **tls)
client.admin.command("createUser", "st2", pwd="pass$word", roles=[dict(role="readWrite", db="st2")])
"""

SENSOR = """import os, socket, time
from st2reactor.sensor.base import PollingSensor

class {name}(PollingSensor):
    def poll(self):
        start = f"{{time.time()}} {{socket.gethostname()}} {{os.getpid()}} {name}"
        with open("{notes}", "a") as notes:
            notes.write(f"poll {{start}}\\ntoken {{start}} {{self.config.get('token')}}\\n")
        with open("{hang}") as hang:
            if hang.read() == f"{{socket.gethostname()}} {{os.getpid()}}":
                ends = socket.socketpair()
                ends[0].recv(1)

    def setup(self, *_, **__): pass
    cleanup = add_trigger = update_trigger = remove_trigger = setup
"""


def printed(heading: str) -> list[str]:
    """Returns the blocks of commands in a section of the README."""
    section = (EXAMPLES / "stackstorm/README.md").read_text().split(f"\n## {heading}")[1].split("\n## ")[0]
    return [textwrap.dedent(block) for block in re.findall(r"```sh\n(.*?\n) *```", section, re.DOTALL)]


def type_in(host: Host, block: str) -> str:
    """An operator's shell goes on after an error, so only the last command decides."""
    return host.run(f"cd {EXAMPLES}/stackstorm; set +e\n{block}", 600)


def step(name: str) -> dict:
    """Notes who has started the workflow, and when."""
    subject = "<% ctx(by) %> $(date +%s -d '<% ctx(tick) %>')"
    return {"action": "core.local", "input": {"cmd": f"echo {name} $(date +%s.%N) $(hostname) $$ {subject} >>{NOTES}; sleep {STEP_SECONDS}"}}


def steps(name: str, by: str, since: float = 0) -> list[int]:
    """Returns the start of each workflow that has reached this step."""
    subjects = (note.subject.split() for note in lab.notes(name))
    return [int(start) for starter, start in subjects if starter == by and int(start) > since]


def write_files(host: Host, folder: str, files: dict[str, object], sensors: list[str]) -> None:
    pack = Path(folder).name
    files["pack.yaml"] = {"ref": pack, "name": pack, "description": pack, "version": "1.0.0", "author": "soak", "email": "soak@example.org"}
    for name in sensors:
        files[f"sensors/{name}.yaml"] = {"class_name": name, "entry_point": f"{name}.py", "poll_interval": 4}
        files[f"sensors/{name}.py"] = SENSOR.format(name=name, notes=NOTES, hang=HANG)
    for path, content in files.items():
        host.write(f"{folder}/{path}", content if isinstance(content, str) else json.dumps(content), "664")


def rule(name: str, description: str) -> dict:
    """Returns a rule that never fires."""
    trigger = {"type": "core.st2.IntervalTimer", "parameters": {"unit": "days", "delta": 9}}
    return {"name": name, "pack": "soak", "description": description, "enabled": True, "trigger": trigger, "action": {"ref": "core.noop"}}


def write_pack(host: Host) -> None:
    files = {
        "config.schema.yaml": {"token": {"type": "string"}},
        "actions/single.yaml": {"name": "single", "runner_type": "local-shell-cmd", "enabled": True},
        "actions/slow.yaml": {
            "name": "slow",
            "runner_type": "orquesta",
            "entry_point": "workflows/slow.yaml",
            "parameters": {"cmd": {"type": "string"}, "timeout": {"type": "integer"}},
        },
        "actions/workflows/slow.yaml": {
            "version": 1.0,
            "input": ["cmd", "timeout"],
            "tasks": {
                "first": {"action": "core.local cmd=<% ctx(cmd) %> timeout=<% ctx(timeout) %>", "next": [{"do": "second"}]},
                "second": {"action": "core.noop"},
            },
        },
        "policies/single.yaml": {
            "name": "single",
            "enabled": True,
            "resource_ref": "soak.single",
            "policy_type": "action.concurrency",
            "parameters": {"threshold": 1},
        },
        **{f"rules/{name}.yaml": rule(name, "first") for name in ("disabled", "edited", "removed")},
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
    write_files(host, "/opt/stackstorm/packs/soak", files, SENSORS)


def api(host: Host, path: str, body: object = None, method: str = "POST") -> dict:
    data = "" if body is None else f"-X {method} --json {shlex.quote(json.dumps(body))}"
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


def tokens(since: float) -> dict[str, str]:
    """Returns the token of each sensor's latest poll."""
    return dict(note.subject.split() for note in lab.notes("token", since))


def expect(condition: object, failure: str) -> None:
    if not condition:
        raise Failed(failure)


def redis(command: str) -> None:
    lab.run(f"exec 3<>/dev/tcp/{SERVERS}/6379; printf 'AUTH PASSWORD\\r\\n{command}\\r\\n' >&3; head -n2 <&3 | tail -n1 | grep OK")


def spent_on_checks(host: SystemdHost) -> float:
    """Returns the processor seconds of both units, without the main threads of StackStorm's own programs."""
    seconds = 0.0
    for unit in "system-hactl.slice/hactl@st2.service", "st2-ha.service":
        group = host.group / "system.slice" / unit
        seconds += int((group / "cpu.stat").read_text().split()[1]) / 1e6
        for pid in (pid for file in group.rglob("cgroup.procs") for pid in file.read_text().split()):
            with contextlib.suppress(OSError, IndexError):
                if re.search(r"/st2/bin/st2\w+$|sensor_wrapper.py$", Path(f"/proc/{pid}/cmdline").read_text().split("\0")[1]):
                    seconds -= int(Path(f"/proc/{pid}/task/{pid}/schedstat").read_text().split()[0]) / 1e9
    return seconds


class Platform(lab.Platform):
    NAME, SINGLETON, TASKS, LIMIT = "st2", "/opt/stackstorm/st2/bin/st2timersengine", 6, 150
    WORKER = "/opt/stackstorm/st2/bin/st2"

    def __init__(self, installation: Path, logs: Path, brokers: tuple[str, ...] = (SERVERS,)) -> None:
        super().__init__()
        self.installation, self.brokers, self.sensors = installation, brokers, set(SENSORS)
        self.requests, self.last_request, self.is_quiet = 0, 0.0, False
        # When each request that got an error was sent.
        self.refused: list[float] = []
        self.later_stages = [self.add_heartbeats, self.add_tooz, self.add_packs]
        self.start_servers(logs)
        self.hosts = [SystemdHost(number, logs) for number in (1, 2)]
        for host in self.hosts:
            self.install_stackstorm(host)
        first = self.hosts[0]
        first.run("st2-register-content --config-file /etc/st2/st2.conf --register-all")
        for host in self.hosts:
            host.run(f"systemctl daemon-reload; systemctl enable --now {SERVICES}")
        first.run(f"systemctl enable --now {REPLACED}")
        self.wait_for_timers_and_sensors()
        self.hand_over()

    def start_servers(self, logs: Path) -> None:
        broker_tls = lab.make_certificates()
        lab.run(f"""
            cd {SCRATCH}; ssh-keygen -q -t ed25519 -N '' -f key; install -m 644 /dev/null {HANG}; mkdir redis mongodb
            cat {lab.KEY} {lab.CERTIFICATE} >mongodb.pem
        """)
        tls = f"--tlsMode requireTLS --tlsCertificateKeyFile {SCRATCH}/mongodb.pem --tlsCAFile {CA} --tlsAllowConnectionsWithoutCertificates"
        command = f"exec mongod --dbpath {SCRATCH}/mongodb --bind_ip {SERVERS},127.0.0.1 --nounixsocket --auth {tls}"
        self.database = lab.Server("mongodb", command, 27017, logs)
        self.store = lab.Server("redis", f"exec redis-server --dir {SCRATCH}/redis --bind {SERVERS} --requirepass PASSWORD", 6379, logs)
        self.broker = lab.Broker(logs, "st2", self.brokers, broker_tls)
        for server in self.broker, self.database, self.store:
            server.wait()
        lab.run(f"{self.installation}/st2/bin/python -c {shlex.quote(ADD_USER)}")

    def install_stackstorm(self, host: Host) -> None:
        """Does what the packages of StackStorm and hactl do, and adds ssh."""
        host.run(f"""
            id st2 || useradd --system st2; groupadd -f st2packs; usermod -aG st2packs st2
            mkdir -p /etc/st2 /opt/stackstorm ~root/.ssh; cp {self.installation}/etc/* /etc/st2
            install -d -o st2 /var/log/st2 /opt/stackstorm/configs /opt/stackstorm/overrides
            cd /opt/stackstorm; ln -s {self.installation}/st2 .; cp -r {self.installation}/packs .
            echo 'token: first' >configs/soak.yaml; chown st2 configs/soak.yaml
            # The stock sensor of this pack needs a library that no package index has.
            rm -rf packs/linux/sensors
            ln -sf $PWD/st2/bin/{{st2ctl,st2-register-content}} {shutil.which("rsync")} {shutil.which("hactl")} /usr/local/bin
            # The lab reaches no package index, so the virtualenvs of the packs are built here.
            for pack in soak later; do st2/bin/python -m venv --without-pip virtualenvs/$pack; done
            cd /lib/systemd/system; cp {EXAMPLES}/../../hactl/systemd/hactl@.service .
            for unit in {REPLACED} {SERVICES} st2actionrunner@; do cp {self.installation}/units/$unit.service .; done
            printf '[Socket]\\nListenStream=0.0.0.0:9101\\n' >st2api.socket; echo WORKERS=2 >/etc/default/st2actionrunner
            cd ~root/.ssh; chmod go= ..; cp {SCRATCH}/key id_ed25519; cp {SCRATCH}/key.pub authorized_keys
            echo "host-* $(cat authorized_keys)" >known_hosts; rm -f config
        """)
        write_pack(host)
        host.run("chgrp -R st2packs /opt/stackstorm/packs; chmod -R g+w /opt/stackstorm/packs")
        sections = (self.installation / "etc/st2.conf").read_text().split("\n[")
        own = ("coordination]", "database]", "messaging]", "system_user]")
        urls = ",".join(f"amqp://st2:PASSWORD@{it}:5671/" for it in self.brokers)
        host.write("/etc/st2/st2.conf", "\n[".join(it for it in sections if not it.startswith(own)) + SETTINGS.replace("URLS", urls))
        sshd = f"{shutil.which('sshd')} -D -e -f /dev/null -h {SCRATCH}/key -o UsePAM=yes"
        host.write("/lib/systemd/system/sshd.service", f"[Service]\nRuntimeDirectory=sshd\nExecStart={sshd}\n[Install]\nWantedBy=multi-user.target\n")

    def wait_for_timers_and_sensors(self) -> None:
        since = time.time()
        signs = self.signs_of_life(self.hosts, since)
        for kind in "scheduled work", "sensors":
            wait(kind, 180, signs[kind])

    def hand_over(self) -> None:
        """Follows stage 1. On the first host, the handover fails first, and then it is taken back once."""
        install, preflight, handover, confirm, back = printed("Stage 1")
        first = self.hosts[0]
        for host in self.hosts:
            type_in(host, install)
            limits = f"s/sensor 300\"/sensor 300 soak.Alpha={POLL_SECONDS}\"/; s/abandon 300/abandon {ABANDON_SECONDS}/"
            host.run(f"sed -i '{limits}' /etc/hactl/st2.toml")
            type_in(host, preflight)
        os.chmod(CA, 0o600)
        expect("cannot reach RabbitMQ" in type_in(first, f"{handover} true"), "the handover accepts a file that only root can read")
        os.chmod(CA, 0o644)
        first.run(f"for unit in {REPLACED}; do systemctl is-active $unit; done; ! st2-ha status 0")
        for block in handover, confirm, back:
            type_in(first, block)
        self.wait_for_timers_and_sensors()
        for block in handover, confirm:
            for host in self.hosts:
                type_in(host, block)

    def add_heartbeats(self) -> None:
        add, back = printed("Optional: heartbeats")
        for host in self.hosts:
            for block in add, back:
                type_in(host, block)
            host.run("! grep PYTHONPATH /etc/default/st2*")
            type_in(host, add)
        for host in self.hosts:
            wait("the restart of the runners", 90, lambda it=host: it.run("grep -Fx '[]' /run/st2-ha/runners-to-restart"))

    def add_tooz(self) -> None:
        for block in printed("Optional: the driver for tooz"):
            for host in self.hosts:
                type_in(host, block)
        self.hosts[0].run("grep -A1 '^url = ha+redis' /etc/st2/st2.conf | grep service_registry")

    def add_packs(self) -> None:
        follow, publish = printed("Optional: the rollout of packs")
        redis("CONFIG SET appendonly yes")
        for host in self.hosts:
            host.run("systemctl enable --now sshd")
        for host in self.hosts:
            type_in(host, follow)
        expect("done" in (status := type_in(self.hosts[0], publish)), status)

    def prepare(self, fault: str) -> bool:
        """The first faults meet stage 1 alone."""
        left = {"idle": 3, "hung": 3, "credential": 3, "long-action": 3, "abandon": 2}.get(fault, 0)
        if len(self.later_stages) <= left:
            return False
        with self.quiet():
            while len(self.later_stages) > left:
                self.later_stages.pop(0)()
                self.wait_for_services()
        return True

    def wait_for_services(self) -> None:
        for host in self.hosts:
            wait("the API", 120, lambda it=host: api(it, "actions/soak.work"))
        since = time.time()
        wait("the sensors", 120, lambda: set(pollers(max(since, time.time() - 8))) == self.sensors)

    def edit_rule(self, name: str, **changes: object) -> None:
        found = api(self.hosts[0], f"rules/soak.{name}")
        api(self.hosts[0], f"rules/{found['id']}", {**found, **changes}, "PUT")

    @contextlib.contextmanager
    def quiet(self) -> Iterator[None]:
        """Starts no workflow meanwhile."""
        self.is_quiet = True
        self.edit_rule("tick", enabled=False)
        time.sleep(4 * STEP_SECONDS)
        wait("the last workflow", 60, lambda: not lab.notes("first", time.time() - 10) and not lab.notes("second", time.time() - 6))
        yield
        self.wait_for_services()
        self.edit_rule("tick", enabled=True)
        self.is_quiet = False

    def add_work(self) -> None:
        """Asks the hosts in turn, as a load balancer would. The first request after a loss comes at once."""
        if self.is_quiet:
            return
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
        faults = {"idle": self.idle, "hung": self.hang, "credential": self.rotate, "long-action": self.outlast_broker}
        return {**faults, "abandon": self.abandon, "pack": self.publish, "idle-at-last": self.idle}

    def idle(self) -> str:
        with self.quiet():
            since, before = time.time(), [spent_on_checks(it) for it in self.hosts]
            time.sleep(60)
            shares = [100 * (spent_on_checks(it) - spent) / (time.time() - since) for it, spent in zip(self.hosts, before)]
        text = f"hactl and st2-ha take {' and '.join(f'{it:.1f} %' for it in shares)} of a core"
        expect(all(0 < it <= IDLE_PERCENT for it in shares), text)
        ticks = api(self.hosts[0], "triggerinstances?trigger=core.ha_heartbeat")
        expect(0 < len(ticks) < 10, f"StackStorm keeps {len(ticks)} ticks of the heartbeat")
        return text

    def hang(self) -> str:
        """One sensor waits for ever in a poll, and a signal stops another. The third must go on."""
        before = {name: next(iter(it)) for name, it in pollers(time.time() - 6).items()}
        since, took = time.time(), {}
        HANG.write_text(" ".join(before["Alpha"]))
        name, process = before["Beta"]
        next(it for it in self.hosts if it.name == name).run(f"kill -STOP {process}")
        for name in "Alpha", "Beta":
            wait(f"a new {name}", 90, lambda it=name: bool(pollers(since).get(it, set()) - {before[it]}))
            took[name] = next(it.time for it in lab.notes("poll", since) if it.subject == name and it.process != before[name][1]) - since
        HANG.write_text("")
        expect(pollers(since)["Gamma"] == {before["Gamma"]}, "a healthy sensor has restarted")
        return f"a new sensor polls {took['Alpha']:.0f} s after a poll has hung, and {took['Beta']:.0f} s after a SIGSTOP"

    def wait_for_token(self, token: str) -> str:
        since = time.time()
        wait(f"the token {token}", 90, lambda: all(tokens(since).get(it) == token for it in SENSORS))
        return f"{time.time() - since:.0f} s"

    def rotate(self) -> str:
        """Changes a credential in the configuration and in the datastore, and registers the sensors again."""
        host = self.hosts[1]
        api(host, "keys/token", {"name": "token", "value": "second"}, "PUT")
        api(host, "configs/soak", {"token": "{{ st2kv.system.token }}"}, "PUT")
        configured = self.wait_for_token("second")
        api(host, "keys/token", {"name": "token", "value": "third"}, "PUT")
        stored = self.wait_for_token("third")
        before = pollers(time.time() - 6)
        host.run("st2ctl reload --register-sensors")
        since = time.time()
        wait("new sensors", 90, lambda: all(pollers(since).get(it, set()) - before[it] for it in SENSORS))
        return f"all sensors use it {configured} after a change of the configuration, and {stored} after one of the datastore"

    def execute(self, action: str, seconds: int) -> Callable[[Host], dict]:
        """Starts a command that sleeps, and returns a function that asks a host for its execution."""
        parameters = {"cmd": f"echo sleep $(date +%s.%N) $(hostname) $$ - >>{NOTES}; sleep {seconds}", "timeout": 2 * seconds + 60}
        started = api(self.hosts[0], "executions", {"action": action, "parameters": parameters})
        return lambda host: api(host, f"executions/{started['id']}")

    def outlast_broker(self) -> str:
        """The idle runners restart after the outage, and the busy ones only after their actions."""
        with self.quiet():
            since, first = time.time(), self.hosts[0]
            executions = [self.execute(action, 110) for action in ("core.local", "core.local", "soak.slow")]
            wait("the actions", 30, lambda: len(lab.notes("sleep", since)) == len(executions))
            self.broker.kill()
            time.sleep(20)
            self.broker.start()
            for host in self.hosts:
                wait("the repair", 80, lambda it=host: it.run("test -s /run/st2-ha/runners-to-restart"))
            expect(time.time() - since < 110, "the actions have ended before the repair")
            wait("the end of the actions", 150, lambda: all(it(first)["status"] == "succeeded" for it in executions))
            for host in self.hosts:
                wait("the restart of the runners", 60, lambda it=host: it.run("grep -Fx '[]' /run/st2-ha/runners-to-restart"))
        return "two actions and a workflow have run through an outage of RabbitMQ and its repair, and succeeded"

    def abandon(self) -> str:
        """An execution blocks a policy. It has to outlast an emptied store and an outage, but not its host."""
        with self.quiet():
            since = time.time()
            blocker = self.execute("soak.single", 3600)
            wait("the action", 30, lambda: bool(lab.notes("sleep", since)))
            [victim] = [it for it in self.hosts if it.name == lab.notes("sleep", since)[0].host]
            [other] = [it for it in self.hosts if it is not victim]
            delayed = self.execute("soak.single", 1)

            def stays(reason: str) -> None:
                time.sleep(ABANDON_SECONDS + 25)
                states = [it(other)["status"] for it in (blocker, delayed)]
                expect(states[0] == "running" and states[1] in ("delayed", "requested"), f"{reason}, the executions are {states}")

            victim.run("systemctl stop hactl@st2")
            redis("FLUSHALL")
            stays("with an emptied store and no hactl on their host")
            victim.kill()
            self.store.signal(signal.SIGSTOP)
            stays("during an outage of the store")
            self.store.signal(signal.SIGCONT)
            since = time.time()
            wait("the abandonment", ABANDON_SECONDS + 90, lambda: blocker(other)["status"] == "abandoned")
            took = time.time() - since
            expect(took >= ABANDON_SECONDS, f"the execution was abandoned {took:.0f} s after the outage")
            wait("the delayed execution", 90, lambda: delayed(other)["status"] == "succeeded")
            victim.boot()
        return f"abandoned {took:.0f} s after the store was back, with a limit of {ABANDON_SECONDS} s; the delayed execution has succeeded"

    def publish(self) -> str:
        """Adds a pack, and then changes it. Only its own sensor may start, and what users have made must stay."""
        first, second = self.hosts
        api(second, "configs/soak", {"token": "rotated"}, "PUT")
        self.wait_for_token("rotated")
        workflow = {"file_path": "workflows/designed.yaml", "content": "version: 1.0"}
        designed = {"name": "designed", "pack": "soak", "runner_type": "orquesta", "entry_point": workflow["file_path"]}
        api(second, "actions", {**designed, "data_files": [workflow]})
        self.edit_rule("disabled", enabled=False)
        self.edit_rule("edited", description="by a user")

        since, later = time.time(), set()
        self.sensors.add("Later")
        for version in "1", "2":
            write_files(first, f"{PACKS}/later", {"triggers/event.yaml": {"name": "event", "description": version}}, ["Later"])
            first.run(f"st2-packs publish {PACKS}")
            wait("the new sensor", 90, lambda known=frozenset(later): bool(pollers(time.time() - 5).get("Later", set()) - known))
            later = pollers(since)["Later"]
        if disturbed := [name for name in SENSORS if len(pollers(since)[name]) > 1]:
            raise Failed(f"a change of another pack has restarted {disturbed}")
        expect(api(first, "triggertypes/later.event")["description"] == "2", "the pack's trigger is not registered")
        self.publish_rules()
        second.run("test -s /opt/stackstorm/packs/soak/actions/workflows/designed.yaml")
        api(first, "actions/soak.designed")
        expect(api(first, "configs/soak")["values"] == {"token": "rotated"}, "a publication has restored an old credential")
        return f"the new sensor had {len(later)} processes in turn, and each other one kept its own; the changes of users have stayed"

    def publish_rules(self) -> None:
        first = self.hosts[0]

        def rules() -> dict[str, tuple[str, bool]]:
            return {it["name"]: (it["description"], it["enabled"]) for it in api(first, "rules?pack=soak") if it["name"] != "tick"}

        for name in "disabled", "edited":
            first.write(f"{PACKS}/soak/rules/{name}.yaml", json.dumps(rule(name, "second")))
        refusal = first.run(f"rm {PACKS}/soak/rules/removed.yaml; ! st2-packs publish {PACKS}")
        expect("--replace rules/soak.edited" in refusal, refusal)
        wait("the previous version", 60, lambda: "applies" not in self.hactl("rollout status packs"))
        expect(rules() == {"disabled": ("first", False), "edited": ("by a user", True), "removed": ("first", True)}, f"refused: {rules()}")
        first.run(f"st2-packs publish {PACKS} --replace rules/soak.edited")
        expect(rules() == {"disabled": ("second", False), "edited": ("second", True)}, f"replaced: {rules()}")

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
