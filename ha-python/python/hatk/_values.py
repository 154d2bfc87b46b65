"""Converts durations, times and JSON between what users give and what the native module takes."""

from __future__ import annotations

import itertools
import json
from collections.abc import Iterable, Iterator
from datetime import datetime, timedelta, timezone
from typing import Any, Union, cast, overload

from . import _native
from ._errors import InvalidInput

Duration = Union[float, timedelta, str]
"""Seconds, a ``timedelta``, or a string with units such as ``"1m30s"``."""

_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)
_LAST = datetime.max.replace(tzinfo=timezone.utc) - _EPOCH
_LONGEST = timedelta(days=36_500)
_CAUSES = 32
_JSON = json.JSONEncoder(allow_nan=False, ensure_ascii=False, separators=(",", ":"))


@overload
def span(duration: Duration) -> timedelta: ...
@overload
def span(duration: None) -> None: ...
def span(duration: Duration | None) -> timedelta | None:
    if duration is None:
        return None
    if isinstance(duration, str):
        return _native.parse_duration(duration)
    amount = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not amount >= 0:
        raise InvalidInput(f"cannot use the duration {duration!r}: it has to be zero or more")
    return timedelta(seconds=min(amount, _LONGEST.total_seconds()))


def seconds(duration: Duration | None) -> float | None:
    return None if duration is None else span(duration).total_seconds()


def since_1970(time: datetime) -> timedelta:
    """A time without a zone is local, as in ``datetime.timestamp``."""
    return max(time.astimezone(timezone.utc) - _EPOCH, timedelta(0))


def moment(millis: int) -> datetime:
    """A time beyond the year 9999 becomes the last one that a ``datetime`` can hold."""
    return _EPOCH + min(timedelta(milliseconds=millis), _LAST)


def utf8(what: str, text: object) -> str:
    """Refuses what the native module could only answer with a message about its fields."""
    if not isinstance(text, str):
        raise TypeError(f"{what} is a str, not {type(text).__name__}: {text!r:.80}")
    if not text.isascii():
        try:
            text.encode()
        except UnicodeEncodeError as error:
            raise InvalidInput(
                f"cannot use {text!r:.80} as {what}: it is not valid Unicode, like the name of a "
                "file that is not in UTF-8; encode it, such as with `urllib.parse.quote`"
            ) from error
    return text


def list_of(texts: Iterable[str]) -> list[str]:
    if isinstance(texts, str):
        raise TypeError(f"this takes a list of texts: write [{texts!r}]")
    return list(texts)


def to_json(value: object) -> str:
    return _JSON.encode(value)


def whole(what: str, number: int, least: int = 0, most: int = 2**32 - 1) -> int:
    """Refuses a number that the native module could only answer with an ``OverflowError``."""
    if not least <= number <= most:
        raise InvalidInput(f"cannot use {number} as {what}: it is from {least} to {most}")
    return number


def describe(error: BaseException, with_class: bool = True) -> str:
    """The reason that is stored for a failed item or run, with the causes that it lacks."""
    text = _name_and_message(error, with_class)
    for cause in itertools.islice(_causes(error), _CAUSES):
        message = _name_and_message(cause, with_class=False)
        if message not in text:
            text = f"{text}: {_name_and_message(cause, with_class=True)}"
    return text.encode(errors="backslashreplace").decode()


def _name_and_message(error: BaseException, with_class: bool) -> str:
    try:
        message = str(error)
    except Exception:
        message = ""
    parts = [type(error).__name__, message] if with_class else [message]
    return ": ".join(filter(None, parts)) or type(error).__name__


def _causes(error: BaseException) -> Iterator[BaseException]:
    """Those of ``raise … from``, and the members of a group. They can form a cycle."""
    is_group = any(cls.__name__ == "BaseExceptionGroup" for cls in type(error).__mro__)
    for cause in (*(cast("Any", error).exceptions if is_group else ()), error.__cause__):
        if cause is not None:
            yield cause
            yield from _causes(cause)
