"""Congress on two hosts. Alarms come and go, and a rule runs an action for each."""

import json
import shlex
import shutil
import time
from collections import Counter
from pathlib import Path

import lab
from lab import NOBODY, SCRATCH, SERVERS, VIP, Host, shipped, wait

ALARMS = SCRATCH / "alarms"
ROWS = "policies/classification/tables/open/rows"
ENTRY_POINT = "[congress.datasource.drivers]\nsoak = congress_driver:Driver\n"


def api(path: str, body: object = None, at: str = f"{VIP}:1789") -> dict:
    data = "" if body is None else "--json " + shlex.quote(json.dumps(body))
    return json.loads(lab.run(f"curl -sS --fail-with-body --max-time 5 {data} http://{at}/v1/{path}"))


class Platform:
    NAME, SINGLETON, TASKS, LIMIT = "congress", "--datasources", 3, 120

    def __init__(self, installation: Path, logs: Path) -> None:
        self.installation, self.alarms = installation, []
        self.broker = lab.rabbitmq(logs, "congress")
        programs, data = lab.postgres_programs(), SCRATCH / "database"
        lab.run(f"install -d -o 65534 {data}; {NOBODY} {programs}/initdb -E UTF8 -U congress {data}")
        lab.run(f"echo host all all {SERVERS}/24 trust >>{data}/pg_hba.conf")
        command = f"exec {NOBODY} {programs}/postgres -D {data} -h {SERVERS} -k {data}"
        self.database = lab.Server("postgres", command, 5432, logs)
        self.hosts = [Host(number, logs) for number in (1, 2)]
        self.add_work()
        for host in self.hosts:
            self.install(host)
        self.hosts[0].run(f"{installation}/bin/congress-db-manage --config-file /etc/congress/congress.conf upgrade head")
        for host in self.hosts:
            host.enable("hactl", "PYTHONPATH=/opt/driver hactl serve --name congress --config /etc/hactl/congress.toml")
        config = {"alarms": str(ALARMS), "notes": str(lab.NOTES), "poll_time": "1"}
        wait("the API", 240, lambda: api("data-sources", {"name": "cloud", "driver": "soak", "config": config}))
        for rule in "open(x) :- cloud:alarms(x)", "execute[cloud:page(x)] :- cloud:alarms(x)":
            wait("a rule", 90, lambda rule=rule: api("policies/classification/rules", {"rule": rule}))

    def install(self, host: Host) -> None:
        host.run(f"""
            id congress || useradd --system congress
            install -d -o congress /etc/congress /etc/congress/keys; cp {self.installation}/etc/congress/* /etc/congress
            printf {"k" * 43}= >/etc/congress/keys/aes_key
            ln -sf {self.installation}/bin/congress-server /usr/local/bin; ln -sf {shutil.which("haproxy")} /usr/sbin
        """)
        probe = shipped("congress/congress-probe.py").replace("/usr/bin/env python3", f"{self.installation}/bin/python")
        host.write("/usr/local/bin/congress-probe", probe, "755")
        settings = shipped("congress/congress.conf").replace("mysql+pymysql", "postgresql")
        settings = settings.replace("/congress?charset=utf8", "/postgres")
        host.write("/etc/congress/congress.conf", settings.replace("[DEFAULT]", "[DEFAULT]\nauth_strategy = noauth"))
        host.write("/etc/hactl/congress.toml", shipped("congress/congress.toml").replace("192.0.2.1:", f"{host.address}:"))
        host.write("/etc/hactl/congress.cfg.j2", shipped("congress/congress.cfg.j2"))
        host.write("/opt/driver/congress_driver.py", shipped("tests/congress_driver.py"))
        host.write("/opt/driver/soak-1.dist-info/METADATA", "Name: soak\nVersion: 1\n")
        host.write("/opt/driver/soak-1.dist-info/entry_points.txt", ENTRY_POINT)

    def add_work(self) -> None:
        """An alarm is named after its time, and replaces the one before."""
        self.alarms.append(str(time.time()))
        ALARMS.with_suffix(".new").write_text(self.alarms[-1])
        ALARMS.with_suffix(".new").replace(ALARMS)

    def is_busy(self) -> bool:
        return bool(lab.notes("action", time.time() - 5))

    def is_up(self, host: Host) -> bool:
        return host.runs("--policy-engine")

    def has_worked(self, hosts: list[Host], since: float) -> bool:
        """No engine has a stale row or lacks the new one, and its action has run."""
        answers = [api(ROWS), *(api(ROWS, at=f"{host.address}:1790") for host in hosts)]
        are_current = all([float(row["data"][0]) > since for row in it["results"]] == [True] for it in answers)
        return are_current and any(float(note.subject) > since for note in lab.notes("action"))

    def judge(self) -> str:
        """The README names lost and repeated actions, so this only counts them."""
        runs = Counter(note.subject for note in lab.notes("action"))
        repeated = sum(count > 1 for count in runs.values())
        return f"one poller at a time; of {len(self.alarms)} alarms, {len(runs)} had their action, {repeated} of them again"
