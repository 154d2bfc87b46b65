"""A chat bot: posts the end of each execution. It knows nothing of elections."""

import os
import sys
import time
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.request import Request, urlopen

PLATFORM, CHAT = sys.argv[1:]
CURSOR = f"{PLATFORM}/keys/bot-cursor"
JSON = {"Content-Type": "application/json"}
USER = {"Authorization": f"Bearer {os.environ.get('PLATFORM_KEY', 'none')}"}


def cursor() -> str:
    try:
        with urlopen(Request(CURSOR, headers=USER), timeout=3) as answer:
            return str(int(answer.read()))
    except HTTPError as error:
        if error.code == 404:
            return "0"
        raise


def follow() -> None:
    request = Request(f"{PLATFORM}/events", headers=USER | {"Last-Event-ID": cursor()})
    with urlopen(request, timeout=3) as lines:
        event: dict[bytes, bytes] = {}
        for line in lines:
            field, _, value = line.strip().partition(b": ")
            event[field] = value
            if field == b"data" and event[b"event"] == b"execution":
                key = {"Idempotency-Key": f"chat-{event[b'id'].decode()}"}
                urlopen(Request(CHAT, value, JSON | key), timeout=3).close()
            if field == b"data" and event[b"event"] in (b"execution", b"gap"):
                save = Request(CURSOR, event[b"id"], JSON | USER, method="PUT")
                urlopen(save, timeout=3).close()


while True:
    try:
        follow()
    except (OSError, HTTPException) as error:
        print(f"connects again: {error}", file=sys.stderr)
    time.sleep(0.5)
