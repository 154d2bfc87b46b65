"""A worker of hatk with threads, prefetching and empty handlers.

It takes the commands of ha-toolkit/benches/peers/library.rs.
"""

from __future__ import annotations

import sys
import threading
import time
from typing import Any

import hatk

IDLE = 0.5
"""A worker that has had no item for this many seconds takes the queue for empty."""


def work(url: str, ttl: int, queue: str, concurrency: int) -> str:
    calls: list[float] = []

    def handler(_: hatk.Attempt[Any]) -> None:
        calls.append(time.time())

    with hatk.connect(url, node="worker", ttl=ttl) as node:
        items = node.work_set(queue, prefetch=200)
        runner = threading.Thread(target=lambda: items.run(handler, concurrency))
        runner.start()
        before = -1
        while before != (before := len(calls)):
            time.sleep(IDLE)
        node.stop(ttl)
        runner.join()
    return f"{len(calls)} {min(calls, default=0)} {max(calls, default=0)}"


def main(url: str, ttl: int) -> None:
    with hatk.connect(url, node="producer", ttl=ttl) as node:
        for line in sys.stdin:
            answer, (command, *words) = "ok", line.split()
            if command == "fill":
                items = (hatk.Item(f"item-{number:08}", number) for number in range(int(words[1])))
                node.work_set(words[0]).add_all(items)
            elif command == "work":
                answer = work(url, ttl, words[0], int(words[1]))
            elif command == "left":
                stats = node.work_set(words[0]).stats()
                answer = str(stats.ready + stats.claimed + stats.dead)
            elif command != "connect":
                sys.exit(f"unknown command {line!r}")
            print(answer, flush=True)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
