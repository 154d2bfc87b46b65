"""Leader election."""

from __future__ import annotations

import contextlib
from dataclasses import dataclass
from typing import Any, Callable, Literal, Optional

from . import _holding, _native
from ._errors import Lost, Timeout
from ._grant import Acquirable, Grant
from ._handle import Handle, M, Stream, waits
from ._values import Duration, describe, span
from ._waiting import Blocking


@dataclass(frozen=True)
class Leader:
    """The leader of an election, as another process sees it. It does not authorize any action."""

    node: str
    address: Optional[str]
    term: int
    """The token of its grant."""


@dataclass(frozen=True)
class Predecessor:
    """How the previous term ended. If its leader vanished, the work may be half done."""

    node: str
    ending: Literal["released", "vanished"]


class Term(Grant[M]):
    """The leadership of this node. Releasing it resigns.

    An exception in its block is stored as the reason why the term has failed.
    """

    def __init__(self, parent: Election[M], guard: _native.Guard) -> None:
        super().__init__(parent, guard)
        self._election = parent._election

    def feed(self) -> None:
        """Sends the signal that the ``heartbeat`` option of `Node.election` requires."""
        self._election.feed()

    @property
    def predecessor(self) -> Predecessor | None:
        """The previous leader, or ``None`` in the first term."""
        facts = self._guard.facts()
        if not isinstance(facts, dict):
            return None
        [(ending, leader)] = facts.items()
        return Predecessor(leader["node"], ending)

    @waits
    async def wait_stopping(self, timeout: Duration | None = None) -> bool:
        """Waits until the node begins to stop, and returns false if the timeout comes first.

        Like `sleep`, it raises `Lost` once the term is lost. So it needs ``drain_at_shutdown``.
        """
        is_stopping = False
        with contextlib.suppress(Timeout):
            is_stopping = await self._call(self._guard.lost_or_stopping(self._node), timeout)
        self.check()
        return is_stopping

    async def _conclude(self, error: BaseException | None) -> Lost | None:
        loss = self._unwanted_loss()
        if isinstance(error, Exception) and self.is_valid:
            await self._call(self._guard.end_term(describe(error)))
        return loss

    async def _conclude_return(self) -> None:
        await self._call(self._guard.end_term(None))


class Election(Acquirable["Term[M]", M]):
    """Elects one node at a time.

    `run` suits most services. ``with election as term`` leads once. ``for term in election``
    campaigns repeatedly; leave each term by ``with term`` or `Term.release`.
    """

    def __init__(
        self,
        parent: Handle[M],
        name: str,
        candidacy: dict[str, object],
        second: _native.Node | None = None,
    ) -> None:
        super().__init__(parent, f"election {name!r}")
        self._name = name
        self._election = _native.Election(self._node, second, name, candidacy)

    @waits
    async def run(
        self,
        work: Callable[[Term[M]], object] | Callable[[Term[Blocking]], object],
        *,
        restart_work: Duration | None = None,
    ) -> None:
        """Calls ``work(term)`` whenever this node leads, until it returns or the node stops.

        A loss cancels a coroutine. A plain function ends by the `Lost` that ``term.check()`` or
        ``term.sleep()`` raises. The node then campaigns again. Any other exception ends the term as
        failed, and propagates to the caller.

        With ``restart_work``, this returns only when the node stops. After work that returns or
        raises, the node resigns, and campaigns again after this pause. The pause doubles each time,
        up to a minute.

        After three failures in a row, other nodes go first for ten minutes, also after a restart.
        """
        await _holding.run(self, self._name, self._campaign_under, work, span(restart_work))

    @waits
    async def campaign(self, timeout: Duration | None = None) -> Term[M]:
        """Campaigns until this node is elected. `Timeout` or a cancellation withdraws it."""
        return await self._campaign(timeout)

    @waits
    async def transfer_to(self, node: str) -> None:
        """Ends the term of this node with the reason ``transferred``, in favour of ``node``.

        That candidate leads once the term is released. Raises `InvalidInput`, and changes nothing,
        if this node does not lead or ``node`` does not campaign.
        """
        await self._call(self._election.transfer_to(node))

    def leading(self) -> Grant[M] | None:
        """The grant of this node if it leads at this instant, else ``None``. It needs no request.

        Use it in a request handler while `run` campaigns on another thread or task. Releasing this
        grant does not resign, and a resignation does not wait for it.
        """
        guard = self._election.leading()
        return None if guard is None else Grant(self, guard)

    @waits
    async def leader(self, timeout: Duration | None = None) -> Leader | None:
        """The current leader, or ``None``. The call waits while the store cannot be reached."""
        return _leader(await self._call(self._election.leaders(), timeout))

    def leaders(self) -> Stream[Leader | None, M]:
        """Follows the leader without campaigning, starting with the current one."""
        return Stream(self, self._election.leaders(), _leader)

    def terms(self) -> Stream[Term[M], M]:
        """Yields each term of this node. The node keeps campaigning if `Stream.next` times out."""
        return Stream(self, self._election.terms(), lambda guard: Term(self, guard))

    def __iter__(self) -> Stream[Term[M], M]:
        return self.terms().__iter__()

    def __aiter__(self) -> Stream[Term[M], M]:
        return self.terms().__aiter__()

    async def _campaign(self, timeout: Duration | None) -> Term[M]:
        return Term(self, await self._call(self._election.terms(), timeout))

    async def _campaign_under(self, supervisor: _native.Supervisor) -> Term[M]:
        return Term(self, await self._call(self._election.term_under(supervisor)))

    async def _acquire_for_block(self) -> Term[M]:
        return await self._campaign(None)


def _leader(facts: dict[str, Any] | None) -> Leader | None:
    return None if facts is None else Leader(facts["node"], facts["address"], facts["term"])
