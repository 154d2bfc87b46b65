#!/opt/manager/env/bin/python -IS
"""Asks this host's Syncthing about Cloudify's files. Each command exits with 1 and a reason.

    cloudify-files send PATH    returns once each other host has this file or folder
    cloudify-files catch-up     returns once this host has what the others have
    cloudify-files check        each other host is connected, and no file has failed

The other hosts are those in the settings that `hactl` renders, so none of these waits for a dead one.
"""

import http.client
import json
import os
import socket
import sys
import time
import urllib.parse
from collections.abc import Callable
from typing import Any

FOLDER = "/opt/manager/resources"
SOCKET = "/var/lib/cloudify-ha/syncthing/api"
# Less than the minute for which nginx waits for the REST service.
SEND_SECONDS = 45


def ask(path: str, method: str = "GET", **query: str) -> Any:
    connection = http.client.HTTPConnection("localhost")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.settimeout(SEND_SECONDS)
    connection.sock.connect(SOCKET)
    query_string = urllib.parse.urlencode({"folder": "resources", **query})
    # The key protects nothing: only Cloudify's user can open the socket.
    connection.request(method, f"/rest/{path}?{query_string}", headers={"X-API-Key": "cloudify"})
    response = connection.getresponse()
    body = response.read()
    if response.status != 200:
        raise OSError(f"Syncthing answers {body.decode(errors='replace').strip()}")
    return json.loads(body or "null")


def peers() -> dict[str, str]:
    """Returns the device id of each other host."""
    own = ask("system/status")["myID"]
    return {it["name"]: it["deviceID"] for it in ask("config/devices") if it["deviceID"] != own}


def disconnected() -> list[str]:
    connections = ask("system/connections")["connections"]
    return [host for host, device in peers().items() if not connections.get(device, {}).get("connected")]


def needs_files(**device: str) -> bool:
    progress = ask("db/completion", "GET", **device)
    return bool(progress["needItems"] or progress["needDeletes"])


def wait(seconds: float, obstacle: Callable[[], str]) -> None:
    """Syncthing restarts whenever a host comes or goes, so its absence is no failure yet."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            reason = obstacle()
        except (OSError, http.client.HTTPException) as error:
            reason = f"cannot ask Syncthing at {SOCKET}: {error}"
        if not reason:
            return
        if time.monotonic() > deadline:
            sys.exit(f"cloudify-files: {reason}")
        time.sleep(0.2)


def send(path: str) -> None:
    path = os.path.relpath(os.path.join(FOLDER, path), FOLDER)

    def obstacle() -> str:
        ask("db/scan", "POST", sub=path)
        late = [host for host, device in peers().items() if needs_files(device=device)]
        return f"{path} has not reached {', '.join(late)} in {SEND_SECONDS} s" if late else ""

    wait(SEND_SECONDS, obstacle)


def catch_up() -> None:
    def obstacle() -> str:
        away = disconnected()
        if away and len(away) == len(peers()):
            return f"Syncthing is connected to none of {', '.join(away)}; open port 22000 between the hosts"
        # The list of the others' files follows the connection.
        time.sleep(2)
        return "Syncthing still fetches files" if needs_files() else ""

    wait(60, obstacle)


def check() -> None:
    def obstacle() -> str:
        if away := disconnected():
            return f"Syncthing is not connected to {', '.join(away)}"
        status = ask("db/status")
        if status["state"] == "error" or status["errors"]:
            return f"Syncthing cannot update {FOLDER}: {status['error'] or 'see its log'}"
        return ""

    wait(10, obstacle)


match sys.argv[1:]:
    case ["send", path]:
        send(path)
    case ["catch-up"]:
        catch_up()
    case ["check"]:
        check()
    case _:
        sys.exit(__doc__)
