"""A small store for the service's own data, with writes that a grant can guard."""

from __future__ import annotations

import contextlib
import json
from dataclasses import dataclass, field
from typing import Any, Callable, Generic, Union

from . import _native
from ._errors import Conflict, Timeout, lost
from ._grant import Grant
from ._handle import Handle, M, Self, Stream, T, waits
from ._values import Duration, to_json

Fence = Union[Grant[Any], str]
"""A grant, or the `Grant.fence` of another process."""

# Each conflict means that another process has succeeded, so only heavy contention gets this far.
_ROUNDS = 100


@dataclass(frozen=True)
class Entry(Generic[T]):
    """One state of an entry. A write that names it succeeds only while that state is current."""

    name: str
    value: T
    revision: int
    _state: _native.Entry = field(repr=False, compare=False)
    _encode: Callable[[T], bytes] = field(repr=False, compare=False)


class Transaction(Handle[M]):
    """Collects writes and conditions, which `commit` applies atomically."""

    def __init__(self, parent: Store[M] | Collection[Any, M]) -> None:
        super().__init__(parent, parent._subject)
        self._is_restorable = parent._is_restorable
        self._transaction = _native.Transaction()

    def create(self, collection: Collection[T, Any], name: str, value: T) -> Self:
        """Creates an entry, which must not exist."""
        self._transaction.create(collection._collection, name, collection._encode(value))
        return self

    def update(self, entry: Entry[T], value: T) -> Self:
        """Replaces the value of an entry, which must be unchanged."""
        self._transaction.update(entry._state, entry._encode(value))
        return self

    def delete(self, entry: Entry[Any]) -> Self:
        """Deletes an entry, which must be unchanged."""
        self._transaction.delete(entry._state)
        return self

    def unchanged(self, entry: Entry[Any]) -> Self:
        """Requires that an entry is unchanged."""
        self._transaction.unchanged(entry._state)
        return self

    def absent(self, collection: Collection[Any, Any], name: str) -> Self:
        """Requires that an entry does not exist."""
        self._transaction.absent(collection._collection, name)
        return self

    @waits
    async def commit(self, *, fence: Fence | None = None, timeout: Duration | None = None) -> None:
        """Applies all of it. Raises `Conflict`, or `Lost` if another process may hold ``fence``.

        After a timeout or a cancellation the commit continues, and is applied as a whole or not.
        """
        await self._commit(fence, timeout)

    async def _commit(self, fence: Fence | None, timeout: Duration | None = None) -> None:
        commit = self._transaction.commit(self._node, _text(fence), self._is_restorable)
        await _write(self, commit, fence, timeout)


def _text(fence: Fence | None) -> str | None:
    return fence.fence if isinstance(fence, Grant) else fence


async def _write(
    handle: Handle[Any],
    commit: _native.Operation,
    fence: Fence | None,
    timeout: Duration | None = None,
) -> None:
    try:
        conflict = await handle._call(commit, timeout)
    except Timeout as error:
        error.maybe_applied = True
        raise
    if conflict is None:
        return
    names, is_fenced = conflict
    if is_fenced:
        if isinstance(fence, Grant):
            fence.check()
        raise lost("the grant of a fence", "removed", "the store has refused its write")
    raise Conflict(f"cannot write to {handle._subject}: {names} changed or exist; read again")


class Collection(Handle[M], Generic[T, M]):
    """Named entries of up to 64 KiB each. They stay until they are deleted.

    With ``fence=grant`` the store refuses a write once another process may hold that grant, and the
    call raises `Lost`. The fence of a `Partition` is weaker: it holds while its node is a member.
    """

    def __init__(
        self,
        parent: Store[M],
        name: str,
        encode: Callable[[T], bytes],
        decode: Callable[[bytes], T],
    ) -> None:
        super().__init__(parent, f"collection {name!r}")
        self._is_restorable: bool = parent._is_restorable
        self._collection = _native.Collection(self._node, name, self._is_restorable)
        self._encode, self._decode = encode, decode

    @waits
    async def get(self, name: str) -> Entry[T] | None:
        """Reads one entry. It is ``None`` if there is none."""
        return await self._get(name)

    @waits
    async def entries(self) -> list[Entry[T]]:
        """Reads all entries, by name. Each page of a thousand is a consistent snapshot."""
        entries: list[Entry[T]] = []
        has_more = True
        while has_more:
            after = entries[-1].name if entries else None
            page, has_more = await self._call(self._collection.page(after))
            entries.extend(map(self._entry, page))
        return entries

    @waits
    async def create(self, name: str, value: T, *, fence: Fence | None = None) -> None:
        """Creates an entry. Raises `Conflict` if it exists."""
        await Transaction(self).create(self, name, value)._commit(fence)

    @waits
    async def update(self, entry: Entry[T], value: T, *, fence: Fence | None = None) -> None:
        """Replaces the value of an entry. Raises `Conflict` if it has changed since it was read."""
        await Transaction(self).update(entry, value)._commit(fence)

    @waits
    async def delete(self, entry: Entry[T], *, fence: Fence | None = None) -> None:
        """Deletes an entry. Raises `Conflict` if it has changed since it was read."""
        await Transaction(self).delete(entry)._commit(fence)

    @waits
    async def put(self, name: str, value: T, *, fence: Fence | None = None) -> None:
        """Creates or replaces an entry."""
        await _write(self, self._collection.put(name, self._encode(value), _text(fence)), fence)

    @waits
    async def modify(
        self, name: str, change: Callable[[T | None], T], *, fence: Fence | None = None
    ) -> T:
        """Stores and returns ``change(value)``. It retries if another process writes first."""
        for _ in range(_ROUNDS):
            entry, write = await self._get(name), Transaction(self)
            value = change(None if entry is None else entry.value)
            write = write.create(self, name, value) if entry is None else write.update(entry, value)
            with contextlib.suppress(Conflict):
                await write._commit(fence)
                return value
        raise Conflict(
            f"cannot write {name!r} in {self._subject}: other processes keep changing it"
        )

    def follow(self, name: str) -> Stream[Entry[T] | None, M]:
        """Yields the current state of an entry, and then the latest one after each change."""
        apply = self._mirror()
        return Stream(self, self._collection.watch(name), lambda news: apply(news).get(name))

    def watch(self) -> Stream[dict[str, Entry[T]], M]:
        """Yields all entries by name: at first, after each change, and after each outage."""
        return Stream(self, self._collection.watch(None), self._mirror())

    def _mirror(self) -> Callable[[Any], dict[str, Entry[T]]]:
        states: dict[str, _native.Entry] = {}

        def apply(news: tuple[bool, list[_native.Entry], list[str]]) -> dict[str, Entry[T]]:
            is_snapshot, written, deleted = news
            for name in list(states) if is_snapshot else deleted:
                states.pop(name, None)
            states.update((state.name(), state) for state in written)
            # Decoded last, so that one unreadable value does not corrupt the mirror.
            return {name: self._entry(state) for name, state in states.items()}

        return apply

    def _entry(self, state: _native.Entry) -> Entry[T]:
        return Entry(
            state.name(), self._decode(state.value()), state.revision(), state, self._encode
        )

    async def _get(self, name: str) -> Entry[T] | None:
        state = await self._call(self._collection.get(name))
        return None if state is None else self._entry(state)


class Store(Handle[M]):
    """The collections of the service. It suits cursors and settings, and is not a database."""

    _is_restorable = False

    def restorable(self) -> Store[M]:
        """The same store, for data that its writer restores after a loss, such as a cache.

        Its writes wait for neither a disk nor a replica, and a store that would lose them in a
        crash takes them.
        """
        store = Store(self, self._subject)
        store._is_restorable = True
        return store

    def __getitem__(self, name: str) -> Collection[bytes, M]:
        """The collection of this name, with bytes as values. It need not exist."""
        return Collection(self, name, _to_bytes, bytes)

    def documents(self, name: str) -> Collection[Any, M]:
        """The collection of this name, with values that are stored as JSON."""
        return Collection(self, name, lambda value: to_json(value).encode(), json.loads)

    def transaction(self) -> Transaction[M]:
        """Starts a transaction of several writes."""
        return Transaction(self)


def _to_bytes(value: bytes) -> bytes:
    if not isinstance(value, (bytes, bytearray, memoryview)):
        raise TypeError(f"a value is bytes, not {type(value).__name__}; `documents` stores JSON")
    return bytes(value)
