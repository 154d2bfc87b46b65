"""Lets 200 green threads wait for one lock, whose holder sleeps. A wait that blocks hangs this."""

import importlib
import logging
import sys
import threading

name, patching, url, namespace = sys.argv[1:]
library = importlib.import_module(name)
patch = (
    library.monkey_patch
    if name == "eventlet"
    else importlib.import_module("gevent.monkey").patch_all
)
if patching == "before":
    patch()
hatk = importlib.import_module("hatk")
if patching == "after":
    patch()

with hatk.connect(url, namespace=namespace, ttl=60) as node:
    lock, inside, tokens = node.mutex("count"), [], set()

    def turn():
        with lock as grant:
            inside.append(grant)
            assert grant.wait_lost(0.001) is None
            library.sleep(0)
            assert inside == [grant]
            tokens.add(inside.pop().token)

    # One that is killed while it waits leaves the queue.
    with lock:
        killed = library.spawn(lock.acquire)
        library.sleep(0.01)
        killed.kill()
    for thread in [library.spawn(turn) for _ in range(200)]:
        thread.wait() if name == "eventlet" else thread.get()
    print(len(tokens), "turns")

    def handle(attempt):
        library.sleep(0.001)
        if attempt.number == 1:
            raise library.Timeout

    # The timeouts of both libraries are no `Exception`.
    logging.disable()
    work = node.work_set("mails", backoff=0.01)
    work.add_all(map(hatk.Item, range(50)))
    runner = threading.Thread(target=work.run, args=(handle, 10))
    runner.start()
    print(work.wait_drained().done, "items")
    node.stop()
    runner.join()
