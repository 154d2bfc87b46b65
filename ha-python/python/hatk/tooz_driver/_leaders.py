"""The leaders of the groups of tooz, as elections."""

from __future__ import annotations

import base64
import contextlib
import time

from tooz import coordination

from .._election import Term
from .._errors import Timeout, Unavailable
from .._handle import Stream
from .._node import Node
from ._session import ignore_outage, name_of

# How long one round waits for a vacant office to be filled, and how often it looks, in seconds.
_VACANCY, _LOOK = 2.0, 0.05


class LeadershipLost(coordination.Event):
    """This member no longer leads a group, although it has not stood down."""

    def __init__(self, group_id: bytes, member_id: bytes, reason: str) -> None:
        self.group_id, self.member_id = group_id, member_id
        self.reason = reason
        """As `hatk.Lost.reason`."""


class Candidacy:
    """This member as a candidate or the leader of one group."""

    def __init__(self, node: Node, group_id: bytes, member_id: bytes) -> None:
        self._node, self._group_id = node, group_id
        election = node.election(
            name_of("leader", group_id), note=base64.b64encode(member_id).decode()
        )
        self._terms: Stream[Term] = election.terms()
        self.term: Term | None = None

    @property
    def loss(self) -> str | None:
        return None if self.term is None else self.term.loss

    def stand(self) -> bool:
        """Returns whether a new term begins. Between two calls the member keeps campaigning."""
        deadline, pause = time.monotonic() + _VACANCY, 0.0
        while self.term is None and time.monotonic() < deadline:
            with contextlib.suppress(Timeout):
                self.term = self._terms.next(pause)
                return True
            if not self._is_vacant():
                break
            pause = _LOOK
        return False

    def resign(self) -> None:
        term, self.term = self.term, None
        if term is not None:
            ignore_outage(term.release)

    def withdraw(self) -> None:
        self._terms.close()
        self.resign()

    def abandon(self) -> None:
        """Withdraws without waiting."""
        self._terms.close()
        if self.term is not None:
            self.term._release_in_background()

    def _is_vacant(self) -> bool:
        """Whether this member can be elected soon. In an outage it only keeps campaigning."""
        health = self._node.health()
        if health.recovering or health.session != "healthy":
            return False
        try:
            leader = _leader(self._node, self._group_id)
        except Unavailable:
            return False
        return leader is None or leader["node"] == self._node.name


def leader_of(node: Node, group_id: bytes) -> bytes | None:
    leader = _leader(node, group_id)
    return None if leader is None else base64.b64decode(leader["note"])


def _leader(node: Node, group_id: bytes) -> dict[str, str] | None:
    election = node.inspect.election(name_of("leader", group_id))
    return None if election is None else election["leader"]
