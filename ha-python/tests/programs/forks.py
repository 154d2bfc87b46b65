"""Forks again and again, while the process holds grants and another thread takes a lock."""

import faulthandler
import gc
import logging
import os
import signal
import sys
import threading
import warnings

import hatk

url, namespace, count = sys.argv[1], sys.argv[2], int(sys.argv[3])
warnings.filterwarnings("ignore", ".*use of fork", DeprecationWarning)
# The toolkit warns of old servers, and the test takes any such output for a failure.
logging.getLogger("hatk").addHandler(logging.NullHandler())
node = hatk.connect(url, namespace=namespace, ttl=60).open()
events, lock = node.events(), node.mutex("free")
inherited = [node.mutex("kept").acquire(), node.election("timers").campaign()]
membership = node.group("api").join()
incarnation, is_done = membership.incarnation, threading.Event()


def keep_busy():
    while not is_done.is_set():
        with lock:
            pass


def child(connects):
    # A child that hangs prints where, and dies. It would otherwise keep the pipes of the test open.
    faulthandler.register(signal.SIGALRM, chain=True)
    signal.alarm(120)
    assert [grant.loss for grant in inherited] == ["forked", "forked"]
    for refused in (lock.acquire, events.next, node.health):
        try:
            refused()
            raise AssertionError("the child has used the node of its parent")
        except hatk.Forked:
            pass
    inherited.pop().release()
    inherited.clear()
    membership.leave()
    node.close()
    if not connects:
        return
    gc.collect()
    try:
        with hatk.connect(url, namespace=namespace) as own:
            assert own.mutex("kept").try_acquire() is None
    except hatk.Error as error:
        assert url.startswith("local:") and "fork" in str(error), error


busy = threading.Thread(target=keep_busy)
busy.start()
try:
    for number in range(count):
        if (pid := os.fork()) == 0:
            child(connects=number % 10 == 0)
            # Some children end as programs do, which frees all that they have inherited.
            (sys.exit if number % 10 == 1 else os._exit)(0)
        assert os.waitpid(pid, 0)[1] == 0
finally:
    is_done.set()
busy.join()

with hatk.connect(url, namespace=namespace, node="witness") as witness:
    assert all(grant.is_valid for grant in inherited)
    assert witness.mutex("kept").try_acquire() is None
    assert witness.election("timers").leader().term == inherited[1].token
    assert witness.group("api").members()[node.name].incarnation == incarnation
print(count, "forks")
