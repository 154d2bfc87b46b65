"""Helps to test a service: nodes on a private store, and arguments for calling a handler directly.

With pytest, the fixtures ``hatk_node`` and ``hatk_cluster`` are there once ``hatk`` is installed::

    def test_a_bad_address_is_not_retried(hatk_node):
        with pytest.raises(hatk.PermanentFailure):
            send(hatk.testing.attempt(hatk_node, "ops"))
"""

from __future__ import annotations

import contextlib
import uuid
import weakref
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any

from . import _native
from ._errors import Timeout
from ._grant import Grant
from ._handle import M, Self
from ._items import Claim, Item, ItemId
from ._job import LastRun, Run
from ._node import Node, connect
from ._stopping import Signals
from ._waiting import BLOCKING, Blocking

__all__ = ["Cluster", "StagedAttempt", "StagedRun", "attempt", "run"]

# A grant lasts only while it is referenced. These are kept for as long as their node.
_staged: weakref.WeakKeyDictionary[Signals, list[Grant[Any]]] = weakref.WeakKeyDictionary()


class Cluster:
    """An empty namespace in the memory of this process. Its block closes all of its nodes.

    Time is real. So connect a node with a short ``ttl`` if the test crashes it or cuts it off.
    """

    def __init__(self) -> None:
        self.url, self.namespace = "memory:", f"test-{uuid.uuid4().hex}"
        self._nodes: list[Node[Blocking]] = []
        self._cut: set[str] = set()

    def connect(self, node: str | None = None, **settings: Any) -> Node[Blocking]:
        """Opens a node, with further settings of `hatk.connect`. For asyncio, call `as_async`."""
        name = node or f"node-{len(self._nodes) + 1}"
        self._nodes.append(
            connect(self.url, namespace=self.namespace, node=name, **settings).open()
        )
        return self._nodes[-1]

    def crash(self, node: str) -> None:
        """Ends the node with this name as a crash would, so others take over after its ttl.

        Its grants are lost, and its calls end as after `Node.close`. Its threads are not killed.
        """
        crashing = self._named(node, "crash")
        crashing._stop_deadline.set(0)
        # The destructors of its tasks must not reach the store.
        _native.set_cut(self.namespace, node, True)
        BLOCKING.run(crashing._call(_native.crash(crashing._node)))
        _native.set_cut(self.namespace, node, node in self._cut)

    def cut(self, node: str) -> None:
        """Cuts the node off from the store until `heal`, as a network partition would.

        It loses its grants shortly before its ttl has passed, and then other nodes take over.
        """
        _native.set_cut(self.namespace, self._named(node, "cut off").name, True)
        self._cut.add(node)

    def heal(self, node: str) -> None:
        """Ends a `cut`. If the session of the node has expired, it opens a new one by itself."""
        _native.set_cut(self.namespace, self._named(node, "heal").name, False)
        self._cut.discard(node)

    def expire(self, node: str) -> None:
        """Ends the session of the node at once. Until it notices, it works beside its successor."""
        _native.expire(self.namespace, self._named(node, "expire the session of").name)

    def close(self) -> None:
        """Closes all nodes at once, also if they still hold something."""
        for name in self._cut.copy():
            self.heal(name)
        for node in self._nodes:
            with contextlib.suppress(Timeout):
                node.close(0)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _named(self, name: str, action: str) -> Node[Blocking]:
        nodes = {node.name: node for node in self._nodes}
        if name not in nodes:
            raise ValueError(f"cannot {action} {name!r}: pass one of the names {sorted(nodes)}")
        return nodes[name]


class StagedAttempt(Claim[M]):
    """The result of `attempt`."""

    added_on_completion: list[Item]
    """The items that the handler has passed to ``add_on_completion``."""

    def add_on_completion(self, items: Iterable[Item]) -> None:
        listed = list(items)
        super().add_on_completion(listed)
        self.added_on_completion += listed


class StagedRun(Run[M]):
    """The result of `run`."""

    _due: datetime | None
    _previous: LastRun | None
    _requested_by: str | None

    @property
    def due(self) -> datetime:
        return self._due or super().due

    @property
    def previous(self) -> LastRun | None:
        return self._previous

    @property
    def requested_by(self) -> str | None:
        return self._requested_by


def attempt(
    node: Node[M],
    payload: object = None,
    *,
    id: ItemId = "1",
    headers: Mapping[str, str] | None = None,
    failures: int = 0,
    abandonments: int = 0,
    key: ItemId | None = None,
) -> StagedAttempt[M]:
    """Builds the argument of a work-set's handler. Its calls block or are awaited, as ``node``'s.

    It is a real claim in a work-set of its own. So the payload passes through JSON, the fence
    holds, and the attempt is lost when the node stops.
    """
    work_set = node.as_blocking().work_set(f"test-{uuid.uuid4().hex}")
    work_set.enable_keys()
    work_set.add(id, payload, headers=headers, key=key)
    [claim] = BLOCKING.run(work_set._call(work_set._set.claim(1, True)))
    staged = StagedAttempt(work_set._twin(node._mode), *claim)
    staged.number = failures + abandonments + 1
    staged.failures, staged.abandonments, staged.added_on_completion = failures, abandonments, []
    _staged.setdefault(node._signals, []).append(staged)
    return staged


def run(
    node: Node[M],
    *,
    due: datetime | None = None,
    previous: LastRun | None = None,
    requested_by: str | None = None,
) -> StagedRun[M]:
    """Builds the argument of a job's handler. By default it is due at the start of this hour.

    It is a real run of a job of its own, so its fence holds until the node stops.
    """
    job = node.as_blocking().job(f"test-{uuid.uuid4().hex}", every="1h")
    staged = StagedRun(job._twin(node._mode), BLOCKING.run(job._call(job._job.next())))
    staged._due, staged._previous, staged._requested_by = due, previous, requested_by
    _staged.setdefault(node._signals, []).append(staged)
    return staged
