"""The roll-out of ../rollout.rs with kazoo's SetPartitioner.

It prints the starts of all partitions, and their seconds without an owner.
"""

from __future__ import annotations

import sys
import threading
import time

from kazoo.client import KazooClient  # type: ignore[import-not-found]

ADDRESS = sys.argv[1]
MEMBERS, PARTITIONS, PAUSE = map(int, sys.argv[2:])

stopped = dict.fromkeys(range(PARTITIONS), 0.0)
gaps: list[float] = []


class Member(threading.Thread):
    def __init__(self, number: int) -> None:
        super().__init__(name=f"member-{number:02}", daemon=True)
        self.stopping = threading.Event()
        self.start()

    def run(self) -> None:
        client = KazooClient(ADDRESS)
        client.start()
        share = client.SetPartitioner(
            "/kazoo", range(PARTITIONS), identifier=self.name, time_boundary=1
        )
        while not self.stopping.wait(0.005):
            if share.release:
                share.release_set()
            elif share.acquired:
                owned = list(share)
                gaps.extend(time.monotonic() - stopped.pop(number) for number in owned)
                while share.acquired and not self.stopping.wait(0.005):
                    pass
                stopped.update(dict.fromkeys(owned, time.monotonic()))
        share.finish()
        client.stop()


def settle() -> None:
    time.sleep(PAUSE)
    deadline = time.monotonic() + 60
    while stopped:
        if time.monotonic() > deadline:
            sys.exit(f"{len(stopped)} partitions have had no owner for a minute")
        time.sleep(0.01)


def main() -> None:
    members = [Member(number) for number in range(MEMBERS)]
    settle()
    gaps.clear()
    for old in range(MEMBERS):
        members.append(Member(MEMBERS + old))
        settle()
        members[old].stopping.set()
        members[old].join()
        settle()
    print(len(gaps), sum(gaps), flush=True)


if __name__ == "__main__":
    main()
