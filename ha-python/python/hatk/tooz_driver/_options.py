"""Turns the URL and the keywords of tooz into the settings of a node."""

from __future__ import annotations

import contextlib
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import SplitResult

from tooz import utils

from .._values import seconds
from ._urls import store_url


@dataclass(frozen=True)
class Options:
    url: str = field(repr=False)
    namespace: str
    password_file: str | None
    ttl: float | None
    lock_timeout: float | None
    patience: float | None

    @staticmethod
    def parse(url: SplitResult, options: dict[str, Any]) -> Options:
        given = utils.collapse(options)
        ttls = (given.get(name) for name in ("ttl", "membership_timeout", "timeout"))
        return Options(
            url=store_url(url, options),
            namespace=str(given.get("namespace", "tooz")),
            password_file=given.get("password_file"),
            ttl=_seconds(next(filter(None, ttls), None)),
            lock_timeout=_seconds(given.get("lock_timeout")) or None,
            patience=_seconds(given.get("patience")) or None,
        )


def _seconds(value: Any) -> float | None:
    """tooz writes seconds as a bare number, and the toolkit with a unit."""
    with contextlib.suppress(TypeError, ValueError):
        value = float(value)
    return seconds(value)
