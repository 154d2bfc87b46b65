"""Rate limits."""

from __future__ import annotations

from . import _native
from ._errors import Timeout
from ._handle import Handle, M, waits
from ._values import Duration, whole


class RateLimit(Handle[M]):
    """Limits how often something starts, across all nodes. A use cannot be returned."""

    def __init__(self, parent: Handle[M], name: str, rate: str) -> None:
        super().__init__(parent, f"rate limit {name!r}")
        self._limit = _native.RateLimit(self._node, name, rate)

    @waits
    async def acquire(self, uses: int = 1, *, timeout: Duration | None = None) -> None:
        """Waits until the rate allows this many uses, and takes them.

        A `Timeout` reports when the limit allows the next use.
        """
        try:
            await self._call(self._limit.acquire(whole("a number of uses", uses)), timeout)
        except Timeout as error:
            shortage = self._limit.shortage()
            if shortage is None:
                raise
            raise Timeout(f"{error}: {shortage}") from None

    @waits
    async def try_acquire(self) -> bool:
        """Takes one use if the rate allows it now."""
        return bool(await self._call(self._limit.try_acquire()))

    @waits
    async def reset(self) -> None:
        """Clears all recorded uses, which removes this rate limit from the store."""
        await self._call(self._limit.reset())
