"""The rate of locks through tooz: this driver against tooz's own, on one server in one run.

`cargo xtask bench python [STORE ..]` builds the package for release, and runs this.
"""

from __future__ import annotations

import statistics
import sys
import tempfile
import time
from pathlib import Path

from tooz import coordination

import servers

ROUNDS, SECONDS = 9, 1.0
# The URL of tooz's own driver, and the ratio that this one has to reach.
PEERS = {
    "redis": ("redis://127.0.0.1:{}", ">= 0.5"),
    "etcd": ("etcd3+http://127.0.0.1:{}?api_version=v3", "> 1"),
    "zk": ("zookeeper://127.0.0.1:{}", "> 1"),
}


def rate(coordinator: coordination.CoordinationDriver) -> float:
    """Locks and releases per second, each with a new lock object as services make them."""
    count, start = 0, time.perf_counter()
    while (elapsed := time.perf_counter() - start) < SECONDS:
        with coordinator.get_lock(b"benchmark"):
            count += 1
    return count / elapsed


def measure(store: str, server: servers.Server) -> None:
    peer_url, target = PEERS[store]
    urls = f"ha+{server.url}", peer_url.format(server.port)
    ours, theirs = (coordination.get_coordinator(url, b"benchmark") for url in urls)
    for coordinator in (ours, theirs):
        coordinator.start(start_heart=True)
        rate(coordinator)
    rounds = [(rate(ours), rate(theirs)) for _ in range(ROUNDS)]
    for coordinator in (ours, theirs):
        coordinator.stop()
    our_rate, their_rate = map(statistics.median, zip(*rounds))
    print(f"{store}: {our_rate:.0f} locks a second, and {their_rate:.0f} with tooz's own driver")
    ratio = statistics.median(our / their for our, their in rounds)
    print(f"figure python.{store}.lock_rate {ratio:.2f} x target {target}", flush=True)


def main(stores: list[str]) -> None:
    if unknown := set(stores) - set(PEERS):
        sys.exit(f"unknown store {unknown.pop()}; there are {', '.join(PEERS)}")
    for store in stores or PEERS:
        with tempfile.TemporaryDirectory() as folder, servers.start(store, Path(folder)) as server:
            measure(store, server)


if __name__ == "__main__":
    main(sys.argv[1:])
