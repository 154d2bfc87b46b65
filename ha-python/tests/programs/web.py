"""A web application that starts its coordinator before gunicorn forks the workers."""

import os
import time

from tooz import coordination

coordinator = coordination.get_coordinator(os.environ["TOOZ_URL"], b"web", lock_timeout=60)
coordinator.start(start_heart=True)
coordinator.get_lock(b"master").acquire()


def application(_, start_response):
    with coordinator.get_lock(b"request") as lock:
        time.sleep(0.005)
        start_response("200 OK", [])
        return [b"%d" % lock.token]
