"""Lets Cloudify outlive a node of RabbitMQ, and RabbitMQ notice a dead host soon.

Python loads this file into each process that has its folder on `PYTHONPATH`. It changes
Cloudify's client of RabbitMQ in memory, and none of Cloudify's files.
"""

import contextlib
import logging
import os
import sys
import threading
import time
from importlib import metadata
from typing import Any

VERSION = "7.0.5"
# RabbitMQ gives tasks to a dead worker for two to three times this many seconds. Cloudify has 30.
HEARTBEAT_SECONDS = 5
LOG = logging.getLogger("cloudify-ha")


def change_client() -> None:
    from cloudify import amqp_client, broker_config, constants  # type: ignore[import-not-found]
    from pika.exceptions import AMQPConnectionError, AMQPError, NackError  # type: ignore[import-not-found]

    connection, sender = amqp_client.AMQPConnection, amqp_client.SendHandler
    plain_connect, plain_consume, plain_publish = connection.connect, connection.consume, connection.publish
    plain_register = sender.register

    def connect(self: Any) -> Any:
        """Only the first attempt has a caller that waits for it, and so needs a timeout."""
        channel = plain_connect(self)
        self._connect_timeout = None
        return channel

    def consume(self: Any) -> None:
        """Cloudify lets the thread of a broken connection end, and each later send then waits for ever."""
        while not self._closed:
            try:
                plain_consume(self)
            except AMQPError as error:
                if threading.current_thread() is threading.main_thread():
                    # RabbitMQ gives a worker's tasks to others. Its exit makes hactl end them here.
                    sys.exit(f"cloudify-ha: lost RabbitMQ: {error!r}")
                if self._connect_timeout is not None:
                    raise
                LOG.warning("lost RabbitMQ, and connects again: %r", error)
                with contextlib.suppress(AMQPError, AttributeError):
                    self._pika_connection.close()
                time.sleep(0.2)

    def publish(self: Any, *arguments: Any, **options: Any) -> None:
        """An execution is stored before it is sent, and stays `pending` if that fails."""
        try:
            plain_publish(self, *arguments, **options)
        except (AMQPConnectionError, NackError):
            plain_publish(self, *arguments, **options)

    def register(self: Any, client: Any, channel: Any) -> None:
        """RabbitMQ would drop the executions that are sent before the first worker has started."""
        plain_register(self, client, channel)
        if self.exchange == constants.MGMTWORKER_QUEUE:
            queue = f"{self.exchange}_{self.routing_key}"
            channel.queue_declare(queue, durable=True)
            channel.queue_bind(queue, self.exchange, self.routing_key)

    broker_config.broker_heartbeat = HEARTBEAT_SECONDS
    connection.connect, connection.consume, connection.publish = connect, consume, publish
    sender.register = register


# A plugin has an environment of its own, which may hold another version of Cloudify's library.
if os.path.realpath(sys.prefix) in map(os.path.realpath, ["/opt/manager/env", "/opt/mgmtworker/env"]):
    try:
        if (found := metadata.version("cloudify-common")) != VERSION:
            raise ImportError(f"this is Cloudify {found}, and only {VERSION} is known to work")
        change_client()
    except Exception as error:  # noqa: BLE001
        # Python would ignore an exception here.
        print(f"cloudify-ha: {error}", file=sys.stderr, flush=True)
        os._exit(1)
