"""Work-sets: queues whose items are each completed once."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Callable, Literal, Optional, Union, cast

from . import _handlers, _native, _workers
from ._errors import InvalidInput
from ._handle import Handle, M, waits
from ._items import (
    Attempt,
    Claim,
    Item,
    ItemId,
    PastAttempt,
    Status,
    StoredItem,
    dead_letter_filter,
    id_text,
)
from ._values import Duration, moment, span, to_json, whole
from ._waiting import Blocking

_Hook = Union[AbstractContextManager[Any], AbstractAsyncContextManager[Any]]


class _Default(str):
    """A default argument that a method can tell from the same text of its caller."""

    __slots__ = ()


_BLOCK = cast('Literal["block"]', _Default("block"))
_KEY_LIMIT_MAX = 250


@dataclass(frozen=True)
class Stats:
    """How many items are in each state. Delayed items are ready, and cancelled ones are done."""

    ready: int
    claimed: int
    done: int
    dead: int


@dataclass(frozen=True)
class Limits:
    """The limits that are stored with a work-set, and so apply to all its workers."""

    max_running: Optional[int]
    rate_limit: Optional[str]
    dead_retention: Optional[timedelta]
    keys: Optional[Literal["block", "skip"]] = None
    """What a dead letter does to its key, or ``None`` if the work-set has no keys."""
    default_key_limit: int = 1
    """How many items of a key run at once, unless the key has a limit of its own."""
    outage_tolerance: Optional[timedelta] = None


class WorkSet(Handle[M]):
    """Completes each item once, with retries and dead letters. Payloads and results are JSON.

    A worker can die between its work and the completion. So let its effects check the token.
    """

    def __init__(self, parent: Handle[M], name: str, options: dict[str, object]) -> None:
        super().__init__(parent, f"work-set {name!r}")
        self._set = _native.WorkSet(self._node, name, options)

    @waits
    async def add(
        self,
        id: ItemId,
        payload: object = None,
        *,
        priority: int = 0,
        start: Duration | datetime | None = None,
        headers: Mapping[str, str] | None = None,
        key: ItemId | None = None,
        timeout: Duration | None = None,
    ) -> bool:
        """Adds an `Item`, unless its id is known, and returns whether it is new.

        It waits through an outage, like each change of items or settings. After a `Timeout` the
        item may or may not be added, so it is safe to add it again.
        """
        item = Item(id, payload, priority, start, headers or {}, key)
        [is_new] = await self._call(self._set.add([item._to_native()]), timeout)
        return bool(is_new)

    @waits
    async def add_all(
        self, items: Iterable[Item], *, timeout: Duration | None = None
    ) -> list[bool]:
        """Adds items in as few requests as possible, and returns for each whether it is new."""
        return list(await self._call(self._set.add([item._to_native() for item in items]), timeout))

    @waits
    async def run(
        self,
        handler: Callable[[Attempt[M]], object] | Callable[[Attempt[Blocking]], object],
        concurrency: int = 1,
        *,
        around_worker: Callable[[], _Hook] | None = None,
        around_item: Callable[[Attempt[Any]], _Hook] | None = None,
    ) -> None:
        """Calls ``handler(attempt)`` for each item that this process claims, until the node stops.

        Its result completes the item. An exception is logged and fails the item, which is retried
        after its backoff; `PermanentFailure` and `RetryLater` choose otherwise. ``SystemExit``
        fails the item, and then ends this call. `Node.stop` and `Node.close` let the handlers
        finish. Each handler starts with its own copy of the context variables.

        A coroutine function gets a task for each attempt. The deadline, a lost claim and `cancel`
        cancel that task. A plain function runs on one of ``concurrency`` long-lived threads, and
        detects these with ``attempt.check()``. A thread that keeps running anyway no longer counts
        towards ``concurrency``, and its result is dropped. After a cancellation, the next item of
        the same key waits for it.

        Ctrl-C or a cancellation stops the handlers in the same way, waits for them, and then gives
        their items back. A second Ctrl-C does not wait for threads.

        Args:
            around_worker: Returns a context manager that each thread works in. Its exception ends
                this call. For a coroutine function there is one, around all tasks. No deadline runs
                while it is entered.
            around_item: Returns a context manager that each handler runs in. It ends before the
                item is settled, and its exception fails the item. For a coroutine function, both
                managers may be asynchronous.
        """
        _handlers.check(self, handler)
        work = _workers.Work(handler, concurrency, around_worker, around_item)
        runner = self._set.run(self._node, whole("a concurrency", concurrency))
        try:
            await _workers.run(self, runner, work)
        finally:
            runner.stop()

    @waits
    async def claim(self, limit: int = 1) -> list[Claim[M]]:
        """Claims up to ``limit`` items that are ready now, which may be none."""
        claims = await self._call(self._set.claim(whole("a limit", limit), False))
        return [Claim(self, *claim) for claim in claims]

    @waits
    async def next(self, timeout: Duration | None = None) -> Claim[M]:
        """Waits for an item, and claims it."""
        [claim] = await self._call(self._set.claim(1, True), timeout)
        return Claim(self, *claim)

    @waits
    async def complete_all(self, results: Mapping[Claim[M], object]) -> list[bool]:
        """Completes claims with their results, in as few requests as possible.

        Returns for each whether it was still held. It raises `Unavailable` as `Claim.complete`
        does; then call it again with those that are still valid. A claim that adds items takes a
        request of its own.
        """
        texts = {claim: to_json(result) for claim, result in results.items()}
        plain = [claim for claim in texts if not claim._successors]
        done = [(claim._guard, texts[claim]) for claim in plain]
        applied = dict(zip(plain, await self._call(self._set.complete_all(done))))
        for claim in plain:
            claim._is_settled |= applied[claim]
        for claim in filter(lambda claim: claim._successors, texts):
            applied[claim] = await self._call(
                claim._guard.complete(texts[claim], claim._successors)
            )
            claim._is_settled |= applied[claim]
        return [applied[claim] for claim in texts]

    @waits
    async def extend_all(self, claims: Iterable[Claim[M]], deadline: Duration) -> list[bool]:
        """Sets the deadlines to this long from now. Returns for each whether it was still held."""
        guards = [claim._guard for claim in claims]
        return list(await self._call(self._set.extend_all(guards, span(deadline))))

    @waits
    async def get(self, id: ItemId) -> StoredItem | None:
        """Reads an item. It is ``None`` if it was never added, was removed, or has expired."""
        facts = await self._call(self._set.get(id_text(id)))
        return None if facts is None else _stored(facts)

    @waits
    async def wait_for(self, id: ItemId, timeout: Duration | None = None) -> Status | None:
        """Waits until an item is done, cancelled or dead. It is ``None`` for an unknown id."""
        facts = await self._call(self._set.wait_for(id_text(id)), timeout)
        return None if facts is None else _status(facts)

    @waits
    async def wait_drained(self, timeout: Duration | None = None) -> Stats:
        """Waits until no item is ready or claimed."""
        return _stats(await self._call(self._set.wait_drained(), timeout))

    @waits
    async def stats(self) -> Stats:
        """Counts the items, with one request."""
        return _stats(await self._call(self._set.stats()))

    @waits
    async def dead_letters(
        self, *, after: ItemId | None = None, limit: int = 100
    ) -> list[StoredItem]:
        """Lists dead letters by id, starting after the id ``after``.

        `Inspector.dead_letters` filters them, and lists the newest first.
        """
        after = None if after is None else id_text(after)
        letters = await self._call(self._set.dead_letters(after, whole("a limit", limit, 1, 1000)))
        return [_stored(facts) for facts in letters]

    @waits
    async def replace(
        self,
        id: ItemId,
        payload: object = None,
        *,
        priority: int = 0,
        start: Duration | datetime | None = None,
        headers: Mapping[str, str] | None = None,
        key: ItemId | None = None,
        timeout: Duration | None = None,
    ) -> bool:
        """Adds an item, replacing any with the same id. Returns false if that one is running."""
        item = Item(id, payload, priority, start, headers or {}, key)
        return bool(await self._call(self._set.replace(item._to_native()), timeout))

    @waits
    async def postpone(
        self, id: ItemId, delay: Duration, *, timeout: Duration | None = None
    ) -> bool:
        """Makes an item due after ``delay``, and returns whether it was waiting."""
        return bool(await self._call(self._set.postpone(id_text(id), span(delay)), timeout))

    @waits
    async def cancel(self, id: ItemId, *, timeout: Duration | None = None) -> bool:
        """Ends an item that waits or runs on any node, and returns whether there was one."""
        return bool(await self._call(self._set.cancel(id_text(id)), timeout))

    @waits
    async def redrive(self, id: ItemId, *, timeout: Duration | None = None) -> bool:
        """Makes a dead letter ready again, and returns whether it was one."""
        return bool(await self._call(self._set.redrive(id_text(id)), timeout))

    @waits
    async def redrive_dead_letters(
        self,
        *,
        reason: str | None = None,
        older_than: Duration | None = None,
        newer_than: Duration | None = None,
        ids: Iterable[ItemId] | None = None,
    ) -> int:
        """Makes all dead letters that meet the conditions ready again, and returns their number.

        ``reason`` is a pattern for the whole reason, such as ``"timeout*"``. The ages count from
        the last failure. Without conditions it redrives all.
        """
        chosen = dead_letter_filter(reason, older_than, newer_than, ids)
        return int(await self._call(self._set.redrive_dead_letters(chosen)))

    @waits
    async def remove_dead_letters(
        self,
        *,
        reason: str | None = None,
        older_than: Duration | None = None,
        newer_than: Duration | None = None,
        ids: Iterable[ItemId] | None = None,
    ) -> int:
        """Deletes the dead letters that `redrive_dead_letters` would choose, and counts them.

        It skips items that were redriven in the meantime.
        """
        chosen = dead_letter_filter(reason, older_than, newer_than, ids)
        return int(await self._call(self._set.remove_dead_letters(chosen)))

    @waits
    async def remove_done(self, *, older_than: Duration = 0) -> int:
        """Deletes done and cancelled items before their retention ends, and returns their number.

        Their ids are new again, so adding one runs it once more.
        """
        return int(await self._call(self._set.remove_done(span(older_than))))

    @waits
    async def remove(self, id: ItemId, *, timeout: Duration | None = None) -> bool:
        """Deletes an item in any state, and returns whether it existed."""
        return bool(await self._call(self._set.remove(id_text(id)), timeout))

    @waits
    async def delete(self, *, with_items: bool = False) -> bool:
        """Deletes the work-set, and returns whether it existed.

        Raises `Conflict` while it has workers, and while it has waiting or dead items unless
        ``with_items`` is set.
        """
        return bool(await self._call(self._set.delete(with_items)))

    @waits
    async def limits(self) -> Limits:
        """Reads the stored limits."""
        facts = await self._call(self._set.settings())
        return Limits(
            max_running=facts.get("max_running"),
            rate_limit=facts.get("rate_limit"),
            dead_retention=_time(facts.get("dead_retention_ms")),
            keys=facts.get("keys"),
            default_key_limit=facts.get("default_key_limit", 1),
            outage_tolerance=_time(facts.get("outage_tolerance_ms")),
        )

    @waits
    async def enable_keys(
        self, on_dead_letter: Literal["block", "skip"] = _BLOCK, *, timeout: Duration | None = None
    ) -> None:
        """Lets items have a ``key``. Items of one key start in the order of their additions.

        They run one at a time, unless `set_key_limit` allows more.

        Call it at each start. It raises `Conflict` if the work-set already has items that were
        added without keys, even done ones.

        Args:
            on_dead_letter: With ``"block"``, the later items of a key wait until its dead letter is
                redriven, replaced or removed. With ``"skip"`` they run. Without this argument, a
                work-set that already has keys keeps its setting.
        """
        if on_dead_letter not in ("block", "skip"):
            raise InvalidInput(f'on_dead_letter is "block" or "skip", not {on_dead_letter!r}')
        if on_dead_letter is _BLOCK:
            await self._call(self._set.ensure_keys(), timeout)
        else:
            await self._call(self._set.enable_keys(on_dead_letter == "skip"), timeout)

    @waits
    async def set_max_running(self, most: int | None, *, timeout: Duration | None = None) -> None:
        """Limits how many items all workers hold in total. ``None`` lifts the limit."""
        await self._call(self._set.set_max_running(most and whole("a limit", most)), timeout)

    @waits
    async def set_rate_limit(self, rate: str | None, *, timeout: Duration | None = None) -> None:
        """Limits the rate at which attempts start across all workers, such as ``"100/1m"``."""
        await self._call(self._set.set_rate_limit(rate), timeout)

    @waits
    async def set_dead_retention(
        self, time: Duration | None, *, timeout: Duration | None = None
    ) -> None:
        """Deletes each dead letter after this time. With ``None`` they are kept."""
        await self._call(self._set.set_dead_retention(span(time)), timeout)

    @waits
    async def set_outage_tolerance(
        self, time: Duration | None, *, timeout: Duration | None = None
    ) -> None:
        """Lets handlers go on for this long after an outage has ended their worker's session.

        Their claims continue in the next session. In return, the items of a lost host wait for
        this time, and so does the work-set after a rollback of the store. ``None`` turns it off.

        Raises `Conflict` while a process of a release without this setting uses the work-set.
        """
        await self._call(self._set.set_outage_tolerance(span(time)), timeout)

    @waits
    async def set_key_limit(
        self, key: ItemId, most: int | None, *, timeout: Duration | None = None
    ) -> None:
        """Lets ``most`` items of ``key`` run at once, up to 250. Call `enable_keys` first.

        Zero pauses the key, and ``None`` gives it the default. Running items continue.

        Raises `Conflict` while a process of a release without such limits uses the work-set.
        """
        most = most and whole("a limit", most, most=_KEY_LIMIT_MAX)
        await self._call(self._set.set_key_limit(id_text(key), most), timeout)

    @waits
    async def set_default_key_limit(self, most: int, *, timeout: Duration | None = None) -> None:
        """Sets the limit of the keys that have none from `set_key_limit`. At first it is 1."""
        await self._call(
            self._set.set_default_key_limit(whole("a limit", most, 1, _KEY_LIMIT_MAX)), timeout
        )

    @waits
    async def key_limits(self) -> dict[str, int]:
        """Reads the limits that `set_key_limit` has stored."""
        return dict(await self._call(self._set.key_limits()))


def _time(millis: int | None) -> timedelta | None:
    return None if millis is None else timedelta(milliseconds=millis)


def _stats(facts: dict[str, int]) -> Stats:
    return Stats(facts["ready"], facts["claimed"], facts["done"], facts["dead"])


def _status(facts: dict[str, Any]) -> Status:
    return Status(facts["state"], json.loads(facts.get("result", "null")), facts.get("reason", ""))


def _stored(facts: dict[str, Any]) -> StoredItem:
    status = _status(facts.pop("status"))
    facts["payload"] = json.loads(facts["payload"] or "null")
    for time in ("due", "added", "started", "ended"):
        facts[time] = facts[time] and moment(facts[time])
    facts["history"] = tuple(
        PastAttempt(**{**attempt, "time": moment(attempt["time"])}) for attempt in facts["history"]
    )
    return StoredItem(status.state, status.result, **facts)
