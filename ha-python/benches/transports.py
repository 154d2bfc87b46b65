"""The two transports for etcd against each other, on one server in one run.

This needs a build with `etcd-client`, such as the wheel of `cargo xtask dist`:

    export PYTHONPATH=ha-python/tests HA_TEST_TOOLS=$PWD/target/tools/bin
    python ha-python/benches/transports.py
"""

from __future__ import annotations

import asyncio
import functools
import statistics
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import workers

import hatk
import servers

ROUNDS, SECONDS = 15, 0.5
TRANSPORTS = "etcd-client", "own"


async def locks(url: str, tasks: int) -> float:
    """Locks and releases per second. Each task has a lock of its own."""

    async def repeat(name: str) -> int:
        mutex, count = node.mutex(name), 0
        while time.perf_counter() - start < SECONDS:
            async with mutex:
                count += 1
        return count

    async with hatk.connect(url) as node:
        start = time.perf_counter()
        counts = await asyncio.gather(*(repeat(f"lock-{task}") for task in range(tasks)))
        return sum(counts) / (time.perf_counter() - start)


def compare(name: str, url: str, rate: Callable[[str], float]) -> None:
    def measure(number: int) -> list[float]:
        order = TRANSPORTS[:: -1 if number % 2 else 1]
        rates = {transport: rate(f"{url}?client={transport}") for transport in order}
        return [rates[transport] for transport in TRANSPORTS]

    rounds = [measure(number) for number in range(ROUNDS)]
    crate, own = map(statistics.median, zip(*rounds))
    low, ratio, high = statistics.quantiles((a / b for a, b in rounds), n=4)
    print(f"{name}: {crate:.0f} a second with etcd-client, {own:.0f} with the built-in client")
    print(f"  ratio {ratio:.2f}, quartiles {low:.2f} and {high:.2f}", flush=True)


def lock_rate(tasks: int, url: str) -> float:
    return asyncio.run(locks(url, tasks))


def main() -> None:
    with tempfile.TemporaryDirectory() as folder, servers.start("etcd", Path(folder)) as server:
        compare("one lock", server.url, functools.partial(lock_rate, 1))
        compare("64 locks", server.url, functools.partial(lock_rate, 64))
        compare("items", server.url, lambda url: workers.cost("hatk_asyncio", url, 100).rate)


if __name__ == "__main__":
    main()
