"""Congress on two hosts. One rule runs an action for each alarm, which stays until it has had that action.

Another rule acts on each machine that lacks an approval. All have one, but approvals are slow to poll.
"""

import json
import os
import shlex
import shutil
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import lab
from lab import NOBODY, SCRATCH, SERVERS, VIP, Failed, Host, shipped, wait

ALARMS, MACHINES, APPROVED = SCRATCH / "alarms", SCRATCH / "machines", SCRATCH / "approved"
SLOW_POLL_SECONDS = 20
ROWS = "policies/classification/tables/open/rows"
RULES = [
    "open(x) :- cloud:alarms(x)",
    "execute[cloud:page(x)] :- cloud:alarms(x)",
    "execute[machines:page(x)] :- machines:alarms(x), not approved:alarms(x)",
]
ENTRY_POINT = "[congress.datasource.drivers]\nsoak = congress_driver:Driver\n"


def api(path: str, body: object = None, at: str = f"{VIP}:1789") -> dict:
    data = "" if body is None else "--json " + shlex.quote(json.dumps(body))
    return json.loads(lab.run(f"curl -sS --fail-with-body --max-time 5 {data} http://{at}/v1/{path}"))


def delete(path: str) -> None:
    lab.run(f"curl -sS --fail-with-body --max-time 20 -X DELETE http://{VIP}:1789/v1/{path}")


def add_machine(name: str, *files: Path) -> None:
    for file in files:
        file.with_suffix(".new").write_text(f"{file.read_text()} machine-{name}")
        file.with_suffix(".new").replace(file)


def alarms_with_action() -> Counter[str]:
    return Counter(note.subject for note in lab.notes("action") if not note.subject.startswith("machine-"))


def postgres(logs: Path) -> lab.Server:
    programs, data = lab.postgres_programs(), SCRATCH / "database"
    lab.run(f"install -d -o 65534 {data}; {NOBODY} {programs}/initdb -E UTF8 -U congress {data}")
    lab.run(f"echo host all all {SERVERS}/24 trust >>{data}/pg_hba.conf")
    return lab.Server("postgres", f"exec {NOBODY} {programs}/postgres -D {data} -h {SERVERS} -k {data}", 5432, logs)


class Platform(lab.Platform):
    NAME, SINGLETON, WORKER, TASKS, LIMIT = "congress", "--datasources", "congress-ha", 3, 120

    def __init__(self, installation: Path, logs: Path, brokers: tuple[str, ...] = (SERVERS,)) -> None:
        super().__init__()
        self.installation, self.brokers, self.alarms = installation, brokers, []
        self.broker = lab.Broker(logs, "congress", brokers, lab.make_certificates())
        if os.environ.get("HA_TEST_STORE") == "mysql":
            self.database = self.store = lab.mariadb(logs, "congress")
        else:
            self.database = postgres(logs)
        self.hosts = [Host(number, logs) for number in (1, 2)]
        self.add_work()
        for host in self.hosts:
            self.install(host)
        self.hosts[0].run(f"{installation}/bin/congress-db-manage --config-file /etc/congress/congress.conf upgrade head")
        for host in self.hosts:
            host.enable("hactl", "PYTHONPATH=/opt/driver hactl serve --name congress --config /etc/hactl/congress.toml")
        for file in MACHINES, APPROVED:
            file.write_text(" ".join(f"machine-{number}" for number in range(20)))
        for name, file, seconds in ("cloud", ALARMS, 0), ("machines", MACHINES, 0), ("approved", APPROVED, SLOW_POLL_SECONDS):
            config = {"alarms": str(file), "notes": str(lab.NOTES), "poll_time": "1", "seconds": str(seconds)}
            source = {"name": name, "driver": "soak", "config": config}
            wait("the API", 240, lambda source=source: api("data-sources", source))
        # The last rule comes during the first poll of the approvals.
        for rule in RULES:
            wait("a rule", 90, lambda rule=rule: api("policies/classification/rules", {"rule": rule}))

    def install(self, host: Host) -> None:
        host.run(f"""
            id congress || useradd --system congress
            install -d -o congress /etc/congress /etc/congress/keys; cp {self.installation}/etc/congress/* /etc/congress
            printf {"k" * 43}= >/etc/congress/keys/aes_key
            ln -sf {shutil.which("haproxy")} /usr/sbin
        """)
        for name in "congress-ha", "congress-probe":
            program = shipped(f"congress/{name}.py").replace("/usr/bin/env python3", f"{self.installation}/bin/python")
            host.write(f"/usr/local/bin/{name}", program, "755")
        settings = shipped("congress/congress.conf")
        tasks = shipped("congress/congress.toml").replace("192.0.2.1:", f"{host.address}:")
        [connection] = [line.split(" = ")[1] for line in settings.splitlines() if line.startswith("connection = ")]
        if self.store:
            tasks = tasks.replace(f"etcd://{SERVERS}", connection)
        else:
            settings = settings.replace(connection, f"postgresql://congress:PASSWORD@{SERVERS}/postgres")
        nodes = ",".join(f"congress:PASSWORD@{it}:5671" for it in self.brokers)
        settings = settings.replace(f"congress:PASSWORD@{SERVERS}:5672", nodes)
        settings = settings.replace("[oslo_messaging_rabbit]", f"[oslo_messaging_rabbit]\nssl = True\nssl_ca_file = {lab.CA}")
        settings = settings.replace("[DEFAULT]", f"[DEFAULT]\nauth_strategy = noauth\nbind_host = {host.address}")
        host.write("/etc/congress/congress.conf", settings)
        host.write("/etc/hactl/congress.toml", tasks)
        host.write("/etc/hactl/congress.cfg.j2", shipped("congress/congress.cfg.j2"))
        host.write("/opt/driver/congress_driver.py", shipped("tests/congress_driver.py"))
        host.write("/opt/driver/soak-1.dist-info/METADATA", "Name: soak\nVersion: 1\n")
        host.write("/opt/driver/soak-1.dist-info/entry_points.txt", ENTRY_POINT)

    def add_work(self) -> None:
        """An alarm is named after its time."""
        if not self.alarms or time.time() - float(self.alarms[-1]) > 3:
            self.alarms.append(str(time.time()))
        handled = alarms_with_action()
        ALARMS.with_suffix(".new").write_text(" ".join([it for it in self.alarms if it not in handled] + self.alarms[-1:]))
        ALARMS.with_suffix(".new").replace(ALARMS)

    def is_busy(self) -> bool:
        return bool(lab.notes("action", time.time() - 5))

    def is_up(self, host: Host) -> bool:
        return host.runs("--policy-engine")

    def signs_of_life(self, hosts: list[Host], since: float) -> dict[str, Callable[[], object]]:
        def is_current(host: Host) -> bool:
            rows = api(ROWS, at=f"{host.address}:1790")["results"]
            return bool(rows) and all(float(row["data"][0]) > since for row in rows)

        return {
            "API": lambda: api(ROWS),
            "new action": lambda: any(float(alarm) > since for alarm in alarms_with_action()),
            "no old alarm left": lambda: all(map(is_current, hosts)),
        }

    def own_faults(self) -> dict[str, Callable[[], str]]:
        return {"move": self.move, "flood": self.flood, "driver": self.break_driver}

    def move(self) -> str:
        """Each query has to succeed, from before the move until the slow datasource has polled again."""
        since, queries = time.time(), 0
        self.hactl("transfer datasources >/dev/null 2>&1 &")
        [old] = {note.process for note in lab.notes("poll", since - 3)}
        polled = lambda: {note.subject for note in lab.notes("poll", since) if note.process != old}
        while "approved" not in polled():
            # The new node sees this machine long before its approval.
            if polled() and "machine-moved" not in MACHINES.read_text():
                add_machine("moved", APPROVED, MACHINES)
            if time.time() - since > self.LIMIT:
                raise Failed("the datasources have not moved")
            api(ROWS)
            queries += 1
            time.sleep(0.5)
        return f"the API answered all {queries} queries in {time.time() - since:.0f} s"

    def flood(self) -> str:
        """Raises many alarms with slow actions, and moves the datasources while the answers are outstanding."""
        slow, since = ALARMS.with_suffix(".slow"), time.time()
        slow.touch()
        alarms = {f"{since + number / 1e5:.6f}" for number in range(200)}
        self.alarms[:0] = alarms
        wait("the first actions", 30, lambda: len(alarms & set(alarms_with_action())) > 40)
        ends = [note.time for note in lab.notes("action") if note.subject in alarms]
        if (at_once := sum(it < ends[0] + 2 for it in ends)) > 32:
            raise Failed(f"{at_once} actions ran at once")
        self.hactl("transfer datasources >/dev/null 2>&1 &")
        # This is less than Congress's timeout for an answer.
        wait("the action of each alarm", 100, lambda: alarms <= set(alarms_with_action()))
        slow.unlink()
        return f"all {len(alarms)} alarms had their action after {time.time() - since:.0f} s"

    def break_driver(self) -> str:
        """Adds a datasource whose polls fail until its file exists, and a rule that negates its table. Then deletes it."""
        file, since = SCRATCH / "broken", time.time()
        config = {"alarms": str(file), "notes": str(lab.NOTES), "poll_time": "1"}
        source = {"name": "broken", "driver": "soak", "config": config}
        api("data-sources", source)
        add_machine("late", APPROVED)
        rules = ["execute[machines:page(x)] :- machines:alarms(x), not broken:alarms(x)", "execute[absent:page(x)] :- open(x)"]
        for rule in rules:
            wait("the rule", 90, lambda rule=rule: api("policies/classification/rules", {"rule": rule}))
        reports = ["machines:page: it lacks broken:alarms", "absent:page: it lacks the datasource absent"]
        wait("the report", 180, lambda: all(it in self.hactl("status --check || :") for it in reports))
        seconds = time.time() - since
        [absent] = [it["id"] for it in api("policies/classification/rules")["results"] if "absent" in it["rule"]]
        delete(f"policies/classification/rules/{absent}")
        shutil.copy(MACHINES, file.with_suffix(".new"))
        file.with_suffix(".new").replace(file)
        wait("the table", 120, lambda: self.hactl("status --check"))
        delete("data-sources/broken")
        add_machine("late", file, MACHINES)
        time.sleep(5)
        api("data-sources", source)
        return f"the status named the missing table after {seconds:.0f} s"

    def judge(self) -> str:
        """The README names repeated actions, so this only counts them."""
        alarms = set(self.alarms)
        wait("the action of each alarm", 180, lambda: alarms <= set(alarms_with_action()))
        # This shows that the rule can act at all.
        add_machine("new", MACHINES)
        paged = lambda: {note.subject for note in lab.notes("action") if note.subject.startswith("machine-")}
        wait("the action for a machine without approval", 60, lambda: "machine-new" in paged())
        if innocent := paged() - {"machine-new"}:
            raise Failed(f"these approved machines got the action: {sorted(innocent)}")
        repeated = sum(count > 1 for count in alarms_with_action().values())
        return f"one poller at a time; no false action; all {len(alarms)} alarms had their action, {repeated} of them again"
