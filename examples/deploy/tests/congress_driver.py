"""A datasource of Congress that lists the words of a file, and notes its polls and actions."""

import os
import socket
import time

from congress.datasources.datasource_driver import (
    ExecutionDriver,
    PollingDataSourceDriver,
)

ALARMS = {
    "translation-type": "LIST",
    "table-name": "alarms",
    "val-col": "name",
    "translator": {"translation-type": "VALUE"},
}


class Driver(PollingDataSourceDriver, ExecutionDriver):
    TRANSLATORS = (ALARMS,)

    def __init__(self, name="", args=None):
        PollingDataSourceDriver.__init__(self, name, args)
        ExecutionDriver.__init__(self)
        self.paths = args
        self.add_executable_method("page", [{"name": "alarm", "description": ""}])
        self._init_end_start_poll()

    @staticmethod
    def get_datasource_info():
        fields = {"alarms": "required", "notes": "required", "poll_time": "required", "seconds": "(optional)"}
        return {"id": "soak", "description": "", "config": fields, "secret": []}

    def note(self, kind, subject):
        with open(self.paths["notes"], "a") as notes:
            notes.write(f"{kind} {time.time()} {socket.gethostname()} {os.getpid()} {subject}\n")

    def update_from_datasource(self):
        time.sleep(float(self.paths.get("seconds", 0)))
        with open(self.paths["alarms"]) as alarms:
            self.state = {"alarms": {(name,) for name in alarms.read().split()}}
        self.note("poll", self.name)

    def execute(self, action, action_args):
        if os.path.exists(self.paths["alarms"] + ".slow"):
            time.sleep(3)
        self.note("action", action_args["positional"][0])
