"""Gives StackStorm's consumers a heartbeat, so that RabbitMQ soon stops sending work to a dead host.

Python loads this file into each process that has its folder on `PYTHONPATH`. It changes one class
in memory, and none of StackStorm's files. `?heartbeat=` in the URL would also reach the connections
that publish, which send no heartbeats.
"""

import sys
from importlib.machinery import ModuleSpec, PathFinder
from typing import Any

VERSION = "3.9"
# RabbitMQ drops a silent consumer after two to three times this many seconds.
HEARTBEAT_SECONDS = 5


def change_consumers(module: Any) -> None:
    found = sys.modules["st2common"].__version__
    if not f"{found}.".startswith(f"{VERSION}."):
        sys.exit(f"st2-ha: this is StackStorm {found}, and only {VERSION} is known to work")
    module.QueueConsumer.create_connection = lambda self: self.connection.clone(heartbeat=HEARTBEAT_SECONDS)


class AfterImport:
    """Waits for StackStorm to import its consumers. An earlier import would bypass eventlet."""

    @staticmethod
    def find_spec(name: str, path: Any, target: Any = None) -> "ModuleSpec | None":
        spec: Any = PathFinder.find_spec(name, path) if name == "st2common.transport.consumers" else None
        if spec:
            plain_run = spec.loader.exec_module

            def run(module: Any) -> None:
                plain_run(module)
                change_consumers(module)

            spec.loader.exec_module = run
        return spec  # type: ignore[no-any-return]


sys.meta_path.insert(0, AfterImport)
