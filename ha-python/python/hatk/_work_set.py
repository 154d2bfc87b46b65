"""Work-sets: queues whose items are each completed once."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import json
import logging
from collections.abc import Awaitable, Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Callable

from . import _handlers, _native
from ._handle import Handle, M, Stream, waits
from ._items import (
    Attempt,
    Claim,
    Item,
    PermanentFailure,
    RetryLater,
    Status,
    StoredItem,
    failure_of,
)
from ._values import Duration, moment, span, to_json, whole
from ._waiting import Async, Blocking

_log = logging.getLogger("hatk")


@dataclass(frozen=True)
class Stats:
    """How many items are in each state. Delayed items are ready, and cancelled ones are done."""

    ready: int
    claimed: int
    done: int
    dead: int


@dataclass(frozen=True)
class Limits:
    """The limits that are stored with a work-set, and so hold for all its workers."""

    max_running: int | None
    rate_limit: str | None
    dead_retention: timedelta | None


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
        id: str,
        payload: object = None,
        *,
        priority: int = 0,
        start: Duration | datetime | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> bool:
        """Adds an `Item`, unless its id is known, and returns whether it is new.

        So after `Unavailable` it is safe to add it again.
        """
        item = Item(id, payload, priority, start, headers or {})
        [is_new] = await self._call(self._set.add([item._to_native()]))
        return bool(is_new)

    @waits
    async def add_all(self, items: Iterable[Item]) -> list[bool]:
        """Adds items in as few requests as possible, and returns for each whether it is new."""
        return list(await self._call(self._set.add([item._to_native() for item in items])))

    @waits
    async def run(
        self,
        handler: Callable[[Attempt[Blocking]], object]
        | Callable[[Attempt[Async]], Awaitable[object]],
        concurrency: int = 1,
    ) -> None:
        """Calls ``handler(attempt)`` for each item that this process claims, until the node stops.

        Its result completes the item. An exception is logged and fails the item, which comes again
        after its back-off; `PermanentFailure` and `RetryLater` choose otherwise. `Node.stop` and
        `Node.close` let the handlers finish.

        A coroutine function gets a task for each attempt. The deadline, a lost claim and `cancel`
        cancel that task. A plain function gets a thread, which learns of these by
        ``attempt.check()``. A thread that goes on nevertheless no longer counts for
        ``concurrency``, and its result is dropped.

        Ctrl-C or a cancellation stops the handlers in the same way, waits for them, and then gives
        their items back. A second Ctrl-C does not wait for threads.
        """
        _handlers.check(self, handler)
        runner = self._set.run(self._node, whole("a concurrency", concurrency))
        attempts = Stream(self, runner.attempts(), lambda pair: pair)
        crew = _handlers.Crew(attempts.close)
        try:
            with contextlib.suppress(StopAsyncIteration):
                while True:
                    guard, outcome = await attempts._step()
                    attempt = Attempt(self, guard, outcome)
                    crew.start(attempt, functools.partial(_attempt, attempt, handler, outcome))
        finally:
            try:
                await crew.end()
            finally:
                runner.stop()

    @waits
    async def claim(self, limit: int = 1) -> list[Claim[M]]:
        """Claims up to ``limit`` items that are ready now, which may be none."""
        guards = await self._call(self._set.claim(whole("a limit", limit), False))
        return [Claim(self, guard) for guard in guards]

    @waits
    async def next(self, timeout: Duration | None = None) -> Claim[M]:
        """Waits for an item, and claims it."""
        [guard] = await self._call(self._set.claim(1, True), timeout)
        return Claim(self, guard)

    @waits
    async def get(self, id: str) -> StoredItem | None:
        """Reads an item. It is ``None`` if it was never added, was removed, or has expired."""
        facts = await self._call(self._set.get(id))
        return None if facts is None else _stored(facts)

    @waits
    async def wait_for(self, id: str, timeout: Duration | None = None) -> Status | None:
        """Waits until an item is done, cancelled or dead. It is ``None`` for an unknown id."""
        facts = await self._call(self._set.wait_for(id), timeout)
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
    async def dead_letters(self, *, after: str | None = None, limit: int = 100) -> list[StoredItem]:
        """Lists dead letters by id, beginning behind the id ``after``."""
        letters = await self._call(self._set.dead_letters(after, whole("a limit", limit, 1, 1000)))
        return [_stored(facts) for facts in letters]

    @waits
    async def replace(
        self,
        id: str,
        payload: object = None,
        *,
        priority: int = 0,
        start: Duration | datetime | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> bool:
        """Adds an item in the place of the one with its id. Returns false if that one runs."""
        item = Item(id, payload, priority, start, headers or {})
        return bool(await self._call(self._set.replace(item._to_native())))

    @waits
    async def postpone(self, id: str, delay: Duration) -> bool:
        """Makes an item due after ``delay``, and returns whether it was waiting."""
        return bool(await self._call(self._set.postpone(id, span(delay))))

    @waits
    async def cancel(self, id: str) -> bool:
        """Ends an item that waits or runs on any node, and returns whether there was one."""
        return bool(await self._call(self._set.cancel(id)))

    @waits
    async def redrive(self, id: str) -> bool:
        """Makes a dead letter ready again, and returns whether it was one."""
        return bool(await self._call(self._set.redrive(id)))

    @waits
    async def remove(self, id: str) -> bool:
        """Deletes an item in any state, and returns whether it existed."""
        return bool(await self._call(self._set.remove(id)))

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
        millis = facts.get("dead_retention_ms")
        retention = None if millis is None else timedelta(milliseconds=millis)
        return Limits(facts.get("max_running"), facts.get("rate_limit"), retention)

    @waits
    async def set_max_running(self, most: int | None) -> None:
        """Lets all workers together hold at most this many items. ``None`` lifts the limit."""
        await self._call(self._set.set_max_running(most and whole("a limit", most)))

    @waits
    async def set_rate_limit(self, rate: str | None) -> None:
        """Lets all workers together begin attempts at no more than a rate such as ``"100/1m"``."""
        await self._call(self._set.set_rate_limit(rate))

    @waits
    async def set_dead_retention(self, time: Duration | None) -> None:
        """Has each dead letter deleted after this time. With ``None`` they stay."""
        await self._call(self._set.set_dead_retention(span(time)))


async def _attempt(
    attempt: Attempt[Any], handler: _handlers.Handler, outcome: _native.Outcome
) -> None:
    try:
        result = await _handlers.call(handler, attempt)
        # A handler that was told to stop may have returned with half of its work done.
        attempt.check()
        outcome.complete(_encode(result))
    except _handlers.BadHandler:
        raise
    except (Exception, asyncio.CancelledError) as error:
        if _handlers.is_loss_of(attempt, error) or await _is_cancelled_with_runner(attempt, error):
            _log.warning("the handler of %s has stopped: %s", attempt._subject, attempt.loss)
            return
        if not isinstance(error, RetryLater):
            _log.warning(
                "attempt %d at %s has failed", attempt.number, attempt._subject, exc_info=True
            )
        outcome.fail(failure_of(error))


async def _is_cancelled_with_runner(attempt: Attempt[Any], error: BaseException) -> bool:
    """``asyncio.run`` cancels all tasks at its end, which is no failure of their items.

    A handler can also raise the ``CancelledError`` of something that it has awaited.
    """
    if not isinstance(error, asyncio.CancelledError) or not isinstance(attempt._mode, Async):
        return False
    # The task of the runner interrupts all attempts in this turn of the loop, if it is cancelled.
    await asyncio.sleep(0)
    return not attempt.is_valid


def _encode(result: object) -> str:
    try:
        text = to_json(result)
        text.encode()
    except (TypeError, ValueError) as error:
        # A retry would do the work again, and come to the same result.
        raise PermanentFailure(f"its result cannot be written as JSON: {error}") from error
    return text


def _stats(facts: dict[str, int]) -> Stats:
    return Stats(facts["ready"], facts["claimed"], facts["done"], facts["dead"])


def _status(facts: dict[str, Any]) -> Status:
    return Status(facts["state"], json.loads(facts.get("result", "null")), facts.get("reason", ""))


def _stored(facts: dict[str, Any]) -> StoredItem:
    status = _status(facts.pop("status"))
    facts["payload"] = json.loads(facts["payload"] or "null")
    facts["due"] = facts["due"] and moment(facts["due"])
    return StoredItem(status.state, status.result, **facts)
