"""Connecting, and the node that hands out all recipes."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import os
import threading
from collections.abc import Generator, Iterable, Mapping
from dataclasses import dataclass
from types import TracebackType
from typing import Any, Callable, Literal, Optional, cast

from . import _log, _native, _password, _stopping
from ._deadline import StopDeadline
from ._election import Election
from ._errors import InvalidInput, Timeout
from ._grant import Grant
from ._group import Group, Profile
from ._handle import Handle, M, Stream, waits
from ._job import Job
from ._locks import Lock, MultiGrant, RwLock, Slot, Slots
from ._operators import Inspector, Steering
from ._partitions import NamedPartitions, Partitions, deployment_of, moves_of, planner_of
from ._rate import RateLimit
from ._registry import Registry
from ._store import Store
from ._values import Duration, list_of, span, whole
from ._waiting import ASYNC, BLOCKING, Async, Blocking
from ._work_set import WorkSet


def connect(
    url: str | None = None,
    *,
    namespace: str | None = None,
    node: str | None = None,
    ttl: Duration | None = None,
    password: str | _password.PasswordFunction | None = None,
    password_file: str | os.PathLike[str] | None = None,
    connect_timeout: Duration | None = None,
    capabilities: Iterable[str] = (),
    require: Literal["threads", "processes", "hosts"] | None = None,
    observer: bool = False,
    heartbeat: Duration | None = None,
    crash_detection: bool | None = None,
    renew_every: Duration | None = None,
) -> Connecting:
    """Connects this process to a store. Use the result in ``with`` or in ``async with``.

    Args:
        url: Where the store is: ``memory:``, ``local:///var/lib/ha.db``, ``etcd://h1,h2``,
            ``zk://h1,h2/chroot``, ``redis://h``, ``postgres://user@h/database`` or
            ``kubernetes://``. Without it, ``HA_URL`` and the other variables of the environment
            give the settings that are left out here.
        namespace: Separates deployments that share one store. Default: ``default``.
        node: The name of this process, the same after a restart. Default: host and process id.
        ttl: How long others wait for the grants of this process after its death. Default: 10 s.
        password: For the user that the URL names. A function is called for each login, on a thread
            of its own. A coroutine function runs on the event loop that connects, if there is one.
            While the function fails or is late, logins use the last password.
        password_file: A file that holds the password. It is read at each login.
        connect_timeout: How long to try while the store cannot be reached. Default: 10 s.
        capabilities: What this node can do, for elections that require it.
        require: Rejects a store whose grants have a narrower scope.
        observer: Only reads and watches, and can hold nothing.
        heartbeat: Gives up all grants while `Node.feed` was not called for this long. Without it, a
            process whose Python hangs keeps them, because renewals do not need Python. A standby
            has to feed it too. For the work of a leader, use the option of `Node.election`.
        crash_detection: If this process crashes, another on this host with the same setting ends
            its session at once. It is off by default, because child processes and pending requests
            may outlive this process.
        renew_every: The time between renewals of the session. With a shorter one, the node keeps
            its grants through a longer outage of the store. Default: about a third of the ttl.
    """
    function = password if callable(password) else None
    return Connecting(
        {
            "url": url,
            "namespace": namespace,
            "node": node,
            "ttl": span(ttl),
            "renew_every": span(renew_every),
            "password": password if function is None else None,
            "has_password_function": function is not None,
            "password_file": password_file and os.fspath(password_file),
            "connect_timeout": span(connect_timeout),
            "capabilities": list_of(capabilities),
            "require": require,
            "observer": observer,
            "heartbeat": span(heartbeat),
            "crash_detection": crash_detection,
        },
        function,
    )


def notify_systemd(state: str) -> None:
    """Sends ``READY=1``, ``WATCHDOG=1`` or another state to systemd, if that has asked for them."""
    _native.notify_systemd(state)


class Connecting:
    """The result of `connect`. A block closes the node at its end.

    For a node that outlives a block, call `open` or await this object, and `Node.close` it later.
    """

    def __init__(
        self, settings: dict[str, object], password: _password.PasswordFunction | None = None
    ) -> None:
        self._settings, self._password = settings, password
        self._nodes: list[Node[Any]] = []

    def open(self) -> Node[Blocking]:
        """Returns a node whose calls block."""
        return cast("Node[Blocking]", BLOCKING.run(self._open(BLOCKING)))

    def __await__(self) -> Generator[Any, None, Node[Async]]:
        return self._open(ASYNC).__await__()

    def __enter__(self) -> Node[Blocking]:
        self._nodes.append(node := self.open())
        return node

    def __exit__(
        self, _: type[BaseException] | None, error: BaseException | None, __: TracebackType | None
    ) -> None:
        BLOCKING.run(self._close())

    async def __aenter__(self) -> Node[Async]:
        self._nodes.append(node := await self)
        return node

    async def __aexit__(
        self, _: type[BaseException] | None, error: BaseException | None, __: TracebackType | None
    ) -> None:
        await self._close()

    async def _open(self, mode: M) -> Node[M]:
        _log.start()
        connecting, requests = _native.connect(self._settings)
        try:
            if self._password is not None and requests is not None:
                loop = asyncio.get_running_loop() if isinstance(mode, Async) else None
                _password.Supplier(self._password, loop).start(requests)
            [node] = await mode.poll(connecting, None) or ()
        finally:
            connecting.cancel()
        return Node(node, mode)

    async def _close(self) -> None:
        node = self._nodes.pop()
        deadline = node._stop_deadline
        try:
            await node._close(deadline.left if deadline.is_set else _CLOSE_TIMEOUT)
        except Timeout as error:
            # The session is closed in any case, and this must not hide an exception of the block.
            logging.getLogger("hatk").warning("%s", error)


_CLOSE_TIMEOUT = 5.0


@dataclass(frozen=True)
class Stall:
    """A recipe whose requests do not get through, or that a missed heartbeat keeps from working."""

    recipe: str
    """``election``, ``group``, ``partitions``, ``lock``, ``work-set``, …"""
    name: str
    cause: str
    """``full``, ``too-large``, ``denied``, ``refused``, ``unavailable``, ``no-answer`` or
    ``heartbeat``."""
    message: str
    """The latest error of the store, if there is one."""


@dataclass(frozen=True)
class Health:
    """How a node is doing."""

    session: Optional[Literal["healthy", "suspect"]]
    """``suspect`` while a renewal is late, and ``None`` while there is no session."""
    recovering: bool
    """Whether the store holds back new grants, because it may have forgotten some."""
    closing: bool
    drained: bool
    stalls: tuple[Stall, ...] = ()


@dataclass(frozen=True)
class Event:
    """Something that has happened to a node."""

    kind: str
    """``session-opened``, ``suspect``, ``recovered``, ``session-lost``, ``granted``, …"""
    details: Mapping[str, Any]
    """Such as ``name``, ``token`` and ``reason``. Durations are seconds."""


class Node(Handle[M]):
    """The connection of this process to the store. Open one, and share it among threads and tasks.

    A thread of the toolkit renews its session and needs no Python for that. After an outage the
    node opens a new session by itself. In a fork every call raises `Forked`.

    A ``note`` is a string that operators see next to the holder.
    """

    def __init__(self, node: _native.Node, mode: M) -> None:
        self._node, self._subject = node, f"node {node.name()!r}"
        self._signals, self._stop_deadline = _stopping.Signals(), StopDeadline()
        self._use(mode)

    def as_blocking(self) -> Node[Blocking]:
        """The same connection with calls that block, for a thread of an asyncio service."""
        return cast("Node[Blocking]", self._twin(BLOCKING))

    def as_async(self) -> Node[Async]:
        """The same connection with calls that are awaited, on any event loop."""
        return cast("Node[Async]", self._twin(ASYNC))

    @property
    def name(self) -> str:
        """The name of this node."""
        return self._node.name()

    @property
    def namespace(self) -> str:
        """The namespace."""
        return self._node.namespace()

    def mutex(
        self, name: str, *, timeout: Duration | None = None, note: str = ""
    ) -> Lock[Grant[M], M]:
        """A lock with one holder at a time. Acquiring it raises `Timeout` after ``timeout``."""
        lock = _native.Lock.mutex(self._node, name, note)
        return Lock(self, f"mutex {name!r}", lock, Grant, timeout)

    def lock_all(
        self, names: Iterable[str], *, timeout: Duration | None = None, note: str = ""
    ) -> Lock[MultiGrant[M], M]:
        """Several mutexes that are held together or not at all, without a deadlock."""
        listed = list_of(names)
        lock = _native.Lock.mutexes(self._node, listed, note)
        return Lock(self, f"mutexes {listed}", lock, MultiGrant, timeout)

    def rw_lock(self, name: str, *, note: str = "") -> RwLock[M]:
        """A lock for many readers or one writer."""
        return RwLock(self, name, note)

    def semaphore(
        self,
        name: str,
        permits: int,
        *,
        weight: int = 1,
        timeout: Duration | None = None,
        note: str = "",
    ) -> Lock[Grant[M], M]:
        """A lock that takes ``weight`` of ``permits``.

        All its users name the same ``permits``, unless `Steering.set_permits` has overridden them.
        """
        permits, weight = whole("the permits", permits), whole("a weight", weight)
        lock = _native.Lock.semaphore(self._node, name, permits, weight, note)
        return Lock(self, f"semaphore {name!r}", lock, Grant, timeout)

    def slots(
        self, name: str, count: int, *, timeout: Duration | None = None, note: str = ""
    ) -> Slots[M]:
        """A lock that gives each holder one of ``count`` numbers. Waiters have no order."""
        lock = _native.Lock.slots(self._node, name, whole("a count", count), note)
        return Slots(self, f"slots {name!r}", lock, Slot, timeout)

    def election(
        self,
        name: str,
        *,
        priority: int = 0,
        preempt: bool = True,
        address: str | None = None,
        requires: Iterable[str] = (),
        note: str = "",
        drain_at_shutdown: bool = False,
        heartbeat: Duration | None = None,
        second_store: Node[Any] | None = None,
    ) -> Election[M]:
        """The election of this name.

        Args:
            priority: The candidate with the higher one is elected.
            preempt: Whether this node hands over to a candidate of a higher priority.
            address: What other processes see as `Leader.address`.
            requires: Capabilities without which this node may not campaign.
            drain_at_shutdown: Keeps the term valid when the node stops, until the work returns. The
                work has to watch `Term.wait_stopping`, and can then save a last checkpoint.
            heartbeat: Ends a term in which `Term.feed` was not called for this long, so that a hung
                leader is replaced. A standby feeds nothing. The node campaigns again once the term
                is fed or released.
            second_store: A node of the same name on another store. The leader then outlasts an
                outage of either store, and a failover needs both. All must name the same two.
        """
        if second_store is not None and not isinstance(second_store, Node):
            raise TypeError("second_store is a node that `hatk.connect` has opened, not a URL")
        candidacy: dict[str, object] = {
            "priority": whole("a priority", priority, -(2**31), 2**31 - 1),
            "preempt": preempt,
            "address": address,
            "requires": list_of(requires),
            "note": note,
            "drain_at_shutdown": drain_at_shutdown,
            "heartbeat": span(heartbeat),
        }
        return Election(self, name, candidacy, second_store._node if second_store else None)

    def group(self, name: str) -> Group[M]:
        """The group of this name. It need not be created."""
        return Group(self, f"group {name!r}", _native.Group(self._node, name))

    def registry(self, name: str) -> Registry[M]:
        """The registry of this name, whose entries live as long as their nodes."""
        return Registry(self, name)

    def partitions(
        self,
        name: str,
        count: int,
        *,
        profile: Profile | None = None,
        drain: Duration = 10,
        overdue: Literal["wait", "evict"] = "wait",
        keep_for: Duration = 0,
        min_members: int = 1,
        shrinking: bool = False,
        restart_work: Duration | None = None,
        planner: Literal["sticky", "rendezvous"] | Mapping[int, str] = "sticky",
        standbys: int = 0,
        requires: Mapping[range, Mapping[str, str]] | None = None,
        replaces: str | None = None,
        rebalance_after: Duration = 0,
        drain_at_shutdown: bool = False,
    ) -> Partitions[M]:
        """``count`` partitions of this name. Give all nodes the same options.

        Args:
            profile: The weight and the zone of this node. One that is not ready owns nothing.
            drain: How long the work of a revoked partition may continue.
            overdue: Whether a node whose work overruns that time loses all its partitions.
            keep_for: How long the partitions of a node that is gone wait for it.
            min_members: How many nodes must be present before the first partition is assigned.
            shrinking: Lets this node join with a smaller count than the others have.
            restart_work: Restarts work that has ended early, after this pause. The pause doubles
                with each restart, up to a minute.
            planner: ``sticky`` shares evenly, and moves as few partitions as it can. ``rendezvous``
                decides by hashes alone. A map names the only node for each partition.
            standbys: How many nodes in other zones stand by for each partition.
            requires: Conditions for the owners of some partitions, as in
                ``{range(4): {"role": "gpu"}}``. The keys are ``role``, ``zone``, ``node`` and
                ``label.NAME``.
            replaces: A node whose partitions all move to this one.
            rebalance_after: For this long after joining, the node takes only partitions without an
                owner. A roll-out that starts new nodes first then moves each about once.
            drain_at_shutdown: Revokes the partitions when the node stops, instead of ending their
                grants. The work can then save a last checkpoint.
        """
        options = {
            **moves_of(drain, overdue, keep_for, min_members),
            **deployment_of(replaces, rebalance_after, drain_at_shutdown),
            "shrinking": shrinking,
            "planner": planner_of(planner, int, standbys, requires or {}),
        }
        return Partitions(self, name, whole("a count", count), profile, options, restart_work)

    def named_partitions(
        self,
        name: str,
        *,
        profile: Profile | None = None,
        drain: Duration = 10,
        overdue: Literal["wait", "evict"] = "wait",
        keep_for: Duration = 0,
        min_members: int = 1,
        restart_work: Duration | None = None,
        planner: Literal["sticky", "rendezvous"] | Mapping[str, str] = "sticky",
        standbys: int = 0,
        replaces: str | None = None,
        rebalance_after: Duration = 0,
        drain_at_shutdown: bool = False,
    ) -> NamedPartitions[M]:
        """Partitions with names, whose list is in the store. The options are as for `partitions`.

        The ``profile`` also says which names this node can run, and how many at most.
        """
        options = {
            **moves_of(drain, overdue, keep_for, min_members),
            **deployment_of(replaces, rebalance_after, drain_at_shutdown),
            "shrinking": False,
            "planner": planner_of(planner, str, standbys, {}),
        }
        return NamedPartitions(self, name, None, profile, options, restart_work)

    def work_set(
        self,
        name: str,
        *,
        max_failures: int | None = None,
        max_abandons: int | None = None,
        backoff: Duration | None = None,
        backoff_max: Duration | None = None,
        retention: Duration | None = None,
        retention_count: int | None = None,
        deadline: Duration | None = None,
        prefetch: int | None = None,
        keep: int | None = None,
        consecutive_failures: bool = False,
    ) -> WorkSet[M]:
        """The work-set of this name. An item follows the options of the handle that claims it.

        Args:
            max_failures: An item is a dead letter after this many failures. Default: 18.
            max_abandons: The same for workers that die with it. Default: 5.
            backoff: The wait after the first failure, which doubles with each. Default: 1 s.
            backoff_max: The longest wait. Default: 10 min.
            retention: How long a done item is remembered, so that its id is known. Default: 1 day.
            retention_count: How many done items are remembered. Default: a million.
            deadline: How long a claim may last. Default: as long as the session. A handler of
                ``run`` that misses it has failed. A manual claim counts as abandoned.
            prefetch: How many items ``run`` claims beyond its free handlers. Use it for handlers
                that take less time than a request to the store. Default: 0.
            keep: How many items ``run`` keeps in this process after `RetryLater`, so that polling
                them sends no request to the store. Default: 0.
            consecutive_failures: Lets `RetryLater` reset the failures of its item.
        """
        counts = {
            "max_failures": max_failures,
            "max_abandons": max_abandons,
            "retention_count": retention_count,
        }
        options: dict[str, object] = {
            **{key: None if count is None else whole(key, count) for key, count in counts.items()},
            "backoff": span(backoff),
            "backoff_max": span(backoff_max),
            "retention": span(retention),
            "deadline": span(deadline),
            "prefetch": whole("prefetch", prefetch or 0),
            "keep": whole("keep", 0 if keep is None else keep),
            "consecutive_failures": bool(consecutive_failures),
        }
        return WorkSet(self, name, options)

    def rate_limit(self, name: str, rate: str) -> RateLimit[M]:
        """Limits uses to ``rate``, such as ``"100/1m"``, across all nodes."""
        return RateLimit(self, name, rate)

    def job(
        self,
        name: str,
        *,
        every: Duration | None = None,
        cron: str | None = None,
        zone: str = "UTC",
        skip_if_late: Duration | None = None,
        deadline: Duration | None = None,
    ) -> Job[M]:
        """The job of this name. Give all nodes the same schedule: ``every`` or ``cron``.

        Args:
            every: The interval, counted from 1970 in UTC.
            cron: The five fields of a crontab, or six with the seconds in front.
            zone: The time zone of ``cron``, such as ``Europe/Berlin``.
            skip_if_late: Skips a time whose run cannot start within this delay.
            deadline: Signals a run to stop after this time, and records it as timed out.
        """
        if (every is None) == (cron is None):
            raise InvalidInput(f"cannot use job {name!r}: give it either `every` or `cron`")
        options: dict[str, object] = {
            "every": span(every),
            "cron": cron or "",
            "zone": zone,
            "skip_if_late": span(skip_if_late),
            "deadline": span(deadline),
        }
        return Job(self, name, options)

    @property
    def store(self) -> Store[M]:
        """The collections of the service itself."""
        return Store(self, "the store")

    @property
    def inspect(self) -> Inspector[M]:
        """Shows who holds what."""
        return Inspector(self)

    def steer(self, timeout: Duration = 30, *, without_failover: bool = False) -> Steering[M]:
        """Issues operator commands, and waits up to ``timeout`` for each.

        With ``without_failover``, they also end a term on two stores while one of those is away.
        """
        return Steering(self, timeout, without_failover)

    def events(self) -> Stream[Event, M]:
        """Yields the events from now on. A reader that is 256 events behind gets ``missed``."""
        return Stream(self, self._node.events(), lambda event: Event(*event))

    def health(self) -> Health:
        """How the node is doing right now, without asking the store."""
        fields = self._node.health()
        stalls = tuple(Stall(**stall) for stall in fields.pop("stalls"))
        return Health(**fields, stalls=stalls)

    def feed(self) -> None:
        """Sends the signal that the ``heartbeat`` option of `connect` requires."""
        self._node.feed()

    @waits
    async def catch_up(self) -> None:
        """Waits until the sessions of processes that died before this node connected have ended.

        Call it first in a short program that gives up when a lock is taken. It returns at once,
        except on Kubernetes: there it takes one ttl after a process was killed.
        """
        await self._call(self._node.catch_up())

    @waits
    async def raise_token_base(self, base: int) -> int:
        """Makes all tokens larger than ``base``, after a restore. Returns the base in force.

        A node reads the base when it opens a session. So call this while no other node runs.
        """
        return int(
            await self._call(self._node.raise_token_base(whole("a base", base, 0, 2**64 - 1)))
        )

    def stop(self, timeout: Duration = _CLOSE_TIMEOUT) -> None:
        """Starts to `close`, and returns immediately. Call this from a signal handler.

        Each ``run`` of this node returns once its work has ended. A second after ``timeout`` it no
        longer waits for handlers on other threads.
        """
        limit = span(timeout)
        self._stop_deadline.set(limit.total_seconds())
        # The shutdown continues in the background after its first poll.
        with contextlib.suppress(Timeout):
            self._node.shutdown(limit).poll(_native.Bell(), 0)

    def stop_on_signal(self, timeout: Duration = _CLOSE_TIMEOUT) -> None:
        """Makes SIGTERM and Ctrl-C `stop` this node, and returns immediately.

        Call it on the main thread. The earlier signal handlers apply again once the node is closed.
        """
        stop = functools.partial(self.stop, span(timeout))
        self._signals.catch(stop, on_loop=isinstance(self._mode, Async))

    @waits
    async def serve(self, server: _stopping.Server, stop: Callable[[], object]) -> None:
        """Runs a server of the service, and lets it finish its requests when the node stops.

        Until it has returned, they can still take locks, add items, and use the store and rate
        limits. A second before the timeout of the stop, an awaitable is cancelled, and this call no
        longer waits for a function.

        Args:
            server: An awaitable, or a function without arguments. A plain function, such as the
                ``serve_forever`` of ``http.server``, runs on a thread.
            stop: Tells the server to finish. It is called when the node begins to stop.
        """
        await _stopping.serve(self, server, stop)

    @waits
    async def close(self, timeout: Duration = _CLOSE_TIMEOUT) -> None:
        """Lets running work finish, releases everything, and closes the session.

        First, no new work starts, and leaderships, slots and partitions end. Item handlers and job
        runs continue, and can still take locks, add items, and use the store and rate limits. Locks
        end when that work has finished, or a second before ``timeout``. After ``timeout`` the
        session is closed in any case, and `Timeout` names what was still held.

        With ``drain_at_shutdown``, leaders and partitions continue as item handlers do.

        As a hook of ``atexit`` it raises no `Timeout`, and waits only if daemon threads run.
        """
        main = threading.main_thread()
        if main.is_alive() or threading.current_thread() is not main:
            return await self._close(timeout)
        own = (_log.THREAD, _password.THREAD)
        is_alone = all(it is main or it.name in own for it in threading.enumerate())
        with contextlib.suppress(Timeout):
            await self._close(0 if is_alone else timeout)

    async def _close(self, timeout: Duration) -> None:
        self._stop_deadline.set(span(timeout).total_seconds())
        try:
            await self._call(self._node.shutdown(span(timeout)))
        finally:
            self._signals.release()
            _log.flush()
