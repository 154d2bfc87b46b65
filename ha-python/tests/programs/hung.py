"""Takes a lock of tooz, and then hangs: in the interpreter, or in the hub of eventlet."""

import ctypes
import sys

if sys.argv[2] == "hub":
    import eventlet

    eventlet.monkey_patch()

from tooz import coordination

coordinator = coordination.get_coordinator(sys.argv[1], b"hung", lock_timeout=1)
coordinator.start()
lock = coordinator.get_lock(b"deploy")
lock.acquire()
print("held")
# Only `PyDLL` keeps the interpreter's lock. The call returns when the test sends a byte.
library = ctypes.CDLL(None) if sys.argv[2] == "hub" else ctypes.PyDLL(None)
library.read(0, ctypes.create_string_buffer(1), 1)
print(lock.loss, lock.release())
print(lock.acquire())
