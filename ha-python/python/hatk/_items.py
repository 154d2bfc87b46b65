"""The items of a work-set: as a caller adds them, reads them, and holds them."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any, Literal, Optional, Union, cast
from uuid import UUID

from . import _native
from ._errors import InvalidInput, Lost, Unavailable, is_interruption, lost
from ._grant import Grant
from ._handle import Handle, M, waits
from ._values import Duration, describe, since_1970, span, to_json, utf8, whole

# The pause before a block tries again to complete its claim, in seconds.
_RETRY = 0.1

ItemId = Union[str, int, UUID]
"""A string of 1 to 200 bytes. A number or a UUID is converted to one, so 17 is ``"17"``."""


def id_text(id: ItemId, what: str = "the id of an item") -> str:
    if isinstance(id, str):
        return utf8(what, id)
    if isinstance(id, bool) or not isinstance(id, (int, UUID)):
        raise TypeError(f"{what} is a str, an int or a UUID, not {type(id).__name__}")
    return str(id if isinstance(id, UUID) else int(id))


@dataclass(frozen=True)
class Item:
    """An item to be added."""

    id: ItemId
    payload: Any = None
    """Anything that ``json`` can write, up to 32 KiB."""
    priority: int = 0
    """From -128 to 127. Items with a higher one are claimed first."""
    start: Union[Duration, datetime, None] = None
    """A delay or a time, before which it is not claimed."""
    headers: Mapping[str, str] = field(default_factory=dict)
    """Strings that each attempt receives with the payload, such as a trace context."""
    key: Optional[ItemId] = None
    """Items with the same key run one at a time, in order. See `WorkSet.enable_keys`."""

    def _to_native(self) -> dict[str, object]:
        start = self.start
        return {
            "id": id_text(self.id),
            "key": None if self.key is None else id_text(self.key, "the key of an item"),
            "payload": utf8("a payload", to_json(self.payload)),
            "priority": whole("a priority", self.priority, -128, 127),
            "headers": {
                utf8("the name of a header", name): utf8(f"the header {name!r}", value)
                for name, value in dict(self.headers).items()
            },
            "delay": None if isinstance(start, datetime) else span(start),
            "not_before": since_1970(start) if isinstance(start, datetime) else None,
        }


@dataclass(frozen=True)
class Status:
    """The state of an item."""

    state: Literal["ready", "claimed", "done", "dead", "cancelled"]
    result: Any = None
    """What the handler of a done item has returned."""
    reason: str = ""
    """Why the last attempt has failed."""


@dataclass(frozen=True)
class PastAttempt:
    """An attempt that did not complete its item."""

    number: int
    time: datetime
    """When it ended."""
    node: Optional[str]
    """The node of the worker, or ``None`` if another worker found the attempt abandoned."""
    session: str
    end: Literal["failed", "postponed", "abandoned", "outage", "unknown"]
    reason: str
    """The first 200 characters of the reason."""


@dataclass(frozen=True)
class StoredItem(Status):
    """An item as it was at the time of the call. A done one has no payload, headers or key."""

    id: str = ""
    payload: Any = None
    headers: Mapping[str, str] = field(default_factory=dict)
    priority: int = 0
    due: Optional[datetime] = None
    """When it can be claimed, while it waits for its start or for a retry."""
    attempts: int = 0
    failures: int = 0
    abandonments: int = 0
    history: tuple[PastAttempt, ...] = ()
    """Up to five attempts that did not complete it, the newest first."""
    key: Optional[str] = None
    added: Optional[datetime] = None
    """When it was added, replaced or redriven. ``None`` if an earlier release has written it."""
    started: Optional[datetime] = None
    """When the attempt began that has completed it."""
    ended: Optional[datetime] = None
    """When it was completed or cancelled, or became a dead letter."""


def dead_letter_filter(
    reason: str | None,
    older_than: Duration | None,
    newer_than: Duration | None,
    ids: Iterable[ItemId] | None = None,
) -> dict[str, object]:
    if isinstance(ids, str):
        raise TypeError(f"ids is a list of ids, such as [{ids!r}]")
    return {
        "reason": reason,
        "older_than": span(older_than),
        "newer_than": span(newer_than),
        "ids": None if ids is None else [id_text(id) for id in ids],
    }


class PermanentFailure(Exception):
    """Raise this in a handler if no retry can succeed. The item becomes a dead letter."""


class RetryLater(Exception):
    """Raise this in a handler to retry the item after a delay, or at a given time.

    This does not count as a failure, so it can repeat forever.
    """

    def __init__(self, when: Duration | datetime, reason: str = "retry later") -> None:
        super().__init__(reason)
        if isinstance(when, datetime):
            when = max(when.astimezone(timezone.utc) - datetime.now(timezone.utc), timedelta(0))
        self.delay = span(when)

    def __reduce__(self) -> tuple[Any, ...]:
        # The default would pass `args` to the constructor, and they lack the delay.
        return _unpickle, (type(self), self.args), vars(self)


def _unpickle(cls: type[RetryLater], args: tuple[object, ...]) -> RetryLater:
    return cls.__new__(cls, *args)


def failure_of(error: BaseException) -> dict[str, object]:
    """What an exception of a handler means for its item."""
    is_chosen = isinstance(error, (PermanentFailure, RetryLater))
    return {
        "reason": describe(error, with_class=not is_chosen),
        "is_permanent": isinstance(error, PermanentFailure),
        "retry_after": error.delay if isinstance(error, RetryLater) else None,
    }


class Attempt(Grant[M]):
    """One attempt at an item. Its token is larger than those of all earlier attempts."""

    id: str
    key: str | None
    headers: Mapping[str, str]
    number: int
    """How many times the item was claimed, this attempt included."""
    failures: int
    """How many times the item has failed so far."""
    abandonments: int
    """How many times a worker has died while holding the item."""

    def __init__(
        self,
        parent: Handle[M],
        guard: _native.Guard,
        facts: tuple[Any, ...],
        extender: _native.Guard | _native.Outcome,
    ) -> None:
        super().__init__(parent, guard)
        self.id, self.key, self._json, self.headers, *counts = facts
        self.number, self.failures, self.abandonments = counts
        # Not decoded here, so that a payload fails its own item and not the runner.
        self._decoded: list[Any] = []
        self._subject, self._extender = f"item {self.id!r} of {parent._subject}", extender

    @property
    def payload(self) -> Any:
        """The payload. Raises `PermanentFailure` for JSON that Python cannot read."""
        try:
            self._decoded = self._decoded or [json.loads(self._json)]
        except (ValueError, RecursionError) as error:
            raise PermanentFailure(f"its payload cannot be read: {error}") from error
        return self._decoded[0]

    def add_on_completion(self, items: Iterable[Item]) -> None:
        """Adds items to the work-set in the transaction that completes this one.

        So a crash neither loses nor duplicates them, and an attempt that fails adds nothing. An id
        that exists is skipped. Several calls add up, to at most 50 items with 256 KiB together; an
        item with a key counts twice. Above that a handler gets an error here, and a `Claim` when it
        is completed; its block then fails the item. The delay of an item counts from this call in a
        handler, and from the completion for a `Claim`.
        """
        self._add_next([item._to_native() for item in items])

    def _add_next(self, items: list[dict[str, object]]) -> None:
        cast(_native.Outcome, self._extender).add_on_completion(items)

    @waits
    async def extend(self, deadline: Duration) -> None:
        """Sets the deadline to this long from now. Raises `Lost` if the claim has ended."""
        await self._apply(self._extender.extend(span(deadline)))

    async def _apply(self, operation: _native.Operation) -> None:
        if not await self._call(operation):
            raise self._unwanted_loss() or lost(self._subject, "stale", "its claim had ended")


class Claim(Attempt[M]):
    """An item that this process has claimed manually.

    Its block completes it, unless the body has settled it. An exception fails it as in
    `WorkSet.run`, and propagates. A cancellation returns it to the work-set, as `release` does.

    After a loss the block completes nothing, because the body may have stopped halfway. A body that
    has finished can still `complete` it while the node stops. If the session ends while the block
    completes the claim, it raises `Lost`, and the node may still store the result.
    """

    def __init__(self, parent: Handle[M], guard: _native.Guard, facts: tuple[Any, ...]) -> None:
        super().__init__(parent, guard, facts, guard)
        self._is_settled = False
        self._successors: list[dict[str, object]] = []

    @waits
    async def complete(self, result: object = None) -> None:
        """Marks the item as done. Raises `Lost` if the claim had ended, which changes nothing.

        It retries through an outage, until the session ends. It then raises `Unavailable` with
        ``maybe_applied``, and the node stores the result in its next session unless another attempt
        begins first. After any other `Unavailable` the store is full, and the claim is still held.
        """
        await self._complete(result)

    @waits
    async def fail(self, reason: str | Exception) -> None:
        """Retries the item after its backoff. `PermanentFailure` and `RetryLater` are honoured."""
        if isinstance(reason, str):
            await self._fail({"reason": reason, "is_permanent": False, "retry_after": None})
        else:
            await self._fail(failure_of(reason))

    def _add_next(self, items: list[dict[str, object]]) -> None:
        if self._is_settled:
            raise RuntimeError(f"{self._subject} is settled; add the items before you complete it")
        self._successors += items

    async def _complete(self, result: object) -> None:
        await self._apply(self._guard.complete(to_json(result), self._successors))
        self._is_settled = True

    async def _fail(self, failure: dict[str, object]) -> None:
        self._is_settled = True
        await self._apply(self._guard.fail(failure))

    async def _release(self) -> None:
        self._is_settled = True
        await super()._release()

    async def _conclude(self, error: BaseException | None) -> Lost | None:
        loss = self._unwanted_loss()
        if self._is_settled:
            return None
        try:
            if loss is None and error is None:
                await self._complete_once_there_is_room()
            elif loss is None and error is not None and not is_interruption(error):
                await self._fail(failure_of(error))
        except Lost as late:
            return late
        return loss

    async def _complete_once_there_is_room(self) -> None:
        while True:
            try:
                return await self._complete(None)
            except Unavailable as error:
                if error.maybe_applied:
                    self.check()
                    raise
            except InvalidInput as error:
                # The items that it adds are refused. A release would repeat the work without end.
                await self._fail(failure_of(error))
                raise
            await self._wait_lost(_RETRY)
            self.check()
