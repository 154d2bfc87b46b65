"""Each recipe through Rust, Python and `hactl`, with default options, at two sizes.

`cargo xtask bench interfaces [STORE]...` builds all three for release, and runs this with the paths
of the Rust program and of `hactl` in front of the stores.
"""

from __future__ import annotations

import functools
import itertools
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import hatk
import servers

SIZES = 20, 200
ROUNDS = 3
HANDLERS, KEYS = 8, 10
ITEMS = "items", "keys", "tolerance"

# The arguments of one command for each work. `{new}` is another name each time.
COMMANDS = {
    "mutex": "run --lock {new} -- true",
    "read": "run --read {new} -- true",
    "permit": "run --permit {new}=1/3 -- true",
    "slot": "run --slot {new}/3 -- true",
    "election": "run --lead {new} -- true",
    "group": "run --join {new} -- true",
    "job": "run --job {new} --once-per 1h -- true",
    "rate": "rate acquire {name} 1000000/s",
    "put": "store put {name} {new} 1",
    "add": "work-set add {name} {new} 1",
}
WORKS = *COMMANDS, "publish", "partitions", *ITEMS

_numbers = itertools.count()


def new_name() -> str:
    return f"bench-{os.getpid()}-{next(_numbers)}"


def timed(work: Callable[[], object]) -> float:
    start = time.perf_counter()
    work()
    return time.perf_counter() - start


def until_called(
    node: hatk.Node[Any], count: int, run: Callable[[Callable[[], None]], None]
) -> float:
    """The time until the work in `run` has reported `count` calls. It then stops the node."""
    calls, done = itertools.count(1), threading.Event()

    def called() -> None:
        if next(calls) == count:
            done.set()

    runner = threading.Thread(target=run, args=(called,))
    start = time.perf_counter()
    runner.start()
    is_done = done.wait(120)
    elapsed = time.perf_counter() - start
    node.stop(10)
    runner.join()
    if not is_done:
        raise TimeoutError(f"the work was not called {count} times")
    return elapsed


def items_in_python(url: str, work: str, count: int, handlers: int = HANDLERS) -> float:
    with hatk.connect(url) as node:
        queue = filled(node, work, new_name(), count)
        return until_called(node, count, lambda called: queue.run(lambda _: called(), handlers))


def filled(node: hatk.Node[Any], work: str, name: str, count: int) -> hatk.WorkSet[Any]:
    queue = node.work_set(name)
    if work == "keys":
        queue.enable_keys()
        queue.set_default_key_limit(2)
    if work == "tolerance":
        queue.set_outage_tolerance("1m")
    keys = (str(number % KEYS) if work == "keys" else None for number in range(count))
    queue.add_all(hatk.Item(str(number), number, key=key) for number, key in enumerate(keys))
    return queue


def partitions_in_python(url: str, count: int) -> float:
    def run(called: Callable[[], None]) -> None:
        def own(partition: hatk.Partition[Any]) -> None:
            called()
            partition.wait_revoked()

        node.partitions(new_name(), count).run(own)

    with hatk.connect(url) as node:
        return until_called(node, count, run)


def calls_in_python(url: str, work: str, count: int) -> float:
    with hatk.connect(url) as node:
        name = new_name()
        values, queue = node.store.documents(name), node.work_set(name)
        registry, rate = node.registry(name), node.rate_limit(name, "1000000/s")
        calls: dict[str, Callable[[str], object]] = {
            "mutex": lambda new: node.mutex(new).acquire().release(),
            "read": lambda new: node.rw_lock(new).read().acquire().release(),
            "permit": lambda new: node.semaphore(new, 3).acquire().release(),
            "slot": lambda new: node.slots(new, 3).acquire().release(),
            "election": lambda new: node.election(new).campaign().release(),
            "group": lambda new: node.group(new).join().leave(),
            "job": lambda new: node.job(new, every="1h").next().finish(),
            "rate": lambda _: rate.acquire(),
            "put": lambda new: values.put(new, 1),
            "publish": lambda new: registry.publish(new, "10.0.0.1:80"),
            "add": lambda new: queue.add(new, 1),
        }
        return timed(lambda: [calls[work](f"{name}-{number}") for number in range(count)])


def in_python(url: str, work: str, count: int) -> float:
    if work in ITEMS:
        return items_in_python(url, work, count)
    if work == "partitions":
        return partitions_in_python(url, count)
    return calls_in_python(url, work, count)


def in_rust(program: str, url: str, work: str, count: int) -> float:
    command = [program, url, work, new_name(), str(count)]
    return float(subprocess.run(command, stdout=subprocess.PIPE, check=True, timeout=120).stdout)


@dataclass(frozen=True)
class Hactl:
    program: str
    url: str

    def command(self, arguments: str) -> list[str]:
        return [self.program, "--quiet", "--url", self.url, *arguments.split()]

    def run(self, arguments: str) -> None:
        # With a timeout, Python would poll for the exit.
        subprocess.run(self.command(arguments), stdout=subprocess.DEVNULL, check=True)

    def items(self, work: str, count: int) -> float:
        name = new_name()
        with hatk.connect(self.url) as node:
            filled(node, work, name, count)
        worker = f"work-set run {name} --parallel {HANDLERS} --until-drained -- true"
        return timed(lambda: self.run(worker))

    def partitions(self, count: int) -> float:
        command = self.command(f"run --partitions {new_name()}/{count} -- sh -c")
        start = time.perf_counter()
        with subprocess.Popen([*command, "echo; exec sleep 60"], stdout=subprocess.PIPE) as process:
            assert process.stdout is not None
            started = process.stdout.read(count)
            elapsed = time.perf_counter() - start
            process.terminate()
        if len(started) < count:
            raise RuntimeError(f"only {len(started)} of {count} commands have started")
        return elapsed

    def time(self, work: str, count: int) -> float | None:
        """`None` for a registry: its entries live as long as their process."""
        if work in ITEMS:
            return self.items(work, count)
        if work == "partitions":
            return self.partitions(count)
        if work not in COMMANDS:
            return None
        name = new_name()
        start = time.perf_counter()
        for number in range(count):
            self.run(COMMANDS[work].format(name=name, new=f"{name}-{number}"))
        return time.perf_counter() - start


def microseconds(time_of: Callable[[str, int], float | None], work: str, count: int) -> str:
    times = [time for _ in range(ROUNDS) if (time := time_of(work, count)) is not None]
    return f"{statistics.median(times) / count * 1e6:,.0f}" if times else "–"


def main(rust: str, hactl: str, *stores: str) -> None:
    for store in stores:
        with tempfile.TemporaryDirectory() as folder, servers.start(store, Path(folder)) as server:
            interfaces: dict[str, Callable[[str, int], float | None]] = {
                "Rust": functools.partial(in_rust, rust, server.url),
                "Python": functools.partial(in_python, server.url),
                "`hactl`": Hactl(hactl, server.url).time,
            }
            columns = list(itertools.product(interfaces, SIZES))
            print(f"\n| {store}, µs each |", *(f"{name}, {size} |" for name, size in columns))
            print("|---" * (len(columns) + 1) + "|")
            for work in WORKS:
                cells = (microseconds(interfaces[name], work, size) for name, size in columns)
                print(f"| {work} |", *(f"{cell} |" for cell in cells), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
