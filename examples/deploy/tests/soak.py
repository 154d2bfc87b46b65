"""Breaks the hosts, the store, the broker and the database of a real platform, one after the other.

    soak.py congress|stackstorm|cloudify INSTALLATION LOGS [FAULT...]

`cargo xtask soak NAME` runs this with the servers on the PATH. Each platform works all the time. After
each fault the work must resume by itself, and `hactl status --check` must pass again.
"""

import contextlib
import importlib
import shutil
import signal
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import lab
from lab import Broker, Failed, Host, Loss, Server, wait

OUTAGE_SECONDS = 45
TTL_SECONDS = 10


class Soak:
    def __init__(self, name: str, installation: Path, logs: Path) -> None:
        self.store = lab.etcd(logs)
        self.platform: lab.Platform = importlib.import_module(name).Platform(installation, logs, lab.CLUSTER)
        if self.platform.store:
            self.store.kill()
            self.store = self.platform.store
        self.hosts: list[Host] = self.platform.hosts
        self.logs = logs
        self.thaws: list[float] = []

    def keep_busy(self) -> None:
        while True:
            with contextlib.suppress(Failed):
                self.platform.add_work()
            time.sleep(1)

    def status(self, host: Host) -> str:
        return self.platform.hactl("status --check", host)

    def starts(self) -> int:
        logs = "".join(log.read_text() for log in self.logs.glob("*-hactl.log"))
        return sum(map(logs.count, ["INFO granted ", "and starts again in", "restarts, because"]))

    def resumes(self, hosts: list[Host], since: float, limit: int) -> str:
        """Waits for each kind of work that was added after `since`, and returns when it was seen."""

        def measure(kind: str, sign: Callable[[], object]) -> str:
            wait(kind, limit - (time.time() - since), sign)
            return f"{kind} {time.time() - since:.0f} s"

        signs = self.platform.signs_of_life(hosts, since)
        with ThreadPoolExecutor(len(signs)) as threads:
            return ", ".join(threads.map(measure, signs, signs.values()))

    def lose(self, hosts: list[Host], fault: Callable[[], None], lag: float = 1) -> float:
        fault()
        self.platform.losses.append(Loss(time.time(), hosts, lag))
        return time.time()

    def settle(self) -> None:
        wait("the operator's steps", 60, self.platform.operate)
        for host in self.hosts:
            wait(f"the tasks of {host.name}", 180, lambda it=host: self.platform.is_up(it) and self.status(it))
        self.resumes(self.hosts, time.time(), 180)

    def break_host(self, fault: str, repair: str) -> str:
        """Takes the host with the task that runs only once, until the others have done new work. Both arguments name methods of it."""
        [victim] = [host for host in self.hosts if host.runs(self.platform.SINGLETON)]
        self.platform.before_loss(victim)
        dependents = self.platform.dependents(victim)
        wait("work in progress", 60, self.platform.is_busy)
        since = self.lose(dependents, getattr(victim, fault))
        resumed = self.resumes([it for it in self.hosts if it is not victim], since, self.platform.LIMIT)
        self.platform.during_loss()
        if repair == "thaw":
            self.thaws.append(time.time())
        getattr(victim, repair)()
        return f"after the fault: {resumed}"

    def lose_broker_node(self) -> str:
        """The other node has to carry the work for as long as an outage would last."""
        node = self.platform.broker.busiest()
        wait("work in progress", 60, self.platform.is_busy)
        since = self.lose([it for it in self.hosts if it.is_client(self.platform.WORKER, node)], node.kill)
        resumed = self.resumes(self.hosts, since, self.platform.LIMIT)
        time.sleep(max(0, since + OUTAGE_SECONDS - time.time()))
        self.settle()
        node.start()
        node.wait()
        return f"after the fault: {resumed}"

    def outage(self, server: Server | Broker, fault: Callable[[], None], repair: Callable[[], None]) -> str:
        before = self.starts()
        # The services go on without the store until their sessions end.
        self.lose(self.hosts, fault, lag=TTL_SECONDS if server is self.store else 1)
        time.sleep(OUTAGE_SECONDS)
        with contextlib.suppress(Failed):
            sys.exit(f"the status hides an outage of {server.name}:\n{self.status(self.hosts[0])}")
        starts = self.starts() - before
        if starts > self.platform.TASKS:
            raise Failed(f"{starts} commands started during the outage")
        repair()
        server.wait()
        resumed = self.resumes(self.hosts, time.time(), self.platform.LIMIT)
        return f"after its return: {resumed}; {starts} commands started in the outage"

    def faults(self) -> dict[str, Callable[[], str]]:
        store, broker, database = self.store, self.platform.broker, self.platform.database
        faults = {
            **self.platform.own_faults(),
            "kill": lambda: self.break_host("kill", "boot"),
            "freeze": lambda: self.break_host("freeze", "thaw"),
            "cut": lambda: self.break_host("cut_off", "reconnect"),
            "broker-node": self.lose_broker_node,
            "store": lambda: self.outage(store, lambda: store.signal(signal.SIGSTOP), lambda: store.signal(signal.SIGCONT)),
            "broker": lambda: self.outage(broker, broker.kill, broker.start),
        }
        # Cloudify's database runs on the hosts, and fails with them.
        if database:
            faults["database"] = lambda: self.outage(database, database.stop, database.start)
        return faults

    def check_pollers(self) -> None:
        """A poller never follows its successor, except in the moment after a thaw."""
        processes: dict[str, list[tuple[str, str, int]]] = {}
        for note in lab.notes("poll"):
            # A host gives out the same process ids again after each boot.
            boot = sum(it < note.time for host in self.hosts if host.name == note.host for it in host.boots)
            known, process = processes.setdefault(note.subject, []), (note.host, note.process, boot)
            if process not in known:
                known.append(process)
            elif process != known[-1] and not any(0 < note.time - it < 3 for it in self.thaws):
                raise Failed(f"{note} came after its successor on {known[-1][0]}")

    def run(self, chosen: list[str]) -> None:
        threading.Thread(target=self.keep_busy, daemon=True).start()
        self.settle()
        faults = self.faults()
        if unknown := set(chosen) - set(faults):
            raise Failed(f"there is no fault {', '.join(unknown)}; use {', '.join(faults)}")
        for name in chosen or faults:
            if self.platform.prepare(name):
                self.settle()
            print(f"{time.strftime('%T')} {name}: ", end="")
            print(faults[name]())
            self.settle()
        self.check_pollers()
        print(f"passed: {self.platform.judge()}")


def main(name: str, installation: str, logs: str, *faults: str) -> None:
    lab.enter()
    shutil.rmtree(logs, ignore_errors=True)
    Path(logs).mkdir(parents=True)
    try:
        for path in installation, shutil.which("etcd"), shutil.which("hactl"):
            lab.run(f"{lab.NOBODY} test -r {path} || ! echo 'the users of the platform cannot read this'")
        Soak(name, Path(installation), Path(logs)).run(list(faults))
    except Failed as error:
        sys.exit(f"failed: {error}\nThe logs are in {logs}.")
    finally:
        lab.run(f"cp {lab.NOTES} {logs}; cd {lab.SCRATCH}; cp -r --parents host-*/var/log {logs} || :")
        lab.leave()


main(*sys.argv[1:])
