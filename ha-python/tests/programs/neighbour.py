"""Holds a lock with crash detection, and obeys one command from its input."""

import ctypes
import os
import sys
import threading
import time

import hatk

PR_SET_DUMPABLE = 4


def end_main_thread():
    threading.Thread(target=time.sleep, args=(600,)).start()
    ctypes.CDLL(None).pthread_exit(None)


def fork():
    """The first child exits, and the second outlives this process."""
    for seconds in (0, 10):
        if os.fork() == 0:
            time.sleep(seconds)
            os._exit(0)
    os.wait()


url, namespace, name, *user = sys.argv[1:]
node = hatk.connect(url, namespace=namespace, node=name, ttl=120, crash_detection=True)
if user:
    # The interpreter may be in a folder that only root can read, so all imports come first.
    os.setgroups([])
    os.setgid(int(user[0]))
    os.setuid(int(user[0]))
    ctypes.CDLL(None).prctl(PR_SET_DUMPABLE, 1, 0, 0, 0)
with node as opened, opened.mutex(name):
    print(os.getpid())
    command = sys.stdin.readline().strip()
    if command == "exec":
        os.execv("/bin/sleep", ["sleep", "600"])
    {"end-main-thread": end_main_thread, "fork": fork, "segfault": lambda: ctypes.string_at(0)}[
        command
    ]()
    print("done")
    time.sleep(600)
