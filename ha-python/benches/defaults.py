"""Python and `hactl` with default options, beside what a user would type instead.

`cargo xtask bench defaults` runs this with the path of `hactl`, and the folder that has the
package of the last release. No process is pinned to a core.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

import redis
from interfaces import HANDLERS, Hactl, calls_in_python, new_name, timed

import hatk
import servers

ROUNDS = 9
CALLS, COMMANDS, ITEMS = 1_000, 200, 4_000


def compare(
    figure: str, target: float, count: int, ours: Callable[[], float], theirs: Callable[[], float]
) -> None:
    """Both return the time of `count` operations. A first round warms up."""
    rounds = [(ours(), theirs()) for _ in range(ROUNDS + 1)][1:]
    ratios = sorted(our_time / their_time for our_time, their_time in rounds)
    own, other = (statistics.median(times) / count * 1e6 for times in zip(*rounds))
    print(f"{figure}: {own:,.0f} µs beside {other:,.0f}, {ratios[0]:.2f} to {ratios[-1]:.2f}")
    print(f"figure {figure} {statistics.median(ratios):.2f} x target <= {target}", flush=True)


def repeated(count: int, call: Callable[[str], object]) -> Callable[[], float]:
    return lambda: timed(lambda: [call(new_name()) for _ in range(count)])


@contextlib.contextmanager
def started(store: str) -> Iterator[servers.Server]:
    with tempfile.TemporaryDirectory() as folder, servers.start(store, Path(folder)) as server:
        yield server


def on_redis(program: str) -> None:
    def xargs() -> None:
        command = ["xargs", "-n", "1", "-P", str(HANDLERS), "true"]
        subprocess.run(command, input=b"item\n" * COMMANDS, check=True)

    def their_lock(name: str) -> None:
        lock = client.lock(name, timeout=10)
        lock.acquire()
        lock.release()

    def ours(work: str) -> Callable[[], float]:
        return lambda: calls_in_python(server.url, work, CALLS)

    with started("redis") as server, redis.Redis("127.0.0.1", server.port) as client:
        hactl = Hactl(program, server.url)
        compare(
            "hactl.redis.commands",
            2,
            COMMANDS,
            lambda: hactl.items("items", COMMANDS),
            lambda: timed(xargs),
        )
        their_put = repeated(CALLS, lambda name: client.set(name, 1))
        compare("python.redis.put", 2, CALLS, ours("put"), their_put)
        compare("python.redis.lock", 1, CALLS, ours("mutex"), repeated(CALLS, their_lock))


def on_etcd(program: str) -> None:
    def their_lock(name: str) -> None:
        command = [etcdctl, f"--endpoints=127.0.0.1:{server.port}", "lock", name, "true"]
        subprocess.run(command, check=True)

    etcdctl = shutil.which("etcdctl", path=os.environ["HA_TEST_TOOLS"]) or "etcdctl"
    with started("etcd") as server:
        hactl = Hactl(program, server.url)
        count = 20
        ours = repeated(count, lambda name: hactl.run(f"run --lock {name} -- true"))
        compare("hactl.etcd.lock", 0.5, count, ours, repeated(count, their_lock))


def on_postgres(released: str) -> None:
    def worker(site: str, server: servers.Server) -> Callable[[], float]:
        def measure() -> float:
            work = f"print(interfaces.items_in_python({server.url!r}, 'items', {ITEMS}, 16))"
            path = os.pathsep.join([site, str(Path(__file__).parent), os.environ["PYTHONPATH"]])
            command = [sys.executable, "-c", f"import interfaces; {work}"]
            return float(subprocess.check_output(command, env={**os.environ, "PYTHONPATH": path}))

        return measure

    # In a shared database, the release would call the SQL functions of the working tree.
    with started("postgres") as server, started("postgres") as older:
        current = str(Path(hatk.__file__).parent.parent)
        compare(
            "python.postgres.items", 0.5, ITEMS, worker(current, server), worker(released, older)
        )


if __name__ == "__main__":
    print(f"figure hactl.size {Path(sys.argv[1]).stat().st_size / 1e6:.1f} MB target <= 30")
    on_redis(sys.argv[1])
    on_etcd(sys.argv[1])
    on_postgres(sys.argv[2])
