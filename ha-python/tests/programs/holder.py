"""Holds a lock until it is lost, and then writes nevertheless."""

import logging
import sys

import hatk

logging.disable()
url, namespace, ttl = sys.argv[1:]
with hatk.connect(url, namespace=namespace, node="holder", ttl=float(ttl)) as node:
    try:
        with node.mutex("deploy") as grant:
            print(grant.token)
            grant.wait_lost()
            node.mutex("needs-a-session").acquire()
            try:
                node.store["cursors"].create("late", b"", fence=grant.fence)
            except hatk.Lost:
                print("write refused")
    except hatk.Lost:
        print("block lost")
