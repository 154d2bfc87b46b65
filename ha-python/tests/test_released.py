"""What programs of the last release call and read goes on working.

`api.txt` has each public name, with its parameters. `answers.txt` has expressions, each behind
`>>> `, with what the release answered, as JSON. `@ COMMIT` begins a section, which runs on that
dump. An answer may gain fields. In it `"<text>"` and `"<number>"` stand for values that differ
between runs.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import sqlite3
from pathlib import Path
from typing import Any

import pytest
from tooz import coordination

import hatk
import hatk.testing
from hatk.tooz_driver import Driver
from released import api
from support import PACKAGE, PATIENCE, needs_linux

PINS = PACKAGE / "tests/released"
DUMPS = PACKAGE.parent / "tests/released"
BOOT_OF_DUMPS = "00000000-0000-0000-0000-000000000000"
ANSWERS = (PINS / "answers.txt").read_text(encoding="utf-8")
SECTIONS = dict(section.split("\n", 1) for section in ANSWERS.split("\n@ ")[1:])


def test_each_name_and_parameter_of_the_release_is_there() -> None:
    released = api.parse((PINS / "api.txt").read_text())
    assert "hatk.connect(url)" in released, "the list is empty"
    assert api.breaks(released, api.facts_of_today()) == []


def test_a_loss_another_default_and_a_new_duty_are_breaks_and_an_addition_is_none() -> None:
    released = api.parse("f: call\nf(a): keyword\nf(b): default=1 optional")
    today = api.parse("f: call\nf(b): default=2 optional\nf(c):\nf(d): optional\ng: call\ng(a):")
    expected = ["f(a) is gone", "f(b) has lost `default=1`", "f(c) is new and required"]
    assert api.breaks(released, today) == expected


@needs_linux
@pytest.mark.parametrize("commit", SECTIONS)
def test_each_call_of_the_release_answers_as_it_did(commit: str, tmp_path: Path) -> None:
    exchanges = SECTIONS[commit].split("\n>>> ")[1:]
    assert len(exchanges) > 10, "calls are missing"
    with open_dump(commit, tmp_path) as node:
        for expression, released, *_ in map(str.splitlines, exchanges):
            today = answer(node, expression)
            assert keeps(json.loads(released), json.loads(today)), f"{expression}\n{today}"


def test_the_fixtures_of_the_release_are_there(
    hatk_cluster: hatk.testing.Cluster, hatk_node: hatk.Node
) -> None:
    assert hatk_node.namespace == hatk_cluster.namespace


def open_dump(commit: str, folder: Path) -> hatk.Connecting:
    """A node on the dump, whose processes count as running."""
    boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    dump = (DUMPS / commit / "local.sql").read_text(encoding="utf-8")
    with contextlib.closing(sqlite3.connect(folder / "ha.db")) as database:
        database.executescript(dump.replace(BOOT_OF_DUMPS, boot))
    return hatk.connect(f"local://{folder}/ha.db", namespace="platform", node="py", ttl=PATIENCE)


def answer(node: hatk.Node, expression: str) -> str:
    """The value of `expression` as JSON, or the exception that it raises."""
    names = {"hatk": hatk, "node": node, "namespace_of_tooz": namespace_of_tooz}
    try:
        value = eval(expression, names)
    except hatk.Error as error:
        value = {"raises": type(error).__name__, "kind": error.kind}
    return json.dumps(value, default=plain, ensure_ascii=False, separators=(",", ":"))


def namespace_of_tooz(url: str) -> str:
    coordinator = coordination.get_coordinator(url, b"member")
    assert isinstance(coordinator, Driver)
    coordinator.start()
    try:
        return coordinator.node.namespace
    finally:
        coordinator.stop()


def plain(value: Any) -> Any:
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    return sorted(value) if isinstance(value, (set, frozenset)) else repr(value)


def keeps(released: Any, today: Any) -> bool:
    """Whether a program that reads `released` finds the same in `today`."""
    if isinstance(released, dict) and isinstance(today, dict):
        return all(name in today and keeps(value, today[name]) for name, value in released.items())
    if isinstance(released, list) and isinstance(today, list):
        return len(released) == len(today) and all(map(keeps, released, today))
    if released in ("<text>", "<number>"):
        return type(today) in ((str,) if released == "<text>" else (int, float))
    return type(released) is type(today) and bool(released == today)
