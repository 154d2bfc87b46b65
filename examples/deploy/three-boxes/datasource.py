"""A datasource that takes five seconds to start, and then reports the load."""

import json
import os
import sys
import threading
import time
from socketserver import BaseRequestHandler, TCPServer
from urllib.request import Request, urlopen

USER = {"Authorization": f"Bearer {os.environ.get('PLATFORM_KEY', 'none')}"}

time.sleep(5)
TCPServer.allow_reuse_address = True
health = TCPServer(("127.0.0.1", 9200), BaseRequestHandler)
threading.Thread(target=health.serve_forever, daemon=True).start()

while True:
    report = {"load": os.getloadavg()[0], "token": int(os.environ["HA_TOKEN"])}
    url, body = f"{sys.argv[1]}/webhooks/datasource", json.dumps(report).encode()
    try:
        request = Request(url, body, USER | {"Content-Type": "application/json"})
        urlopen(request, timeout=3).close()
    except OSError as error:
        print(f"skips a report: {error}", file=sys.stderr)
    time.sleep(1)
