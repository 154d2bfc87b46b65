"""Turns the URL and the keywords of tooz into the settings of a node."""

from __future__ import annotations

import contextlib
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import SplitResult

from tooz import utils

from .._values import seconds

# The driver takes these out of the query, and the store gets the rest. Those in the second line
# configure tooz's own drivers and mean nothing here.
_OWN = {
    *("namespace", "ttl", "timeout", "membership_timeout", "lock_timeout", "patience"),
    *("executor", "leader_timeout", "socket_keepalive", "retry_on_timeout"),
    "password_file",
}


@dataclass(frozen=True)
class Options:
    url: str = field(repr=False)
    namespace: str
    password_file: str | None
    ttl: float | None
    lock_timeout: float | None
    patience: float

    @staticmethod
    def parse(url: SplitResult, options: dict[str, Any]) -> Options:
        given = utils.collapse(options)
        ttls = (given.get(name) for name in ("ttl", "membership_timeout", "timeout"))
        return Options(
            url=_store_url(url),
            namespace=str(given.get("namespace", "tooz")),
            password_file=given.get("password_file"),
            ttl=_seconds(next(filter(None, ttls), None)),
            lock_timeout=_seconds(given.get("lock_timeout")) or None,
            patience=_seconds(given.get("patience")) or 10.0,
        )


def _seconds(value: Any) -> float | None:
    """tooz writes seconds as a bare number, and the toolkit with a unit."""
    with contextlib.suppress(TypeError, ValueError):
        value = float(value)
    return seconds(value)


def _store_url(url: SplitResult) -> str:
    scheme = url.scheme.removeprefix("ha+")
    # The pairs are not decoded, so that the store reads them as they were written.
    pairs = [pair for pair in url.query.split("&") if pair and pair.partition("=")[0] not in _OWN]
    query = "&".join(pair.replace("request_timeout=", "timeout=", 1) for pair in pairs)
    place = url.netloc + url.path if scheme == "memory" else f"//{url.netloc}{url.path}"
    return f"{scheme}:{place}?{query}" if query else f"{scheme}:{place}"
