"""A daemon that polls sensors and delivers what they report. Start it several times:

    HA_URL=local:///tmp/sensors.db HA_NODE=a python sensors.py

The processes share the sensors and the deliveries, and one of them reports the backlog. Stop one by
Ctrl-C or by `kill -9`, and the others take over.
"""

from __future__ import annotations

import asyncio
import functools
import logging
import sys
import time

import hatk
from hatk import Async

SENSORS = 8
log = logging.getLogger("sensors")


async def poll(readings: hatk.WorkSet[Async], sensor: hatk.Partition[Async]) -> None:
    """Runs for each sensor that this process owns."""
    log.info("polling sensor %d with token %d", sensor.id, sensor.token)
    while not await sensor.wait_revoked(1):
        second = int(time.time())
        try:
            # The id makes a reading count once, also if two owners report it around a failover.
            await readings.add(f"{sensor.id}-{second}", {"sensor": sensor.id, "at": second})
        except hatk.Unavailable as error:
            log.warning("a reading is left out: %s", error)


async def deliver(attempt: hatk.Attempt[Async]) -> None:
    """Runs for each reading. After an exception the reading comes again."""
    log.info("delivered %s", attempt.payload)


async def report(readings: hatk.WorkSet[Async], term: hatk.Term[Async]) -> None:
    """Runs on one process at a time, and is cancelled if that loses the leadership."""
    log.info("leading with token %d", term.token)
    while True:
        try:
            log.info("%s", await readings.stats())
        except hatk.Unavailable as error:
            log.warning("a report is left out: %s", error)
        await asyncio.sleep(5)


async def main() -> None:
    async with hatk.connect() as node:
        node.stop_on_signal()
        readings = node.work_set("readings", retention="10m", deadline="30s")
        sensors = node.partitions("sensors", SENSORS, drain_at_shutdown=True)
        # Each of these returns after SIGTERM or Ctrl-C, once its work has ended.
        await asyncio.gather(
            sensors.run(functools.partial(poll, readings)),
            readings.run(deliver, concurrency=4),
            node.election("report").run(functools.partial(report, readings)),
        )


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(name)s: %(message)s", stream=sys.stdout)
    asyncio.run(main())
