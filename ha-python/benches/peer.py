"""A worker of hatk with prefetching and empty handlers, on `tasks` or `threads`.

It takes the commands of ha-toolkit/benches/peers/library.rs.
"""

from __future__ import annotations

import asyncio
import os
import sys
import threading
import time
from typing import Any

import hatk

PREFETCH = 500
"""As much as the local queue of graphile-worker."""
IDLE = 0.5
"""A worker that has had no item for this many seconds takes the queue for empty."""


def on_threads(url: str, ttl: int, queue: str, concurrency: int) -> list[float]:
    calls: list[float] = []

    def handler(_: hatk.Attempt[Any]) -> None:
        calls.append(time.time())

    with hatk.connect(url, node="threads", ttl=ttl) as node:
        items = node.work_set(queue, prefetch=PREFETCH)
        runner = threading.Thread(target=lambda: items.run(handler, concurrency))
        runner.start()
        before = -1
        while before != (before := len(calls)):
            time.sleep(IDLE)
        node.stop(ttl)
        runner.join()
    return calls


async def on_tasks(url: str, ttl: int, queue: str, concurrency: int) -> list[float]:
    calls: list[float] = []

    async def handler(_: hatk.Attempt[Any]) -> None:
        calls.append(time.time())

    async with hatk.connect(url, node="tasks", ttl=ttl) as node:
        items = node.work_set(queue, prefetch=PREFETCH)
        runner = asyncio.ensure_future(items.run(handler, concurrency))
        before = -1
        while before != (before := len(calls)):
            await asyncio.sleep(IDLE)
        node.stop(ttl)
        await runner
    return calls


def main(mode: str, url: str, ttl: int) -> None:
    with hatk.connect(url, node=f"producer-{os.getpid()}", ttl=ttl) as node:
        for line in sys.stdin:
            answer, (command, *words) = "ok", line.split()
            if command == "fill":
                items = (hatk.Item(f"item-{number:08}", number) for number in range(int(words[1])))
                node.work_set(words[0]).add_all(items)
            elif command == "work":
                work = (url, ttl, words[0], int(words[1]))
                calls = on_threads(*work) if mode == "threads" else asyncio.run(on_tasks(*work))
                answer = f"{len(calls)} {min(calls, default=0)} {max(calls, default=0)}"
            elif command == "left":
                stats = node.work_set(words[0]).stats()
                answer = str(stats.ready + stats.claimed + stats.dead)
            elif command != "connect":
                sys.exit(f"unknown command {line!r}")
            print(answer, flush=True)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
