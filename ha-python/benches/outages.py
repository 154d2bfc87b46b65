"""Takes this driver and tooz's own through the same outages, and prints the figures for the manual.

`cargo xtask bench python outages` runs this. Each row has its own servers, and each driver its
default options.
"""

from __future__ import annotations

import contextlib
import itertools
import logging
import os
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable

from tooz import coordination

import servers

# In seconds: a pause, the time for which a restarted server is down, and the end of a row.
PAUSE, DOWN, END = 25, 5, 70
OUTAGES = ["pause", "restart", "empty restart", "fail-over"]


class Store:
    """The servers of one row. The first one fails."""

    def __init__(self, stack: contextlib.ExitStack, name: str, has_replicas: bool) -> None:
        self._stack = stack
        self._home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        set_up = self._redis if name == "redis" else self._etcd
        self._commands, self.ours, self.theirs = set_up(has_replicas)
        self._processes = [self._launch(port) for port in self._commands]

    def fail(self, outage: str, meanwhile: Callable[[], None]) -> None:
        first, port = self._processes[0], next(iter(self._commands))
        first.send_signal(signal.SIGSTOP if outage == "pause" else signal.SIGKILL)
        time.sleep(0.5)
        meanwhile()
        time.sleep(PAUSE if outage == "pause" else DOWN)
        if outage == "empty restart":
            shutil.rmtree(self._home / str(port))
        if outage == "pause":
            first.send_signal(signal.SIGCONT)
        elif outage != "fail-over":
            self._launch(port)

    def _launch(self, port: int) -> subprocess.Popen[bytes]:
        folder = self._home / str(port)
        folder.mkdir(exist_ok=True)
        return self._stack.enter_context(servers.launch(self._commands[port], folder, port))

    def _redis(self, has_replicas: bool) -> tuple[dict[int, list[str]], str, str]:
        program = servers.program_of("redis")
        primary, replica, sentinel = (servers.free_port() for _ in range(3))

        def options(port: int) -> list[str]:
            return ["--bind", "127.0.0.1", "--port", str(port)]

        durable = ["--appendonly", "yes", "--repl-diskless-sync-delay", "0"]
        commands = {primary: [program, *options(primary), *durable]}
        url = f"redis://127.0.0.1:{primary}"
        if has_replicas:
            settings = self._home / "sentinel.conf"
            settings.write_text(
                f"sentinel monitor main 127.0.0.1 {primary} 1\n"
                "sentinel down-after-milliseconds main 3000\n"
            )
            commands[replica] = [
                program,
                *options(replica),
                "--replicaof",
                "127.0.0.1",
                str(primary),
            ]
            commands[sentinel] = [program, str(settings), "--sentinel", *options(sentinel)]
            url = f"redis://127.0.0.1:{sentinel}?sentinel=main"
        return commands, f"ha+{url}", url

    def _etcd(self, has_replicas: bool) -> tuple[dict[int, list[str]], str, str]:
        ports = [servers.free_port() for _ in range(3 if has_replicas else 1)]
        peers = {port: f"http://127.0.0.1:{servers.free_port()}" for port in ports}
        cluster = ",".join(f"m{port}={peer}" for port, peer in peers.items())
        commands = {
            port: [
                servers.program_of("etcd"),
                f"--name=m{port}",
                f"--listen-client-urls=http://127.0.0.1:{port}",
                f"--advertise-client-urls=http://127.0.0.1:{port}",
                f"--listen-peer-urls={peer}",
                f"--initial-advertise-peer-urls={peer}",
                f"--initial-cluster={cluster}",
            ]
            for port, peer in peers.items()
        }
        # tooz's driver takes one host.
        hosts = [f"127.0.0.1:{port}" for port in ports]
        return (
            commands,
            f"ha+etcd3+http://{','.join(hosts)}",
            f"etcd3+http://{hosts[0]}?api_version=v3",
        )


class Trial:
    """A member that holds a lock and makes two calls in the outage, and a rival for that lock."""

    def __init__(self, url: str) -> None:
        self._member, self._rival = started(url, b"member"), started(url, b"rival")
        self._member.join_group_create(b"workers")
        self._held: Any = self._member.get_lock(b"held")
        self._held.acquire()
        self._calls: list[Future[str]] = []

    def call(self) -> None:
        lock, members = self._member.get_lock(b"free"), self._member.get_members
        self._calls = [timed(lock.acquire), timed(lambda: members(b"workers").get())]

    def outcome(self) -> list[str]:
        calls = [call.result() if call.done() else "still waits" for call in self._calls]
        try:
            is_free = self._rival.get_lock(b"held").acquire(blocking=False)
        except Exception:
            return [*calls, "no answer", "no answer"]
        lock = (
            "kept" if not is_free else "**two holders**" if self._held.acquired else "lost, shown"
        )
        try:
            is_member = self._rival.get_members(b"workers").get(10) == {b"member"}
        except coordination.GroupNotCreated:
            is_member = False
        return [*calls, lock, "there" if is_member else "gone"]


def started(url: str, member: bytes) -> coordination.CoordinationDriver:
    coordinator = coordination.get_coordinator(url, member)
    coordinator.start(start_heart=True)
    return coordinator


def timed(call: Callable[[], object]) -> Future[str]:
    future: Future[str] = Future()

    def work() -> None:
        began = time.monotonic()
        try:
            call()
            future.set_result(f"{time.monotonic() - began:.0f} s")
        except Exception:
            future.set_result("raises")

    threading.Thread(target=work, daemon=True).start()
    return future


def rows(name: str, outage: str) -> str:
    with contextlib.ExitStack() as stack:
        store = Store(stack, name, has_replicas=outage == "fail-over")
        # The members of etcd elect a leader, and the sentinel learns of the replica.
        time.sleep(12)
        trials = {"`ha+`": Trial(store.ours), "tooz": Trial(store.theirs)}
        end = time.monotonic() + END

        def meanwhile() -> None:
            for trial in trials.values():
                trial.call()

        store.fail(outage, meanwhile)
        time.sleep(end - time.monotonic())
        cells = ([name, outage, driver, *trial.outcome()] for driver, trial in trials.items())
        return "\n".join(f"| {' | '.join(row)} |" for row in cells)


def main() -> None:
    logging.disable()
    cases = list(itertools.product(["redis", "etcd"], OUTAGES))
    print("| store | outage | driver | `acquire()` | `get_members` | held lock | membership |")
    print("|---|---|---|---|---|---|---|")
    with ThreadPoolExecutor(len(cases)) as pool:
        print(*pool.map(rows, *zip(*cases)), sep="\n", flush=True)
    # The threads of tooz's drivers would wait for their servers.
    os._exit(0)


if __name__ == "__main__":
    main()
