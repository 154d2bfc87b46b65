"""Hosts made of Linux namespaces, on a bridge that has no route out. Needs root.

The process that calls `enter` becomes process 1 of the lab, so everything ends with it. It runs
the shared servers at `SERVERS`. Host N has the address 192.0.2.N.
"""

import functools
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

EXAMPLES = Path(__file__).resolve().parents[1]
SERVERS = "192.0.2.10"
# The nodes of a RabbitMQ cluster.
CLUSTER = (SERVERS, "192.0.2.11")
VIP = "192.0.2.100"
# A file system in memory, for the disks of the hosts and the data of the servers.
SCRATCH = Path("/mnt")
NOTES = SCRATCH / "notes"
CA, KEY, CERTIFICATE = SCRATCH / "ca.pem", SCRATCH / "server.key", SCRATCH / "server.pem"
NOBODY = "setpriv --reuid=65534 --regid=65534 --clear-groups"
UNSHARE = ["unshare", "--net", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"]


class Failed(Exception):
    pass


def enter() -> None:
    if os.getpid() != 1:
        os.execvp("unshare", [*UNSHARE, sys.executable, "-u", "-B", *sys.argv])
    run(f"""
        mount -t tmpfs lab {SCRATCH}; install -m 666 /dev/null {NOTES}; hostname localhost
        ip link set lo up; ip link add bridge address 02:00:00:00:00:10 type bridge
        ip address add {SERVERS}/24 dev bridge; ip link set bridge up
    """)


@functools.cache
def control_group() -> Path:
    """Returns a new control group below the lab's own."""
    run(f"mkdir {SCRATCH}/cgroup; mount -t cgroup2 lab {SCRATCH}/cgroup")
    own = re.findall(r"(?m)^0::/(.*)", Path("/proc/self/cgroup").read_text())[0]
    return Path(tempfile.mkdtemp(prefix="soak-", dir=SCRATCH / "cgroup" / own))


def leave() -> None:
    """Everything else ends with the lab's namespaces."""
    if control_group.cache_info().currsize:
        (control_group() / "cgroup.kill").write_text("1")
        wait("the end of the hosts", 30, lambda: run(f"find {control_group()} -depth -type d -exec rmdir {{}} +"))


def run(script: str, prefix: tuple[str, ...] = (), seconds: int = 300) -> str:
    done = subprocess.run(
        [*prefix, "bash", "-ec", script],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=seconds,
        check=False,
    )
    if done.returncode:
        raise Failed(f"{script.strip()}\n{done.stdout[-2000:]}")
    return done.stdout


def wait(purpose: str, seconds: float, condition: Callable[[], object]) -> None:
    """Waits until `condition` neither raises `Failed` nor returns `False`."""
    deadline, reason = time.monotonic() + seconds, ""
    while time.monotonic() < deadline:
        try:
            if condition() is not False:
                return
        except Failed as error:
            reason = str(error)
        time.sleep(1)
    raise Failed(f"waited {seconds:.0f} s for {purpose}\n{reason}")


def shipped(name: str) -> str:
    """Returns a file of the examples, with the lab's etcd in it."""
    return (EXAMPLES / name).read_text().replace("192.0.2.1,192.0.2.2,192.0.2.3", SERVERS)


@dataclass
class Note:
    """A line that a sensor, a driver or an action has added to `NOTES`."""

    time: float
    host: str
    process: str
    subject: str


def notes(kind: str, since: float = 0) -> list[Note]:
    lines = [line.split(maxsplit=4) for line in NOTES.read_text().split("\n")[:-1]]
    return [Note(float(it[1]), *it[2:]) for it in lines if it[0] == kind and float(it[1]) > since]


class Server:
    def __init__(self, name: str, script: str, port: int, logs: Path, address: str = SERVERS) -> None:
        self.name, self.script, self.port, self.log = name, script, port, logs / f"{name}.log"
        self.address = address
        self.start()

    def start(self) -> None:
        with self.log.open("a") as log:
            self.process = subprocess.Popen(["sh", "-c", self.script], stdout=log, stderr=log, start_new_session=True)

    def wait(self) -> None:
        wait(self.name, 180, lambda: run(f": </dev/tcp/{self.address}/{self.port}"))

    def signal(self, number: int) -> None:
        os.killpg(self.process.pid, number)

    def kill(self) -> None:
        self.signal(signal.SIGKILL)
        self.process.wait()

    def stop(self) -> None:
        # MariaDB ignores SIGINT, and after SIGTERM PostgreSQL waits for its clients.
        self.process.send_signal(signal.SIGTERM if self.name == "mariadb" else signal.SIGINT)
        self.process.wait()


def etcd(logs: Path) -> Server:
    url = f"http://{SERVERS}:2379"
    flags = f"--data-dir {SCRATCH}/etcd --listen-client-urls {url} --advertise-client-urls {url}"
    return Server("etcd", f"exec etcd {flags}", 2379, logs)


def mariadb(logs: Path, database: str) -> Server:
    """It checks no privileges, so it needs no accounts."""
    tables = Path(os.environ["HA_TEST_TOOLS"]).parent / "packages/mariadbd/usr/share/mysql/mysql_system_tables.sql"
    script = f"create database {database} charset utf8;\ncreate database mysql;\nuse mysql;"
    command = f"mariadbd --no-defaults --datadir={SCRATCH}/mariadb --user=root"
    run(f"mkdir {SCRATCH}/mariadb; echo '{script}' | cat - {tables} | {command} --bootstrap")
    server = Server("mariadb", f"exec {command} --socket= --bind-address={SERVERS} --skip-grant-tables", 3306, logs)
    server.wait()
    return server


def postgres_programs() -> Path:
    """Joins the two unpacked packages, because `ha-postgres` wants the programs in one folder."""
    packages, root = Path(os.environ["HA_TEST_TOOLS"]).parent / "packages", SCRATCH / "postgres"
    run(f"mkdir {root}; cp -a {packages}/pg_dump-15/usr {packages}/postgres-15/usr {root}")
    os.environ["LD_LIBRARY_PATH"] = str(next(root.glob("usr/lib/*-linux-*")))
    return root / "usr/lib/postgresql/15/bin"


def make_certificates() -> str:
    """Makes an authority, and a certificate for the shared servers. Returns the settings with which RabbitMQ uses it."""
    addresses = ",".join(f"IP:{it}" for it in ("127.0.0.1", *CLUSTER))
    run(f"""
        new="openssl req -x509 -newkey rsa:2048 -nodes"
        $new -subj /CN=authority -keyout {SCRATCH}/ca.key -out {CA}
        $new -subj /CN=server -keyout {KEY} -out {CERTIFICATE} -CA {CA} -CAkey {SCRATCH}/ca.key -addext subjectAltName={addresses}
    """)
    return f"listeners.ssl.default = 5671\nssl_options.certfile = {CERTIFICATE}\nssl_options.keyfile = {KEY}\n"


def rabbitmq(logs: Path, user: str, settings: str = "", plugins: str = "", node: int = 0) -> Server:
    name, folder = f"rabbitmq{node or ''}", SCRATCH / "rabbitmq"
    folder.mkdir(exist_ok=True)
    (folder / f"{name}.conf").write_text(f"default_user = {user}\ndefault_pass = PASSWORD\n{settings}")
    (folder / "plugins").write_text(f"[{plugins}].\n")
    variables = {
        "HOME": folder,
        "RABBITMQ_CONFIG_FILE": folder / f"{name}.conf",
        "RABBITMQ_ENABLED_PLUGINS_FILE": folder / "plugins",
        "RABBITMQ_LOGS": "-",
        "RABBITMQ_LOG_BASE": folder,
        "RABBITMQ_MNESIA_BASE": folder,
        "RABBITMQ_DIST_PORT": 25672 + node,
        "RABBITMQ_NODENAME": f"rabbit{node or ''}@localhost",
        # Erlang's schedulers would spin on the processors that the hosts need.
        "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none",
    }
    assignments = shlex.join(f"{name}={value}" for name, value in variables.items())
    # A node can fail if it boots together with another. Its systemd unit would start it again too.
    return Server(name, f"until env {assignments} rabbitmq-server; do sleep 2; done", 5672, logs, CLUSTER[node])


class Broker:
    """RabbitMQ at the first of the `CLUSTER`'s addresses, or at all of them with mirrored queues."""

    name = "rabbitmq"

    def __init__(self, logs: Path, user: str, addresses: tuple[str, ...], settings: str = "", plugins: str = "") -> None:
        if len(addresses) == 1:
            self.nodes = [rabbitmq(logs, user, settings, plugins)]
            return
        everything = dict.fromkeys(["configure", "write", "read"], ".*")
        mirror = {"ha-mode": "all", "ha-sync-mode": "automatic"}
        definitions = {
            "vhosts": [{"name": "/"}],
            "users": [{"name": user, "password": "PASSWORD", "tags": "administrator"}],
            "permissions": [{"user": user, "vhost": "/", **everything}],
            "policies": [{"name": "mirror", "vhost": "/", "pattern": "", "definition": mirror}],
        }
        (SCRATCH / "definitions.json").write_text(json.dumps(definitions))
        settings += f"load_definitions = {SCRATCH}/definitions.json\n"
        settings += "cluster_formation.peer_discovery_backend = classic_config\n"
        settings += "cluster_formation.classic_config.nodes.1 = rabbit@localhost\n"
        self.nodes = []
        for node, address in enumerate(addresses):
            run(f"ip address replace {address}/24 dev bridge")
            own = settings.replace("= 5671", f"= {address}:5671") + f"listeners.tcp.default = {address}:5672\n"
            own += f"management.ssl.ip = {address}\n" if plugins else ""
            self.nodes.append(rabbitmq(logs, user, own, plugins, node))
            self.wait()

    def busiest(self) -> Server:
        """Returns the node with the most clients."""
        return max(self.nodes, key=lambda it: run(f"ss -Htn src {it.address} sport ge 5671 sport le 5672").count("ESTAB"))

    def start(self) -> None:
        for node in self.nodes:
            node.start()

    def wait(self) -> None:
        for node in self.nodes:
            node.wait()

    def kill(self) -> None:
        for node in self.nodes:
            node.kill()


class Host:
    """Has its own network, name, processes and system folders. Its files outlive `kill`."""

    def __init__(self, number: int, logs: Path) -> None:
        self.name, self.address, self.logs = f"host-{number}", f"192.0.2.{number}", logs
        self.services: dict[str, str] = {}
        self.boots: list[float] = []
        self.boot()
        hosts = "".join(f"192.0.2.{it} host-{it}\n" for it in range(1, 4))
        self.write("/etc/hosts", f"127.0.0.1 localhost\n{hosts}")

    def first_process(self) -> list[str]:
        """Returns a command that makes the namespaces, and prints a line from inside."""
        return [*UNSHARE, "bash", "-c", "echo; while :; do sleep 3600 & wait; done"]

    def boot(self) -> None:
        self.boots.append(time.time())
        self.init = subprocess.Popen(self.first_process(), stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.init.stdout and self.init.stdout.readline()
        run(f"ip link add {self.name} type veth peer eth0 netns {self.init.pid}; ip link set {self.name} up")
        self.reconnect()
        self.run(f"""
            hostname {self.name}; ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up
            for top in etc opt root usr var; do
                changes={SCRATCH}/{self.name}/$top; mkdir -p $changes $changes.work
                mount -t overlay -o lowerdir=/$top,upperdir=$changes,workdir=$changes.work,index=off host /$top
            done
            mount -t tmpfs host /run
        """)
        for name, command in self.services.items():
            self.enable(name, command)

    def run(self, script: str, seconds: int = 300) -> str:
        pid = self.init.pid
        nsenter = ("nsenter", f"--target={pid}", "--net", "--mount", "--uts", f"--pid=/proc/{pid}/ns/pid_for_children")
        return run(script, nsenter, seconds)

    def write(self, path: str, text: str, mode: str = "644") -> None:
        self.run(f"rm -f {path}; printf %s {shlex.quote(text)} | install -D -m {mode} /dev/stdin {path}")

    def enable(self, name: str, command: str) -> None:
        """Runs `command` now and after each boot, and restarts it, as systemd would."""
        self.services[name] = command
        loop = shlex.quote(f"while :; do {command}; sleep 2; done")
        self.run(f"setsid --fork sh -c {loop} >>{self.logs}/{self.name}-{name}.log 2>&1")

    def runs(self, argument: str) -> bool:
        return argument in self.run("cat /proc/[0-9]*/cmdline 2>/dev/null || :").split("\0")

    def is_client(self, program: str, server: Server) -> bool:
        """Tells whether a process with `program` in its command line has a connection to that node of RabbitMQ."""
        sockets = self.run(f"ss -Htnp dst {server.address} dport ge 5671 dport le 5672")
        files = " ".join(f"/proc/{it}/cmdline" for it in re.findall(r"pid=(\d+)", sockets))
        return program in self.run(f"cat {files} 2>/dev/null || :")

    def kill(self) -> None:
        """Simulates a power loss. The link goes first, so that no peer sees a connection close."""
        run(f"ip link delete {self.name}")
        self.init.kill()
        self.init.wait()

    def freeze(self) -> None:
        # The second round stops what was forked during the first.
        self.signal("STOP")
        self.signal("STOP")

    def thaw(self) -> None:
        self.signal("CONT")

    def signal(self, name: str) -> None:
        self.run(f"cd /proc; for id in [0-9]*; do [ $id = $$ ] || kill -{name} $id || :; done")

    def cut_off(self) -> None:
        run(f"ip link set {self.name} nomaster")

    def reconnect(self) -> None:
        run(f"ip link set {self.name} master bridge")


class SystemdHost(Host):
    """Its process 1 is systemd, with no units but those that the soak installs.

    That systemd gets no device, and can change neither the kernel's settings nor the clock.
    """

    INIT = """
        echo; read -r
        mount --bind -o ro /proc/sys /proc/sys; mount -t sysfs -o ro sysfs /sys; mount -t cgroup2 host /sys/fs/cgroup
        mkdir /run/dev; cp -a /dev/{full,null,random,urandom,zero} /run/dev
        mount -t tmpfs -o mode=755 host /dev; mv /run/dev/* /dev; mount -t tmpfs host /tmp
        dropped=-mknod,-sys_boot,-sys_module,-sys_rawio,-sys_time,-syslog,-audit_control,-audit_read
        exec setpriv --bounding-set $dropped env -i container=soak /lib/systemd/systemd </dev/null >/dev/null 2>&1
    """

    def first_process(self) -> list[str]:
        self.group = Path(tempfile.mkdtemp(prefix=self.name, dir=control_group()))
        join = ["sh", "-c", 'echo 0 >"$0/cgroup.procs" && exec "$@"', str(self.group)]
        return [*join, *UNSHARE, "--cgroup", "--ipc", "bash", "-ec", self.INIT]

    def boot(self) -> None:
        super().boot()
        log = f"append:{self.logs}/{self.name}-%p.log"
        self.run(f"""
            for folder in /{{etc,lib}}/systemd/system /lib/systemd/system-generators; do
                own={SCRATCH}/{self.name}/systemd$folder; mkdir -p $own; mount --bind $own $folder
            done
            echo {self.name} >/etc/hostname; cd /lib/systemd/system; mkdir -p service.d; ln -sf multi-user.target default.target
            for name in sysinit basic; do printf '[Unit]\\nDefaultDependencies=no\\n' >$name.target; done
            printf '[Unit]\\nAllowIsolate=yes\\n' >multi-user.target
            printf '[Service]\\nStandardOutput=%s\\nStandardError=inherit\\n' {log} >service.d/log.conf
        """)
        assert self.init.stdin
        self.init.stdin.write(b"\n")
        self.init.stdin.flush()
        wait("systemd", 30, lambda: self.run("test -S /run/systemd/private; systemctl show-environment"))

    def freeze(self) -> None:
        (self.group / "cgroup.freeze").write_text("1")

    def thaw(self) -> None:
        (self.group / "cgroup.freeze").write_text("0")


@dataclass
class Loss:
    time: float
    # The hosts whose work in progress depended on the lost part.
    hosts: list[Host]
    # For how many seconds they can still begin work that is lost too.
    lag: float

    def has_hit(self, start: float, end: float) -> bool:
        return start < self.time + self.lag and self.time < end


class Platform:
    """What the soak needs from each platform. The module of a platform has a subclass of the same name."""

    # The name of its file in /etc/hactl, and an argument of the process that runs on one host only.
    NAME: str
    SINGLETON: str
    # A part of the command line of the processes that lose their work with their node of RabbitMQ.
    WORKER: str
    # How many commands may start during an outage, and the seconds within which all work has to resume.
    TASKS: int
    LIMIT: int

    hosts: list[Host]
    broker: Broker
    database: Server | None = None
    # The store, unless that is the lab's etcd.
    store: Server | None = None

    def __init__(self) -> None:
        self.losses: list[Loss] = []

    def hactl(self, words: str, host: Host | None = None) -> str:
        return (host or self.hosts[0]).run(f"hactl --config /etc/hactl/{self.NAME}.toml {words}")

    def add_work(self) -> None:
        """Does what a client would. The soak calls this every second."""
        raise NotImplementedError

    def is_busy(self) -> bool:
        raise NotImplementedError

    def is_up(self, host: Host) -> bool:
        raise NotImplementedError

    def signs_of_life(self, hosts: list[Host], since: float) -> dict[str, Callable[[], object]]:
        """Returns a condition for each kind of work, which holds once `hosts` have done some after `since`."""
        raise NotImplementedError

    def dependents(self, host: Host) -> list[Host]:
        """Returns the hosts that can lose their work in progress with `host`."""
        return [host]

    def before_loss(self, host: Host) -> None:
        """Gives work to a host that is about to be lost."""

    def during_loss(self) -> None:
        """Checks that work, while the host is away."""

    def operate(self) -> None:
        """Takes the steps that the platform's README asks of an operator."""

    def prepare(self, fault: str) -> bool:
        """Sets up what the next fault needs. Returns whether anything has changed."""
        return False

    def own_faults(self) -> dict[str, Callable[[], str]]:
        return {}

    def judge(self) -> str:
        """Raises `Failed` for a loss that the platform's README does not name."""
        raise NotImplementedError
