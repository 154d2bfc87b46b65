"""The coordinator that tooz hands out."""

from __future__ import annotations

import logging
import math
import os
import secrets
import threading
import time
from concurrent.futures import Future, wait
from typing import Any, Callable, TypeVar
from urllib.parse import parse_qs, unquote

import tooz
from tooz import coordination
from tooz.coordination import Characteristics

from .._errors import InvalidInput
from .._grant import Grant
from .._green import current_thread
from .._node import Node
from ._groups import Groups, capabilities_of, info_of
from ._leaders import Candidacy, LeadershipLost, leader_of
from ._lock import Lock
from ._options import Options
from ._session import Session, to_bytes, translated

T = TypeVar("T")

_log = logging.getLogger("hatk")

# How often `run_watchers` looks for lost terms while it waits for the store, in seconds.
_LOSS_CHECK = 0.1


class _Started:
    """All that a started coordinator has in one process."""

    def __init__(self, options: Options, member_id: bytes) -> None:
        self.session = Session(options)
        self.groups = Groups(self.session.patient, member_id)
        self.session.upkeep = self.groups.restore
        self.candidacies: dict[bytes, Candidacy] = {}


class _WatchersResult(coordination.CoordinatorResult):  # type: ignore[type-arg]
    """A result that ``run_watchers`` waits for. An outage must not delay the news of a loss."""

    def __init__(self, future: Future[Any], meanwhile: Callable[[], None]) -> None:
        super().__init__(future)
        self._pending, self._meanwhile = future, meanwhile

    def get(self, timeout: float | None = None) -> Any:
        deadline = time.monotonic() + (math.inf if timeout is None else timeout)
        while (left := deadline - time.monotonic()) > 0:
            if wait([self._pending], min(left, _LOSS_CHECK)).done:
                break
            self._meanwhile()
        return super().get(0)


class Driver(coordination.CoordinationDriverCachedRunWatchers):
    """A coordinator of tooz. `node`, `leader_token` and `watch_lost_leadership` are additions.

    It needs no heartbeat. In a fork it reconnects at its first use, and has none of the locks,
    memberships and leaderships of its parent.
    """

    def __init__(self, member_id: bytes, parsed_url: Any, options: dict[str, Any]) -> None:
        super().__init__(to_bytes(member_id), parsed_url, options)
        with translated():
            self._settings = Options.parse(parsed_url, options)
        self.CHARACTERISTICS = _characteristics(self._settings.url)
        self._folder = unquote(parsed_url.path) if parsed_url.scheme == "ha+file" else None
        self._has_options = bool(options)
        # The threads that are in `run_watchers`.
        self._watchers: set[int] = set()
        self._state: _Started | None = None
        # By process, because another thread may have held the lock at a fork.
        self._connecting: dict[int, threading.Lock] = {}
        self._held_locks: set[Grant] = set()
        self._hooks_lost_leadership: dict[bytes, list[Callable[[LeadershipLost], object]]] = {}

    @property
    def node(self) -> Node:
        """The node behind this coordinator, for the recipes that tooz does not have."""
        return self._here().session.node

    def _start(self) -> None:
        if self._folder is not None:
            # As tooz's driver for files does.
            os.makedirs(self._folder, exist_ok=True)
        with translated():
            try:
                self._state = _Started(self._settings, self._member_id)
            except InvalidInput as error:
                # Services retry a connection error, which cannot fix an option.
                if self._has_options:
                    raise
                # The suite of tooz expects this of a URL that names no store.
                raise coordination.ToozConnectionError(str(error), cause=error) from error

    def stop(self) -> None:
        if self._state is not None and self._state.session.pid != os.getpid():
            self._joined_groups.clear()
        elif self._state is not None:
            self._state.session.give_up()
        super().stop()

    def _stop(self) -> None:
        state, self._state = self._state, None
        if state is None or state.session.pid != os.getpid():
            return
        # All is released without waiting, so that an outage costs its time only once.
        state.session.node.stop()
        for grant in self._held_locks.copy():
            grant._release_in_background()
        self._held_locks.clear()
        for candidacy in state.candidacies.values():
            candidacy.abandon()
        state.session.close()

    def _here(self) -> _Started:
        state, pid = self._state, os.getpid()
        if state is None:
            raise tooz.ToozError("the coordinator is not started; call `start` first")
        if state.session.pid == pid:
            return state
        with self._connecting.setdefault(pid, threading.Lock()):
            if self._state is state:
                self._joined_groups.clear()
                self._start()
        return self._here()

    def _patient(self) -> Node:
        return self._here().session.patient

    def _submit(self, work: Callable[[Groups], T]) -> coordination.CoordAsyncResult[T]:
        state = self._here()
        future = state.session.submit(lambda: work(state.groups))
        if current_thread() in self._watchers:
            return _WatchersResult(future, self._report_while_watching)
        return coordination.CoordinatorResult(future)

    def get_lock(self, name: bytes) -> Lock:
        return Lock(name, lambda: self._here().session, self._held_locks)

    # Groups.

    def create_group(self, group_id: bytes) -> coordination.CoordAsyncResult[None]:
        request = secrets.token_hex(8)
        return self._submit(lambda groups: groups.create(to_bytes(group_id), request))

    def get_groups(self) -> coordination.CoordAsyncResult[list[bytes]]:
        return self._submit(Groups.names)

    def delete_group(self, group_id: bytes) -> coordination.CoordAsyncResult[None]:
        return self._submit(lambda groups: groups.delete(to_bytes(group_id)))

    def join_group(
        self, group_id: bytes, capabilities: Any = None
    ) -> coordination.CoordAsyncResult[None]:
        def join(groups: Groups) -> None:
            groups.join(to_bytes(group_id), capabilities)
            self._joined_groups.add(group_id)

        return self._submit(join)

    def leave_group(self, group_id: bytes) -> coordination.CoordAsyncResult[None]:
        def leave(groups: Groups) -> None:
            self._joined_groups.discard(group_id)
            groups.leave(to_bytes(group_id))

        return self._submit(leave)

    def update_capabilities(
        self, group_id: bytes, capabilities: Any
    ) -> coordination.CoordAsyncResult[None]:
        return self._submit(lambda groups: groups.update(to_bytes(group_id), capabilities))

    def get_members(self, group_id: bytes) -> coordination.CoordAsyncResult[set[bytes]]:
        return self._submit(lambda groups: set(groups.members(to_bytes(group_id))))

    def get_members_with_capabilities(
        self, group_id: bytes
    ) -> coordination.CoordAsyncResult[dict[bytes, Any]]:
        def read(groups: Groups) -> dict[bytes, Any]:
            members = groups.members(to_bytes(group_id))
            return {member_id: capabilities_of(member) for member_id, member in members.items()}

        return self._submit(read)

    def get_member_capabilities(
        self, group_id: bytes, member_id: bytes
    ) -> coordination.CoordAsyncResult[Any]:
        ids = to_bytes(group_id), to_bytes(member_id)
        return self._submit(lambda groups: capabilities_of(groups.member(*ids)))

    def get_member_info(
        self, group_id: bytes, member_id: bytes
    ) -> coordination.CoordAsyncResult[dict[str, Any]]:
        ids = to_bytes(group_id), to_bytes(member_id)
        return self._submit(lambda groups: info_of(groups.member(*ids)))

    def run_watchers(self, timeout: float | None = None) -> list[Any]:
        self._report_lost_terms()
        self._watchers.add(current_thread())
        try:
            results = super().run_watchers(timeout)
        finally:
            self._watchers.discard(current_thread())
        self.run_elect_coordinator()
        return results

    # Leaders.

    def get_leader(self, group_id: bytes) -> coordination.CoordAsyncResult[Any]:
        node = self._patient()

        def read(groups: Groups) -> bytes | None:
            groups.document(to_bytes(group_id))
            return leader_of(node, to_bytes(group_id))

        return self._submit(read)

    def run_elect_coordinator(self) -> None:
        self._report_lost_terms()
        candidacies = self._here().candidacies
        for group_id, hooks in list(self._hooks_elected_leader.items()):
            with translated():
                if hooks and group_id not in candidacies:
                    candidacies[group_id] = Candidacy(
                        self._patient(), to_bytes(group_id), self._member_id
                    )
                is_elected = bool(hooks) and candidacies[group_id].stand()
            if is_elected:
                hooks.run(coordination.LeaderElected(group_id, self._member_id))

    def unwatch_elected_as_leader(self, group_id: bytes, callback: Any) -> None:
        super().unwatch_elected_as_leader(group_id, callback)
        # A leader stays until it stands down, but a candidate would win with no one to tell.
        is_watched = group_id in self._hooks_elected_leader
        if self._state is not None and not is_watched and self.leader_token(group_id) is None:
            self._report_lost_terms()
            self.stand_down_group_leader(group_id)

    def stand_down_group_leader(self, group_id: bytes) -> bool:
        was_leader = self.leader_token(group_id) is not None
        if candidacy := self._here().candidacies.pop(group_id, None):
            with translated():
                candidacy.withdraw()
        return was_leader

    def leader_token(self, group_id: bytes) -> int | None:
        """The fencing token if this member leads the group at this instant, else ``None``."""
        candidacy = self._here().candidacies.get(group_id)
        term = None if candidacy is None else candidacy.term
        return term.token if term is not None and term.is_valid else None

    def watch_lost_leadership(
        self, group_id: bytes, callback: Callable[[LeadershipLost], object]
    ) -> None:
        """Makes ``run_watchers`` call ``callback`` after each lost term.

        The member then campaigns again.
        """
        self._hooks_lost_leadership.setdefault(group_id, []).append(callback)

    def unwatch_lost_leadership(self, group_id: bytes, callback: Any) -> None:
        """Undoes `watch_lost_leadership`."""
        try:
            self._hooks_lost_leadership.get(group_id, []).remove(callback)
        except ValueError:
            raise coordination.WatchCallbackNotFound(group_id, callback) from None

    def _report_while_watching(self) -> None:
        # A callback may wait for a result itself, and must not be called again meanwhile.
        self._watchers.discard(current_thread())
        try:
            self._report_lost_terms()
        finally:
            self._watchers.add(current_thread())

    def _report_lost_terms(self) -> None:
        for group_id, candidacy in list(self._here().candidacies.items()):
            if reason := candidacy.loss:
                _log.warning("the leadership of the group %r is lost: %s", group_id, reason)
                try:
                    # The work ends first. After a hand-over the successor waits for that.
                    for callback in self._hooks_lost_leadership.get(group_id, [])[:]:
                        callback(LeadershipLost(group_id, self._member_id, reason))
                finally:
                    candidacy.resign()


def _characteristics(url: str) -> tuple[Characteristics, ...]:
    # `urlsplit` refuses a list of hosts that has an IPv6 address.
    scheme, query = url.partition(":")[0], url.partition("?")[2]
    failover = parse_qs(query.lower()).get("failover", ["async"])[-1]
    # No client times another one out, and none has to beat.
    found = [Characteristics.NON_TIMEOUT_BASED, Characteristics.DISTRIBUTED_ACROSS_THREADS]
    found.append(Characteristics.CAUSAL)
    if scheme != "memory":
        found.append(Characteristics.DISTRIBUTED_ACROSS_PROCESSES)
    if scheme not in ("memory", "local"):
        found.append(Characteristics.DISTRIBUTED_ACROSS_HOSTS)
    # Redis can forget its latest writes, and so can a database that promotes any replica.
    is_asynchronous = scheme.startswith(("postgres", "mysql", "mariadb")) and failover == "async"
    if not scheme.startswith("redis") and not is_asynchronous:
        found += [Characteristics.SEQUENTIAL, Characteristics.LINEARIZABLE]
    return tuple(found)
