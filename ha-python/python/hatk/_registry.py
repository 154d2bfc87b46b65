"""Service discovery: entries that live as long as the node that publishes them."""

from __future__ import annotations

import json
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Callable

from . import _native
from ._errors import Timeout
from ._handle import Handle, M, Stream, waits
from ._values import Duration, seconds, to_json


@dataclass(frozen=True, order=True)
class RegistryEntry:
    """A value that a node has published. Several nodes can publish the same key."""

    key: str
    node: str
    value: bytes

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        return self.value.decode()

    def json(self) -> Any:
        """Parses the value as JSON."""
        return json.loads(self.value)


@dataclass(frozen=True)
class RegistryView:
    """The entries with one prefix, as this process knows them."""

    entries: Sequence[RegistryEntry]
    """Sorted by key, and then by node."""
    is_current: bool
    """False during an outage, and afterwards while it keeps the entries of missing nodes."""


@dataclass(frozen=True)
class RegistryChange:
    """The difference between two views. One without entries reports a change of `is_current`."""

    published: Sequence[RegistryEntry]
    """The entries that are new or have a new value."""
    withdrawn: Sequence[RegistryEntry]
    """The entries that are gone, with their last values."""
    is_current: bool


class Registry(Handle[M]):
    """Publishes entries that live as long as this node does, and shows those of all nodes.

    A node has up to 10,000 entries in a registry, with 4 MiB in all and 16 KiB for each value. It
    publishes them again after a lost session. Calls that change them wait through outages. After a
    timeout or a cancellation, the change is still made.
    """

    def __init__(self, parent: Handle[M], name: str) -> None:
        super().__init__(parent, f"registry {name!r}")
        self._registry = _native.Registry(self._node, name)

    @waits
    async def publish(
        self, key: str, value: str | bytes, *, timeout: Duration | None = None
    ) -> None:
        """Publishes ``value``, in place of this node's earlier one. Text is stored as UTF-8."""
        await self._change(self._registry.publish([(key, _to_bytes(value))]), timeout)

    @waits
    async def publish_json(
        self, key: str, value: object, *, timeout: Duration | None = None
    ) -> None:
        """Publishes ``value`` as JSON."""
        await self._change(self._registry.publish([(key, to_json(value).encode())]), timeout)

    @waits
    async def publish_all(
        self,
        entries: Mapping[str, str | bytes] | Iterable[tuple[str, str | bytes]],
        *,
        timeout: Duration | None = None,
    ) -> None:
        """Publishes several entries with few writes. The node's other entries stay."""
        pairs = [(key, _to_bytes(value)) for key, value in dict(entries).items()]
        await self._change(self._registry.publish(pairs), timeout)

    @waits
    async def withdraw(self, key: str, *, timeout: Duration | None = None) -> None:
        """Withdraws this node's entry ``key``, if it has one."""
        await self._change(self._registry.withdraw(key), timeout)

    @waits
    async def withdraw_all(self, prefix: str = "", *, timeout: Duration | None = None) -> None:
        """Withdraws this node's entries whose keys begin with ``prefix``."""
        await self._change(self._registry.withdraw_all(prefix), timeout)

    @waits
    async def entries(self, prefix: str = "") -> list[RegistryEntry]:
        """Reads the entries of all nodes from the store. Raises `Unavailable` in an outage."""
        return _entries(await self._call(self._registry.entries(prefix)))

    @waits
    async def view(self, prefix: str = "", timeout: Duration | None = None) -> RegistryView:
        """This process's view, which keeps its entries in an outage.

        The first call opens a watch and waits for it. Later calls on this object do not wait.
        """
        rows, is_current = await self._call(self._registry.view(prefix), timeout)
        return RegistryView(_entries(rows), is_current)

    @waits
    async def wait_until(
        self, prefix: str, wanted: Callable[[RegistryView], object], timeout: Duration | None = None
    ) -> RegistryView:
        """Waits until ``wanted(view)`` is true for a current view, and returns that view."""
        began = time.monotonic()
        limit = seconds(timeout)
        changes = self.watch(prefix)
        try:
            while True:
                left = None if limit is None else max(began + limit - time.monotonic(), 0)
                await changes._take(left)
                rows, is_current = await self._call(self._registry.view(prefix))
                view = RegistryView(_entries(rows), is_current)
                if is_current and wanted(view):
                    return view
        except Timeout:
            raise self._timed_out(limit) from None
        finally:
            changes.close()

    def watch(self, prefix: str = "") -> Stream[RegistryChange, M]:
        """Follows the entries with ``prefix``. The first change has all present ones."""

        def convert(news: tuple[Any, Any, bool]) -> RegistryChange:
            published, withdrawn, is_current = news
            return RegistryChange(_entries(published), _entries(withdrawn), is_current)

        return Stream(self, self._registry.watch(prefix), convert)

    async def _change(self, operation: _native.Operation, timeout: Duration | None) -> None:
        try:
            await self._call(operation, timeout)
        except Timeout as error:
            error.maybe_applied = True
            raise


def _entries(rows: Iterable[tuple[str, str, bytes]]) -> list[RegistryEntry]:
    return [RegistryEntry(*row) for row in rows]


def _to_bytes(value: str | bytes) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if not isinstance(value, (bytes, bytearray, memoryview)):
        kind = type(value).__name__
        raise TypeError(f"a value is text or bytes, not {kind}; `publish_json` stores JSON")
    return bytes(value)
