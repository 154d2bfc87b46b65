"""A client of RabbitMQ that knows several hosts: `broker_client.py publish|drain NAME HOST...`

`publish` sends numbered messages until the file `stop` exists, and appends each confirmed one to the
file `confirmed`. `drain` takes all messages, and writes them to the file `received`.
"""

import itertools
import sys
import time
from pathlib import Path

import pika

QUEUE = "orders"
PERSISTENT = pika.BasicProperties(delivery_mode=2)


def channels(hosts):
    """Yields a channel at the next host that answers."""
    for host in itertools.cycle(hosts):
        try:
            channel = pika.BlockingConnection(pika.ConnectionParameters(host)).channel()
            channel.queue_declare(QUEUE, durable=True)
            channel.confirm_delivery()
        except (pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException):
            time.sleep(0.2)
        else:
            yield channel


def publish(name, hosts):
    number = 0
    with Path("confirmed").open("a", buffering=1) as confirmed:
        for channel in channels(hosts):
            try:
                while not Path("stop").exists():
                    channel.basic_publish("", QUEUE, f"{name}-{number}", PERSISTENT, mandatory=True)
                    confirmed.write(f"{name}-{number}\n")
                    number += 1
                    time.sleep(0.02)
                return
            except pika.exceptions.AMQPError as error:
                print(f"sends {name}-{number} again after {error!r}", flush=True)


def drain(hosts):
    messages = next(channels(hosts)).consume(QUEUE, auto_ack=True, inactivity_timeout=10)
    bodies = itertools.takewhile(bool, (body for _, _, body in messages))
    Path("received").write_bytes(b"".join(body + b"\n" for body in bodies))


if __name__ == "__main__":
    verb, name, *hosts = sys.argv[1:]
    if verb == "publish":
        publish(name, hosts)
    else:
        drain(hosts)
