"""Fills a queue, works it off with empty handlers, and prints what that cost.

    contenders.py NAME URL ITEMS CONCURRENCY

The line has the items per second, and the microseconds of processor time for each. Both count from
the first handler to the last. `workers.py` starts this once for each round.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import hatk

name, url = sys.argv[1:3]
ITEMS, CONCURRENCY = map(int, sys.argv[3:])
QUEUE = uuid.uuid4().hex
calls, began = itertools.count(1), [0.0, 0.0]


def handle(_: object = None) -> None:
    call = next(calls)
    if call == 1:
        began[:] = time.perf_counter(), time.process_time()
    elif call == ITEMS:
        seconds, processor = time.perf_counter() - began[0], time.process_time() - began[1]
        os.write(1, f"{ITEMS / seconds} {processor / ITEMS * 1e6}\n".encode())
        os._exit(0)


async def handle_async(_: object) -> None:
    handle()


def filled_node() -> hatk.Node:
    node = hatk.connect(url, namespace=QUEUE).open()
    node.work_set("items").add_all(map(hatk.Item, range(ITEMS)))
    return node


def hatk_threads() -> None:
    filled_node().work_set("items").run(handle, CONCURRENCY)


def hatk_asyncio() -> None:
    asyncio.run(filled_node().as_async().work_set("items").run(handle_async, CONCURRENCY))


def executor() -> None:
    with ThreadPoolExecutor(CONCURRENCY) as pool:
        list(pool.map(handle, range(ITEMS)))


def dramatiq() -> None:
    from dramatiq import Worker, actor
    from dramatiq.brokers.redis import RedisBroker

    broker = RedisBroker(url=url, namespace=QUEUE)
    task = actor(handle, broker=broker)
    for _ in range(ITEMS):
        task.send()
    Worker(broker, worker_threads=CONCURRENCY).start()
    threading.Event().wait()


def celery() -> None:
    from celery import Celery

    app = Celery(broker=url)
    # With the default of four, its pool of threads waits for the next poll most of the time.
    app.conf.update(task_default_queue=QUEUE, task_ignore_result=True, worker_prefetch_multiplier=0)
    task = app.task(handle)
    for _ in range(ITEMS):
        task.delay()
    quiet = ["--without-gossip", "--without-mingle", "--without-heartbeat", "--loglevel=ERROR"]
    app.worker_main(["--quiet", "worker", "--pool=threads", f"--concurrency={CONCURRENCY}", *quiet])


def arq() -> None:
    from arq import Worker, create_pool
    from arq.connections import RedisSettings

    async def main() -> None:
        pool: Any = await create_pool(RedisSettings.from_dsn(url), default_queue_name=QUEUE)
        for _ in range(ITEMS):
            await pool.enqueue_job("handle_async")
        # By default it pauses for half a second after each hundred jobs.
        options = {"max_jobs": CONCURRENCY, "poll_delay": 0, "keep_result": 0}
        await Worker([handle_async], redis_pool=pool, queue_name=QUEUE, **options).async_run()

    asyncio.run(main())


CONTENDERS = (hatk_threads, hatk_asyncio, executor, dramatiq, celery, arq)
{contender.__name__: contender for contender in CONTENDERS}[name]()
