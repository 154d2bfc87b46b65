"""Two of Cloudify's managers, and a third host with only `ha-postgres` and the files. A client and a schedule start workflows."""

import contextlib
import json
import math
import re
import shlex
import shutil
import time
import zipfile
from collections import Counter
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

import lab
from lab import NOTES, SCRATCH, SERVERS, VIP, Failed, Host, shipped, wait

# A request to a frozen host gets no answer, so the client gives up and tries again.
IMPATIENT = "--max-time 5"
SYNCTHING = "/var/lib/cloudify-ha/syncthing"
CERTIFICATE, KEY = SCRATCH / "certificate.pem", SCRATCH / "key.pem"
HA_POSTGRES = f"setpriv --reuid=cfyuser --regid=cfyuser --clear-groups env HA_URL=etcd://{SERVERS} ha-postgres"
BROKER = f"""
listeners.ssl.default = 5671
ssl_options.certfile = {CERTIFICATE}
ssl_options.keyfile = {KEY}
management.ssl.port = 15671
management.ssl.certfile = {CERTIFICATE}
management.ssl.keyfile = {KEY}
"""

BUILT_IN = {"executor": "central_deployment_agent", "install": False}
PARAMETERS = {
    "operation": "soak.work",
    "operation_kwargs": {},
    "allow_kwargs_override": False,
    "run_by_dependency_order": False,
    "type_names": [],
    "node_ids": [],
    "node_instance_ids": [],
}
BLUEPRINT = {
    "tosca_definitions_version": "cloudify_dsl_1_4",
    "plugins": {"script": BUILT_IN, "default_workflows": BUILT_IN},
    "node_types": {"Node": {"interfaces": {"soak": {"work": "work.py"}}}},
    "node_templates": {"node": {"type": "Node"}},
    "workflows": {
        "work": {
            "mapping": "default_workflows.cloudify.plugins.workflows.execute_operation",
            "parameters": {name: {"default": value} for name, value in PARAMETERS.items()},
        }
    },
}
OPERATION = f"""import os, socket, time
from cloudify import ctx

with open("{NOTES}", "a") as notes:
    notes.write(f"operation {{time.time()}} {{socket.gethostname()}} {{os.getpid()}} {{ctx.execution_id}}\\n")
time.sleep(5)
"""


def api(path: str, method: str = "GET", body: object = None, flags: str = "", at: str = f"https://{VIP}") -> dict:
    flags += "" if body is None else " --json " + shlex.quote(json.dumps(body))
    login = f"--cacert {CERTIFICATE} --user admin:admin --header 'Tenant: default_tenant'"
    url = f"'{at}/api/v3.1/{path}'"
    return json.loads(lab.run(f"curl -sS --fail-with-body --connect-timeout 1 --max-time 20 {login} -X {method} {flags} {url}"))


def executions(deployment: str) -> list[dict]:
    return api(f"executions?deployment_id={deployment}&workflow_id=work&_include=id,status,created_at,ended_at,error")["items"]


def utc(moment: float) -> str:
    return time.strftime("%FT%T", time.gmtime(moment))


def seconds(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def is_primary(host: Host) -> bool:
    return "standby.signal" not in host.run("ls /var/lib/ha-postgres/data")


def tasks(host: Host, execution: str) -> list[tuple[float, float]]:
    """Returns when the worker of `host` has started and finished the workflow or an operation, from its log."""
    log = (host.logs / f"{host.name}-hactl.log").read_text()
    entry = rf"^([-\d]+ [:\d]+,\d+):INFO: \n\t(Started|Finished) handling .*\n\tTask name: (.*)\n\tExecution ID: {execution}"
    starts, ends = {}, {}
    for moment, event, task in re.findall(entry, log, re.MULTILINE):
        (starts if event == "Started" else ends).setdefault(task, seconds(moment))
    return [(start, ends.get(task, math.inf)) for task, start in starts.items()]


def pack_plugin(name: str) -> Path:
    """Makes the smallest wagon. Its operation is that of the script."""
    wheel = SCRATCH / f"{name}-plugin/wheels/{name}-1.0-py3-none-any.whl"
    wheel.parent.mkdir(parents=True)
    with zipfile.ZipFile(wheel, "w") as files:
        files.writestr(f"{name}.py", f"def work(**_):\n    exec({OPERATION!r})\n")
        files.writestr(f"{name}-1.0.dist-info/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: 1.0\n")
        files.writestr(f"{name}-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        files.writestr(f"{name}-1.0.dist-info/RECORD", "")
    about = {"package_name": name, "package_version": "1.0", "package_source": name, "archive_name": f"{name}.wgn"}
    about |= {"supported_platform": "any", "supported_python_versions": [], "wheels": [wheel.name]}
    (wheel.parents[1] / "package.json").write_text(json.dumps(about))
    lab.run(f"cd {SCRATCH}; tar -czf {name}.wgn {name}-plugin")
    return SCRATCH / f"{name}.wgn"


def upload_blueprint(name: str, blueprint: dict, at: str = f"https://{VIP}") -> None:
    (SCRATCH / name).mkdir()
    (SCRATCH / name / "blueprint.yaml").write_text(json.dumps(blueprint))
    (SCRATCH / name / "work.py").write_text(OPERATION)
    lab.run(f"cd {SCRATCH}; tar -czf {name}.tar.gz {name}")
    api(f"blueprints/{name}?async_upload=true", "PUT", flags=f"--form blueprint_archive=@{SCRATCH}/{name}.tar.gz", at=at)
    wait("the blueprint", 180, lambda: api(f"blueprints/{name}")["state"] == "uploaded")


def create_deployment(name: str, blueprint: str) -> None:
    api(f"deployments/{name}?async_create=true", "PUT", {"blueprint_id": blueprint})
    wait(name, 120, lambda: api(f"deployments/{name}")["latest_execution_status"] == "completed")


class Platform(lab.Platform):
    NAME, SINGLETON, TASKS, LIMIT = "cloudify", "/opt/manager/env/bin/cloudify-execution-scheduler", 8, 240
    WORKER = "mgmtworker.worker"

    def __init__(self, installation: Path, logs: Path, brokers: tuple[str, ...] = (SERVERS,)) -> None:
        super().__init__()
        self.installation, self.brokers = installation, brokers
        # When the client sent each request that was accepted, by the id of its execution.
        self.accepted: dict[str, float] = {}
        self.cancelled: set[str] = set()
        self.uploads: list[str] = []
        names = ",".join(f"IP:{it}" for it in ("127.0.0.1", VIP, "192.0.2.1", "192.0.2.2", *brokers))
        lab.run(f"""
            openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=soak -keyout {KEY} -out {CERTIFICATE} \
                -addext subjectAltName={names}
            chmod a+r {KEY}
        """)
        self.broker = lab.Broker(logs, "cloudify", brokers, BROKER, "rabbitmq_management")
        *self.hosts, third = [Host(number, logs) for number in (1, 2, 3)]
        programs = lab.postgres_programs()
        for host in *self.hosts, third:
            self.install(host, programs)
        self.create_database(self.hosts[0], programs)
        for host in self.hosts:
            host.run(f"""
                {installation}/bin/python -m manager_rest.configure_manager -c /etc/cloudify/config.yaml
                {installation}/bin/python -m manager_rest.configure_manager --create-admin-token /opt/mgmtworker/work/admin_token
            """)
        for host in *self.hosts, third:
            host.enable("hactl", "hactl serve --name cloudify --config /etc/hactl/cloudify.toml")
        self.deploy()

    def install(self, host: Host, programs: Path) -> None:
        host.run(f"""
            id cfyuser || useradd --system --user-group --uid 900 cfyuser
            install -d -o cfyuser -m 700 /var/lib/ha-postgres /var/lib/cloudify-ha {SYNCTHING}
            install -d -o cfyuser /opt/manager/resources /opt/mgmtworker{{,/work}} \
                /var/log/cloudify/{{rest,execution-scheduler,amqp-postgres,mgmtworker}}
            for top in manager mgmtworker; do [ -e /opt/$top/env ] || ln -s {self.installation} /opt/$top/env; done
            ln -sf {shutil.which("nginx")} /usr/sbin; ln -sf {shutil.which("syncthing")} /usr/bin
            install -D {KEY} /etc/cloudify/ssl/cloudify_internal_key.pem
            for name in cert ca_cert; do cp {CERTIFICATE} /etc/cloudify/ssl/cloudify_internal_$name.pem; done
        """)
        # The hosts share the installation, but each installs plugins for itself. A reboot loses them.
        host.enable("plugins", "mkdir -p /opt/mgmtworker/env/plugins; mount -t tmpfs plugins /opt/mgmtworker/env/plugins; sleep infinity")
        secrets = {"secret_key": "s" * 32, "hash_salt": "h" * 32, "encryption_key": "e" * 86 + "=="}
        host.write("/opt/manager/rest-security.conf", json.dumps(secrets))
        host.write("/opt/manager/cloudify-rest.conf", shipped("cloudify/cloudify-rest.conf"))
        for name in "cloudify-files", "cloudify-probe":
            host.write(f"/usr/local/bin/{name}", shipped(f"cloudify/{name}.py"), "755")
        for name in "replicating_rest.py", "sitecustomize.py":
            host.write(f"/usr/local/lib/cloudify-ha/{name}", shipped(f"cloudify/modules/{name}"))
        for name in "cloudify-nginx.conf.j2", "cloudify-syncthing.xml.j2":
            host.write(f"/etc/hactl/{name}", shipped(f"cloudify/{name}"))
        self.configure(host)
        host.write("/etc/ha-postgres/password", "PASSWORD")
        flags = f"--folder /var/lib/ha-postgres --listen {host.address}:5432 --programs {programs}"
        host.enable("keeper", f"{HA_POSTGRES} keeper {flags} --superuser-password-file /etc/ha-postgres/password")
        for part in "sentinel", "proxy":
            host.enable(part, f"{HA_POSTGRES} {part}")

    def configure(self, host: Host) -> None:
        """Puts in what the README tells an operator to."""
        syncthing = "runuser -u cfyuser -- syncthing"
        host.run(f"{syncthing} generate --home {SYNCTHING} --no-default-folder; rm {SYNCTHING}/config.xml")
        device = host.run(f"{syncthing} serve --home {SYNCTHING} --device-id").strip()
        tasks = shipped("cloudify/cloudify.toml").replace("192.0.2.1:", f"{host.address}:").replace("DEVICE-ID", device)
        tasks = tasks.replace("--workers 4", "--workers 2")
        host.write("/etc/hactl/cloudify.toml", tasks if host in self.hosts else tasks.partition("# A host without a manager")[0])
        settings = shipped("cloudify/config.yaml").replace("host-1", host.name).replace("192.0.2.1\n", f"{host.address}\n")
        settings += "".join(f"    broker-{it}:\n      networks:\n        default: {it}\n" for it in self.brokers[1:])
        host.write("/etc/cloudify/config.yaml", settings)

    def create_database(self, host: Host, programs: Path) -> None:
        wait("the keepers", 60, lambda: host.run(f"{HA_POSTGRES} init {host.name}"))
        wait("the database", 120, lambda: host.run(f"{HA_POSTGRES} check"))
        psql = f"PGPASSWORD=PASSWORD {programs}/psql -h 127.0.0.1 -p 6432 -U postgres -v ON_ERROR_STOP=1"
        create = "CREATE DATABASE cloudify_db OWNER cloudify ENCODING 'UTF8' TEMPLATE template0"
        host.run(f"""{psql} -c "CREATE USER cloudify PASSWORD 'PASSWORD'" -c "{create}" """)
        self.broker.wait()
        host.run(f"cd {self.installation}/migrations; ../bin/python -B -m alembic upgrade head")

    def deploy(self) -> None:
        wait("the REST service", 240, lambda: api("blueprints"))
        upload_blueprint("soak", BLUEPRINT)
        for name in "manual", "scheduled":
            create_deployment(name, "soak")
        schedule = {"workflow_id": "work", "since": f"{utc(time.time())}.000Z", "recurrence": "1 min"}
        api("execution-schedules/minutely?deployment_id=scheduled", "PUT", schedule)

    def add_work(self) -> None:
        """The client runs one execution after the other. After a loss it does not wait for the last one."""
        now = time.time()
        if self.accepted:
            last, sent = max(self.accepted.items(), key=lambda it: it[1])
            is_new = all(loss.time < sent for loss in self.losses)
            if is_new and not api(f"executions/{last}?_include=ended_at", flags=IMPATIENT)["ended_at"]:
                return
        request = {"deployment_id": "manual", "workflow_id": "work", "force": True}
        self.accepted[api("executions", "POST", request, IMPATIENT)["id"]] = now

    def is_busy(self) -> bool:
        return bool(lab.notes("operation", time.time() - 3))

    def is_up(self, host: Host) -> bool:
        return host.runs(self.WORKER) and bool(host.run(f"{HA_POSTGRES} check"))

    def dependents(self, host: Host) -> list[Host]:
        return self.hosts if is_primary(host) else [host]

    def before_loss(self, host: Host) -> None:
        """Uploads a plugin and a blueprint to this host. The blueprint runs that plugin, and a script of its own."""
        name, at = f"upload{len(self.uploads)}", f"http://{host.address}:8100"
        api("plugins", "POST", flags=f"-H 'Content-Type: application/octet-stream' --data-binary @{pack_plugin(name)}", at=at)
        plugin = {"executor": "central_deployment_agent", "package_name": name, "package_version": "1.0"}
        operations = {"soak": {"work": f"{name}.{name}.work"}}
        nodes = {**BLUEPRINT["node_templates"], "other": {"type": "Node", "interfaces": operations}}
        upload_blueprint(name, {**BLUEPRINT, "plugins": {**BLUEPRINT["plugins"], name: plugin}, "node_templates": nodes}, at)
        self.uploads.append(name)

    def during_loss(self) -> None:
        name = self.uploads[-1]
        create_deployment(name, name)
        started = api("executions", "POST", {"deployment_id": name, "workflow_id": "work"})["id"]
        wait("the uploaded plugin", 180, lambda: bool(executions(name)[0]["ended_at"]))
        if executions(name)[0]["status"] != "terminated" or sum(it.subject == started for it in lab.notes("operation")) != 2:
            raise Failed(f"the upload to the lost host does not run: {executions(name)}")

    def signs_of_life(self, hosts: list[Host], since: float) -> dict[str, Callable[[], object]]:
        def has_started(ids: set[str]) -> bool:
            return any(note.subject in ids for note in lab.notes("operation", since))

        def manual() -> set[str]:
            return {it for it, sent in list(self.accepted.items()) if sent > since}

        def has_ended() -> bool:
            done = (it for it in executions("manual") if it["id"] in manual() and it["status"] == "terminated")
            return any(api(f"events?execution_id={it['id']}&type=cloudify_event")["items"] for it in done)

        def scheduled() -> set[str]:
            return {it["id"] for it in executions("scheduled") if seconds(it["created_at"]) > since}

        return {
            "API": lambda: api("blueprints?_include=id", flags=IMPATIENT),
            "manual work": lambda: has_started(manual()),
            "scheduled work": lambda: time.sleep(1) or has_started(scheduled()),
            "a whole execution with its events": lambda: has_started(manual()) and has_ended(),
        }

    def own_faults(self) -> dict[str, Callable[[], str]]:
        return {"drain": self.drain}

    def drain(self) -> str:
        """Takes the README's steps. This is no loss, so it excuses no execution."""
        host, other = self.hosts
        wait("work in progress", 60, self.is_busy)
        since = time.time()
        api("maintenance/activate", "POST")
        wait("the maintenance mode", 60, lambda: api("maintenance")["status"] == "activated")
        if is_primary(host):
            host.run(f"{HA_POSTGRES} switch {other.name}")
        self.hactl(f"drain {host.name}")
        wait("the end of the maintenance", 60, lambda: api("maintenance/deactivate", "POST"))
        ended = time.time()
        wait("work on the other host", 60, lambda: {note.host for note in lab.notes("operation", ended)} == {other.name})
        self.hactl(f"undrain {host.name}")
        return f"new executions were refused for {ended - since:.0f} s"

    def operate(self) -> None:
        """Cancels each execution that was stored, but whose request got no answer."""
        for execution in executions("manual") if self.losses else []:
            is_old = time.time() - seconds(execution["created_at"]) > 60
            if is_old and execution["status"] == "pending" and execution["id"] not in self.accepted:
                api(f"executions/{execution['id']}", "POST", {"action": "kill"})
                self.cancelled.add(execution["id"])

    def was_lost(self, execution: dict) -> bool:
        """The README names executions that a lost worker was running, and those whose request got no answer."""
        if execution["id"] in self.cancelled:
            return any(-1 < seconds(execution["created_at"]) - loss.time < 30 for loss in self.losses)
        return any(loss.has_hit(*task) for loss in self.losses for host in loss.hosts for task in tasks(host, execution["id"]))

    def resume(self, execution: dict) -> None:
        """Takes the README's step for an execution whose script was interrupted."""
        path = f"executions/{execution['id']}"
        wait("the request to resume", 60, lambda: api(path, "POST", {"action": "force-resume"}))
        wait(f"the end of the resumed {execution}", 90, lambda: api(path)["status"] == "terminated")

    def judge(self) -> str:
        self.operate()
        scheduled = executions("scheduled")
        first = seconds(api("execution-schedules/minutely?deployment_id=scheduled")["since"])
        if max(Counter((seconds(it["created_at"]) - first) // 60 for it in scheduled).values()) > 1:
            raise Failed(f"an occurrence of the schedule ran twice: {scheduled}")
        ids = {it["id"] for it in scheduled + executions("manual")}
        current = lambda: [it for it in executions("scheduled") + executions("manual") if it["id"] in ids]
        with contextlib.suppress(Failed):
            wait("the last executions", 45, lambda: all(it["ended_at"] for it in current()))
        if unexcused := [it for it in current() if it["status"] != "terminated" and not self.was_lost(it)]:
            raise Failed(f"these executions were not running on a lost part: {unexcused}")
        again = sum(count > 1 for it, count in Counter(note.subject for note in lab.notes("operation")).items() if it in ids)
        ends = dict(Counter(it["status"] for it in current()))
        failed = [it for it in current() if it["status"] == "failed"]
        for execution in failed:
            self.resume(execution)
        counts = f"executions: {ends}; {again} operations ran again; {len(failed)} were resumed, and succeeded"
        return f"{len(scheduled)} occurrences, none twice; {len(self.uploads)} uploads ran; {counts}"
