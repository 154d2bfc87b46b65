#!/usr/bin/env python3
"""Runs `congress-server` with the same arguments, so that it acts only on data that it has loaded.

Congress takes a table that is not loaded for an empty one. It also sends each action once, whether or
not it arrives. This program changes both in memory, and none of Congress's files:

* The datasource node hands out no table of a driver before that driver has its data.
* An engine reloads a table when the datasource node has changed, or an update was lost.
* An engine holds an action back while a table that its rules read is not loaded, or is left from an
  earlier datasource node or a deleted datasource.
* One engine sends the action of each matching row, until a datasource node has run it.

Run it with Congress's Python.
"""

from __future__ import annotations

import functools
import logging
import sys
import time
from collections.abc import Callable
from typing import Any

# This comes first: it makes the standard library cooperate with eventlet, and declares the settings.
import congress.server.congress_server  # type: ignore[import-not-found]

if congress.__version__ != "11.0.0":
    sys.exit(f"congress-ha: this is Congress {congress.__version__}, and only 11.0.0 is known to work")

import eventlet  # type: ignore[import-not-found]
from congress import exception, harness
from congress.datalog import base  # type: ignore[import-not-found]
from congress.datasources import datasource_driver  # type: ignore[import-not-found]
from congress.dse2 import datasource_manager, dse_node  # type: ignore[import-not-found]
from congress.policy_engines import agnostic  # type: ignore[import-not-found]
from oslo_config import cfg  # type: ignore[import-not-found]

LOG = logging.getLogger("congress.ha")
STARTED = time.monotonic()
# Less than `probe_start` in congress.toml, so that one slow driver does not restart the others.
FIRST_POLL_SECONDS = 90
# An engine that has not asked for this long loses its turn to send an action.
TURN_SECONDS = 10
# An action that is held back for longer is reported.
PATIENCE_SECONDS = 60
# A datasource serves 64 requests at once. More actions would keep it from answering anything else.
ACTIONS_AT_ONCE = 32
RAN = "ran"


def replaces(owner: type) -> Callable[[Any], None]:
    """Makes a function a method of `owner`. It reaches the method that it replaces as `plain_NAME`."""

    def install(function: Any) -> None:
        if hasattr(owner, function.__name__):
            setattr(owner, f"plain_{function.__name__}", getattr(owner, function.__name__))
        setattr(owner, function.__name__, function)

    return install


# The datasource node.

# For each datasource and action, the engine that sends it and when it last asked.
turns: dict[tuple[str, str], tuple[str, float]] = {}


def has_data(driver: Any) -> bool:
    if isinstance(driver, datasource_driver.PushedDataSourceDriver):
        return bool(driver.persist_data or driver.number_of_updates)
    return bool(getattr(driver, "has_polled", False))


def origin_of(driver: Any) -> str:
    """The numbers of the updates start again in each process, and when a datasource is created again."""
    return f"{driver.node.instance}/{driver.ds_id}"


@replaces(datasource_driver.PollingDataSourceDriver)
def poll(self: Any) -> None:
    self.plain_poll()
    if self.last_error is None:
        self.has_polled = True


@replaces(datasource_driver.DataSourceDriverEndpoints)
def ha_versions(self: Any, context: Any) -> Any:
    """Returns the origin and the last update of each table, or `None` without data."""
    driver = self.service
    return (origin_of(driver), driver.sender_seqnums) if has_data(driver) else None


@replaces(datasource_driver.DataSourceDriverEndpoints)
def ha_snapshot(self: Any, context: Any, table: str) -> Any:
    driver = self.service
    is_pushed = isinstance(driver, datasource_driver.PushedDataSourceDriver)
    return (origin_of(driver), is_pushed, *driver.get_last_published_data_with_seqnum(table)) if has_data(driver) else None


@replaces(datasource_driver.DataSourceDriverEndpoints)
def ha_take_turn(self: Any, context: Any, action: str) -> str | None:
    """Returns the origin, or `None` if another engine sends this action."""
    key, now = (self.service.name, action), time.monotonic()
    engine, asked = turns.get(key, (context["instance"], now))
    if engine != context["instance"] and now - asked < TURN_SECONDS:
        return None
    turns[key] = (context["instance"], now)
    return origin_of(self.service)


@replaces(datasource_driver.DataSourceDriverEndpoints)
def ha_execute(self: Any, context: Any, action: str, row: list[Any]) -> None:
    """As in Congress, an action that fails is not repeated."""
    try:
        self.service.execute(action, {"positional": row})
    except Exception:
        LOG.exception("the action %s:%s has failed for %s", self.service.name, action, row)


@replaces(datasource_manager.DSManagerEndpoints)
def ha_first_polls(self: Any, context: Any) -> list[str]:
    """Lists the drivers that the start of this node still waits for."""
    drivers = self.ds_manager.node.get_services()
    waiting = [it.name for it in drivers if getattr(it, "poll_time", 0) and not it.number_of_updates]
    if not waiting or time.monotonic() - STARTED > FIRST_POLL_SECONDS:
        self.has_started = True
    return [] if getattr(self, "has_started", False) else waiting


# The policy engine.


def ask(engine: Any, service: str, method: str, seconds: float = 5, **arguments: object) -> Any:
    """Returns `None` if the datasource node is away."""
    try:
        return engine.rpc(service, method, arguments, timeout=seconds, retry=0)
    except (exception.NotFound, exception.Unavailable):
        return None


class Tables:
    """Keeps an engine's copies of the tables of datasources complete."""

    def __init__(self, engine: Any) -> None:
        self.engine = engine
        # Where each loaded table came from.
        self.origins: dict[tuple[str, str], str] = {}
        # The last update of each table that its datasource had announced in the round before.
        self.announced: dict[tuple[str, str], int] = {}
        # The datasource node of the latest table, and for each datasource whether its rows are pushed.
        self.node = ""
        self.is_pushed: dict[str, bool] = {}

    def needed(self) -> set[tuple[str, str]]:
        """What the rules read. The subscriptions lag behind a new rule."""
        engine = self.engine
        policies = {name for name, it in engine.theory.items() if it.kind != base.DATASOURCE_POLICY_TYPE}
        names = (name.partition(":") for name in engine.tablenames(body_only=True))
        return {(service, table) for service, _, table in names if table and service not in policies}

    def missing(self) -> set[str]:
        """A new node polls its tables at different times. Its rows must not be judged by those of the old one."""
        loaded = {key for key, origin in self.origins.items() if origin.startswith(self.node) or self.is_pushed[key[0]]}
        return {f"{service}:{table}" for service, table in self.needed() - loaded}

    def forget_deleted(self) -> None:
        """Congress tells an engine of a deleted datasource up to a minute late."""
        ids = {it["name"]: it["id"] for it in self.engine.node.get_datasources()}
        for (service, table), origin in list(self.origins.items()):
            # Some drivers do not keep their id.
            if service not in ids or origin.partition("/")[2] not in (ids[service], "None"):
                del self.origins[service, table]

    def load(self, service: str, table: str) -> None:
        engine = self.engine
        if service not in engine.theory:
            return
        snapshot = ask(engine, service, "ha_snapshot", seconds=60, table=table)
        if snapshot and engine.node.table_subscribers(service, table):
            origin, self.is_pushed[service], version, rows = snapshot
            engine._clear_msg_queue(service, table)
            engine._clear_receiver_seqnum(service, table)
            engine.receive_data_sequenced(service, table, rows, version, is_snapshot=True)
            self.origins[service, table], self.node = origin, origin.partition("/")[0]

    def refresh(self) -> None:
        engine, needed = self.engine, self.needed()
        for service in filter(engine.is_valid_service, {service for service, _ in needed}):
            if service not in engine.theory:
                engine.synchronizer.sync_one_policy(service)
            if versions := ask(engine, service, "ha_versions"):
                for table in [table for it, table in needed if it == service]:
                    self.refresh_table(service, table, *versions)

    def refresh_table(self, service: str, table: str, origin: str, versions: dict[str, int]) -> None:
        received = self.engine.receiver_seqnums.get(service, {}).get(table, -1)
        # The latest update may still be on its way.
        is_behind = received < self.announced.get((service, table), -1)
        self.announced[service, table] = versions.get(table, -1)
        if is_behind or self.origins.get((service, table)) != origin:
            self.load(service, table)


@functools.lru_cache(maxsize=1024)
def room_at(origin: str) -> Any:
    """Each origin has its own, so that the unanswered requests to a dead node do not hold up its successor."""
    return eventlet.Semaphore(ACTIONS_AT_ONCE)


class Actions:
    """Sends the action of each row that matches a rule with `execute`."""

    def __init__(self, engine: Any) -> None:
        self.engine = engine
        # The actions whose rows are up to date. A change of the rules or the tables empties this.
        self.current: set[str] = set()
        # For each matching row of each action: `RAN`, the origin that it is on the way to, or `None`.
        self.sent: dict[str, dict[tuple[Any, ...], str | None]] = {}
        # Since when each action is held back, and what it lacks.
        self.held: dict[str, tuple[float, list[str]]] = {}

    def rows(self, name: str, trigger: Any) -> dict[tuple[Any, ...], str | None]:
        """A row that stops matching is forgotten, so that it gets its action again when it returns."""
        if name not in self.current:
            [literals] = self.engine._compute_table_contents([(trigger.tablename, trigger.policy, trigger.modal)]).values()
            known = self.sent.get(name, {})
            self.sent[name] = {row: known.get(row) for row in (tuple(term.name for term in it.arguments) for it in literals)}
            self.current.add(name)
        return self.sent[name]

    def lacks(self, trigger: Any, service: str) -> list[str]:
        """A rule is disabled while the engine lacks the schema of a table that it reads."""
        engine, readers = self.engine, self.engine.trigger_registry.relevant_triggers
        lacking = sorted(table for table in engine.tables.missing() if trigger in readers([table]))
        lacking += [f"a schema for the rule {it.formula}" for it in engine.disabled_events if trigger in readers([it])]
        return lacking + [f"the datasource {service}"] * (not engine.is_valid_service(service))

    def is_held(self, name: str, trigger: Any, service: str) -> bool:
        if not (lacking := self.lacks(trigger, service)):
            self.held.pop(name, None)
            return False
        since, lacked = self.held.get(name, (time.monotonic(), None))
        if lacking != lacked:
            LOG.warning("holding back %s, which lacks %s", name, ", ".join(lacking))
        self.held[name] = since, lacking
        return True

    def send_all(self) -> None:
        engine, triggers = self.engine, dict(self.engine.execution_triggers)
        self.current &= triggers.keys()
        for state in self.sent, self.held:
            for name in state.keys() - triggers.keys():
                del state[name]
        for name, trigger in triggers.items():
            service, _, action = trigger.tablename.rpartition(":")
            service = service or trigger.policy
            origin = not self.is_held(name, trigger, service) and ask(engine, service, "ha_take_turn", action=action)
            rows = self.rows(name, trigger)
            if not origin or not (due := [row for row, sent in rows.items() if sent not in (RAN, origin)]):
                continue
            # A rule can arrive while the engine asks for its turn, and again while it asks the database.
            if self.is_held(name, trigger, service):
                continue
            engine.tables.forget_deleted()
            if not self.is_held(name, trigger, service):
                for row in due:
                    rows[row] = origin
                    eventlet.spawn_n(self.send, name, service, action, row, origin)

    def send(self, name: str, service: str, action: str, row: tuple[Any, ...], origin: str) -> None:
        def is_due() -> bool:
            """While this waits, the row can stop matching, or go to the next datasource node."""
            return self.sent.get(name, {}).get(row) == origin

        outcome = None
        with room_at(origin):
            if not is_due():
                return
            LOG.info("executing %s:%s on %s", service, action, row)
            try:
                self.engine.rpc(service, "ha_execute", {"action": action, "row": row}, timeout=cfg.CONF.dse.long_timeout, retry=0)
                outcome = RAN
            except Exception as error:  # noqa: BLE001
                LOG.warning("no answer to %s:%s on %s: %s", service, action, row, error)
        if is_due():
            self.sent[name][row] = outcome


@replaces(agnostic.DseRuntime)
def subscribe(self: Any, service: str, table: str) -> None:
    if (service, table) in self.tables.needed():
        self.node.subscriptions.setdefault(service, {}).setdefault(table, set()).add(self.service_id)
        self.tables.load(service, table)


@replaces(agnostic.DseRuntime)
def unsubscribe(self: Any, service: str, table: str) -> None:
    self.tables.origins.pop((service, table), None)
    self.plain_unsubscribe(service, table)


@replaces(agnostic.DseRuntime)
def delete_policy(self: Any, *arguments: Any, **options: Any) -> Any:
    """A datasource that is deleted takes its rows along."""
    deleted = self.plain_delete_policy(*arguments, **options)
    self.tables.origins = {key: origin for key, origin in self.tables.origins.items() if key[0] in self.theory}
    self.actions.current.clear()
    return deleted


@replaces(agnostic.DseRuntime)
def _execute_table(self: Any, *change: object) -> None:
    self.actions.current.clear()


@replaces(agnostic.DseRuntimeEndpoints)
def ha_held(self: Any, context: Any) -> dict[str, list[str]]:
    """Returns what each action lacks that has been held back for long."""
    held = self.dse.actions.held
    return {name: lacking for name, (since, lacking) in held.items() if time.monotonic() - since > PATIENCE_SECONDS}


@replaces(dse_node.DseNodeEndpoints)
def handle_publish_sequenced(self: Any, context: Any, publisher: str, table: str, **update: object) -> None:
    """An update applies only to the rows of the process that sent it."""
    engine = self.node.service_object(harness.api_base.ENGINE_SERVICE_ID)
    if engine is None or engine.tables.origins.get((publisher, table), "").startswith(context["instance"]):
        self.plain_handle_publish_sequenced(context, publisher, table, **update)


def repeat(seconds: float, work: Callable[[], None]) -> None:
    while True:
        try:
            work()
        except Exception:
            LOG.exception("%s has failed, and runs again", work.__qualname__)
        eventlet.sleep(seconds)


def initialize_policy_engine(engine: Any, load_rules: Any = harness.initialize_policy_engine) -> None:
    """Congress loads the rules one by one, and a part of them can match rows that all of them do not."""
    engine.tables, engine.actions = Tables(engine), Actions(engine)
    load_rules(engine)
    eventlet.spawn_n(repeat, 2, engine.tables.refresh)
    if cfg.CONF.enable_execute_action:
        eventlet.spawn_n(repeat, 0.5, engine.actions.send_all)


harness.initialize_policy_engine = initialize_policy_engine
congress.server.congress_server.main()
