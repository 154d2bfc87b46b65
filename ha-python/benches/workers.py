"""The workers of hatk against Dramatiq, Celery, arq and a pool of threads, in one run.

`cargo xtask bench peers python` builds the package for release, and runs this. The argument is the
folder of `results.jsonl`.
"""

from __future__ import annotations

import json
import os
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

import servers

ROUNDS = 9
# Dramatiq's default number of threads, and arq's of tasks.
THREADS, TASKS = 8, 10
# So many items take each contender about a second.
ITEMS = {"dramatiq": 2_000, "celery": 1_000, "arq": 1_000}
OTHER_ITEMS = 10_000


class Cost(NamedTuple):
    rate: float
    microseconds: float


def cost(name: str, url: str, concurrency: int) -> Cost:
    script, items = Path(__file__).with_name("contenders.py"), ITEMS.get(name, OTHER_ITEMS)
    command = [sys.executable, "-W", "ignore", str(script), name, url, str(items), str(concurrency)]
    output = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=300)
    return Cost(*map(float, output.stdout.split()))


def alternate(urls: dict[str, str], concurrency: int) -> dict[str, list[Cost]]:
    rounds = [[cost(name, url, concurrency) for name, url in urls.items()] for _ in range(ROUNDS)]
    costs = {name: list(column) for name, column in zip(urls, zip(*rounds))}
    for name, column in costs.items():
        rate, microseconds = map(statistics.median, zip(*column))
        print(f"{name} with {concurrency}: {rate:.0f} items a second, {microseconds:.0f} µs each")
    return costs


def compare_rates(server: servers.Server, ours: str, peers: list[str], concurrency: int) -> str:
    """Returns the line for `results.jsonl`."""
    urls = {ours: server.url, **dict.fromkeys(peers, f"redis://127.0.0.1:{server.port}")}
    costs = alternate(urls, concurrency)
    for peer in peers:
        ratio = statistics.median(a.rate / b.rate for a, b in zip(costs[ours], costs[peer]))
        print(f"figure python.redis.items.{peer} {ratio:.2f} x target >= 3", flush=True)
    series = [{"library": name, "figures": [it.rate for it in costs[name]]} for name in costs]
    return json.dumps({"part": ours, "store": "redis", "series": series}) + "\n"


def compare_processor_time() -> None:
    ours, pool = alternate({"hatk_threads": "memory:", "executor": ""}, THREADS).values()
    ratio = statistics.median(a.microseconds / b.microseconds for a, b in zip(ours, pool))
    print(f"figure python.memory.item_time {ratio:.2f} x target <= 3", flush=True)


def main(results: Path) -> None:
    # A process inherits the cores of its parent.
    cores = sorted(os.sched_getaffinity(0))[:2]
    os.sched_setaffinity(0, cores[:1])
    with tempfile.TemporaryDirectory() as folder, servers.start("redis", Path(folder)) as server:
        os.sched_setaffinity(0, cores[-1:])
        compare_processor_time()
        lines = [
            compare_rates(server, "hatk_threads", ["dramatiq", "celery"], THREADS),
            compare_rates(server, "hatk_asyncio", ["arq"], TASKS),
        ]
    results.mkdir(parents=True, exist_ok=True)
    with (results / "results.jsonl").open("a") as file:
        file.writelines(lines)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
