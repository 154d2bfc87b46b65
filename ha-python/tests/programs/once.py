"""A test that misbehaves in its first run. `cargo xtask ci retries` checks when it is retried."""

import asyncio
import os
import threading
from pathlib import Path

import support


def test_a_lock_has_one_holder(request, monkeypatch):
    file = Path(os.environ["HA_TEST_ONCE"])
    defect = file.read_text()
    file.write_text("")
    monkeypatch.setattr(support, "PATIENCE", 0.05)
    lock = threading.Semaphore(1 if defect in ("", "stall", "loss") else 2)
    lock.acquire()

    def contend(message="two nodes hold the lock"):
        assert not lock.acquire(blocking=False), message

    async def contend_in_a_task():
        contend()

    async def ignore_a_task():
        await asyncio.wait([asyncio.create_task(contend_in_a_task())])

    if defect == "thread":
        support.in_thread(contend).exception()
    elif defect == "task":
        asyncio.run(ignore_a_task())
    elif defect == "teardown":
        request.addfinalizer(contend)
    elif defect == "quotation":
        contend("timeouts.TimedOut: the condition has never held")
    elif defect == "loss":
        request.applymarker("final")
    else:
        contend()
    support.until(lambda: not defect)
