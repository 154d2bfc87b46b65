"""The locks of redis-py and of tooz. The first argument names one of the two.

It takes the commands of ../library.rs.
"""

from __future__ import annotations

import os
import sys
import threading
import time
from typing import Protocol


class Lock(Protocol):
    def acquire(self) -> object: ...
    def release(self) -> object: ...


class Client(Protocol):
    def lock(self, name: str) -> Lock: ...
    def hold(self, name: str) -> None: ...
    def stop(self) -> None: ...


class RedisPy:
    def __init__(self, url: str, ttl: int) -> None:
        import redis

        self.redis, self.ttl = redis.Redis.from_url(url), ttl
        self.stopped = threading.Event()
        self.held: Lock | None = None
        self.redis.ping()

    def lock(self, name: str) -> Lock:
        lock: Lock = self.redis.lock(f"redis-py/{name}", timeout=self.ttl)
        return lock

    def hold(self, name: str) -> None:
        """redis-py leaves the renewals to its user."""
        lock = self.redis.lock(f"redis-py/{name}", timeout=self.ttl, thread_local=False)
        lock.acquire()
        self.held = lock

        def renew() -> None:
            while not self.stopped.wait(self.ttl / 3):
                lock.reacquire()

        threading.Thread(target=renew, daemon=True).start()

    def stop(self) -> None:
        self.stopped.set()
        if self.held is not None:
            self.held.release()
        self.redis.close()


class Tooz:
    def __init__(self, url: str, ttl: int) -> None:
        from tooz import coordination

        member = f"member-{os.getpid()}".encode()
        self.coordinator = coordination.get_coordinator(url, member, timeout=ttl)
        self.coordinator.start(start_heart=True)
        self.held: Lock | None = None

    def lock(self, name: str) -> Lock:
        return self.coordinator.get_lock(name.encode())

    def hold(self, name: str) -> None:
        self.held = self.lock(name)
        self.held.acquire()

    def stop(self) -> None:
        if self.held is not None:
            self.held.release()
        self.coordinator.stop()


def pairs(client: Client, millis: int) -> str:
    """Each pair has a new lock object, as services make them."""
    count, started = 0, time.perf_counter()
    while (seconds := time.perf_counter() - started) < millis / 1000:
        lock = client.lock("lock-0")
        lock.acquire()
        lock.release()
        count += 1
    return f"{count} {seconds}"


def main(library: str, url: str, ttl: str) -> None:
    client: Client
    for line in sys.stdin:
        answer = "ok"
        match line.split():
            case ["connect"]:
                client = Tooz(url, int(ttl)) if library == "tooz" else RedisPy(url, int(ttl))
            case ["locks", "1", millis]:
                answer = pairs(client, int(millis))
            case ["acquire", name]:
                client.hold(name)
            case ["stop"]:
                client.stop()
            case _:
                sys.exit(f"unknown command {line!r}")
        print(answer, flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
