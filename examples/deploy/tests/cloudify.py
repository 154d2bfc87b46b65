"""Cloudify's manager and `ha-postgres` on three hosts. A client and a schedule start workflows."""

import json
import shlex
import shutil
import time
from collections import Counter
from pathlib import Path

import lab
from lab import NOTES, SCRATCH, SERVERS, VIP, Failed, Host, shipped, wait

FILES, CERTIFICATE, KEY = SCRATCH / "resources", SCRATCH / "certificate.pem", SCRATCH / "key.pem"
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


def api(path: str, method: str = "GET", body: object = None, flags: str = "") -> dict:
    flags += "" if body is None else " --json " + shlex.quote(json.dumps(body))
    login = f"--cacert {CERTIFICATE} --user admin:admin --header 'Tenant: default_tenant'"
    url = f"'https://{VIP}/api/v3.1/{path}'"
    return json.loads(lab.run(f"curl -sS --fail-with-body --max-time 20 {login} -X {method} {flags} {url}"))


def executions(deployment: str) -> list[dict]:
    return api(f"executions?deployment_id={deployment}&workflow_id=work&_include=id,status,created_at")["items"]


def utc(moment: float) -> str:
    return time.strftime("%FT%T", time.gmtime(moment))


class Platform:
    NAME, SINGLETON, TASKS, LIMIT = "cloudify", "/opt/manager/env/bin/cloudify-execution-scheduler", 8, 240
    database = None

    def __init__(self, installation: Path, logs: Path) -> None:
        self.installation = installation
        lab.run(f"""
            openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=soak -keyout {KEY} -out {CERTIFICATE} \
                -addext subjectAltName=IP:127.0.0.1,IP:{SERVERS},IP:{VIP}
            chmod a+r {KEY}; mkdir -m 777 {FILES}
        """)
        self.broker = lab.rabbitmq(logs, "cloudify", BROKER, "rabbitmq_management")
        self.hosts = [Host(number, logs) for number in (1, 2, 3)]
        programs = lab.postgres_programs()
        for host in self.hosts:
            self.install(host, programs)
        self.create_database(self.hosts[0], programs)
        for host in self.hosts:
            token = "/opt/mgmtworker/work/admin_token"
            host.run(f"{installation}/bin/python -m manager_rest.configure_manager --create-admin-token {token}")
            host.enable("hactl", "hactl serve --name cloudify --config /etc/hactl/cloudify.toml")
        self.deploy()

    def install(self, host: Host, programs: Path) -> None:
        host.run(f"""
            id cfyuser || useradd --system --user-group --uid 900 cfyuser
            install -d -o cfyuser -m 700 /var/lib/ha-postgres
            install -d -o cfyuser /opt/manager /opt/mgmtworker{{,/work}} \
                /var/log/cloudify/{{rest,execution-scheduler,amqp-postgres,mgmtworker}}
            for top in manager mgmtworker; do [ -e /opt/$top/env ] || ln -s {self.installation} /opt/$top/env; done
            ln -sT {FILES} /opt/manager/resources; ln -sf {shutil.which("nginx")} /usr/sbin
            install -D {KEY} /etc/cloudify/ssl/cloudify_internal_key.pem
            for name in cert ca_cert; do cp {CERTIFICATE} /etc/cloudify/ssl/cloudify_internal_$name.pem; done
        """)
        secrets = {"secret_key": "s" * 32, "hash_salt": "h" * 32, "encryption_key": "e" * 86 + "=="}
        host.write("/opt/manager/rest-security.conf", json.dumps(secrets))
        host.write("/opt/manager/cloudify-rest.conf", shipped("cloudify/cloudify-rest.conf"))
        host.write("/usr/local/bin/cloudify-probe", shipped("cloudify/cloudify-probe.py"), "755")
        host.write("/etc/hactl/cloudify-nginx.conf.j2", shipped("cloudify/cloudify-nginx.conf.j2"))
        tasks = shipped("cloudify/cloudify.toml").replace("192.0.2.1:", f"{host.address}:")
        host.write("/etc/hactl/cloudify.toml", tasks.replace("--workers 4", "--workers 2"))
        host.write("/etc/ha-postgres/password", "PASSWORD")
        flags = f"--folder /var/lib/ha-postgres --listen {host.address}:5432 --programs {programs}"
        host.enable("keeper", f"{HA_POSTGRES} keeper {flags} --superuser-password-file /etc/ha-postgres/password")
        for part in "sentinel", "proxy":
            host.enable(part, f"{HA_POSTGRES} {part}")

    def create_database(self, host: Host, programs: Path) -> None:
        wait("the keepers", 60, lambda: host.run(f"{HA_POSTGRES} init {host.name}"))
        wait("the database", 120, lambda: host.run(f"{HA_POSTGRES} check"))
        psql = f"PGPASSWORD=PASSWORD {programs}/psql -h 127.0.0.1 -p 6432 -U postgres -v ON_ERROR_STOP=1"
        create = "CREATE DATABASE cloudify_db OWNER cloudify ENCODING 'UTF8' TEMPLATE template0"
        host.run(f"""{psql} -c "CREATE USER cloudify PASSWORD 'PASSWORD'" -c "{create}" """)
        self.broker.wait()
        host.write("/run/config.yaml", shipped("cloudify/config.yaml"))
        host.run(f"""
            cd {self.installation}/migrations; ../bin/python -B -m alembic upgrade head
            ../bin/python -m manager_rest.configure_manager -c /run/config.yaml
        """)

    def deploy(self) -> None:
        (SCRATCH / "soak").mkdir()
        (SCRATCH / "soak/blueprint.yaml").write_text(json.dumps(BLUEPRINT))
        (SCRATCH / "soak/work.py").write_text(OPERATION)
        lab.run(f"cd {SCRATCH}; tar -czf soak.tar.gz soak")
        wait("the REST service", 240, lambda: api("blueprints"))
        api("blueprints/soak?async_upload=true", "PUT", flags=f"--form blueprint_archive=@{SCRATCH}/soak.tar.gz")
        wait("the blueprint", 180, lambda: api("blueprints/soak")["state"] == "uploaded")
        for name in "manual", "scheduled":
            api(f"deployments/{name}?async_create=true", "PUT", {"blueprint_id": "soak"})
            wait(name, 120, lambda name=name: api(f"deployments/{name}")["latest_execution_status"] == "completed")
        schedule = {"workflow_id": "work", "since": f"{utc(time.time())}.000Z", "recurrence": "1 min"}
        api("execution-schedules/minutely?deployment_id=scheduled", "PUT", schedule)

    def add_work(self) -> None:
        """Cloudify refuses this while the deployment has an execution that has not ended."""
        api("executions", "POST", {"deployment_id": "manual", "workflow_id": "work"})

    def is_busy(self) -> bool:
        return bool(lab.notes("operation", time.time() - 3))

    def is_up(self, host: Host) -> bool:
        return host.runs("mgmtworker.worker") and bool(host.run(f"{HA_POSTGRES} check"))

    def has_worked(self, hosts: list[Host], since: float) -> bool:
        """Each deployment has a new execution that has succeeded, and its events are in the database."""
        for deployment in "scheduled", "manual":
            done = [it for it in executions(deployment) if it["status"] == "terminated" and it["created_at"] > utc(since)]
            if not any(api(f"events?execution_id={it['id']}&type=cloudify_event")["items"] for it in done):
                return False
        return True

    def judge(self) -> str:
        """The README names an operation that runs again after its worker was lost."""
        scheduled = executions("scheduled")
        first = api("execution-schedules/minutely?deployment_id=scheduled")["since"]
        seconds = lambda text: time.mktime(time.strptime(text[:19], "%Y-%m-%dT%H:%M:%S"))
        minutes = Counter((seconds(it["created_at"]) - seconds(first)) // 60 for it in scheduled)
        if max(minutes.values()) > 1:
            raise Failed(f"an occurrence of the schedule ran twice: {scheduled}")
        ends = Counter(it["status"] for it in scheduled + executions("manual"))
        runs = Counter(note.subject for note in lab.notes("operation"))
        again = sum(count > 1 for count in runs.values())
        return f"{len(scheduled)} occurrences, none twice; executions: {dict(ends)}; {again} operations ran again"
