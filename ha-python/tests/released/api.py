"""Lists what programs can use of hatk, and finds what a later version has lost of it.

    python tests/released/api.py >tests/released/api.txt

A line has a public name and, behind a colon, what a program can rely on. It shows no annotation,
because none changes what a program does.
"""

from __future__ import annotations

import dataclasses
import dis
import inspect
from collections.abc import Iterator
from importlib import import_module, metadata
from types import FunctionType
from typing import Any

Facts = dict[str, set[str]]

MODULES = ["hatk", "hatk.testing", "hatk.tooz_driver"]
# Programs name these only as types.
MARKERS = {"hatk.Async", "hatk.Blocking"}
# Programs do not name these bases.
PLUMBING = {"ABC", "CoordinationDriverCachedRunWatchers", "Generic"}
# The special methods that a statement or an operator of a program calls.
PROTOCOLS = {
    f"__{name}__"
    for name in (
        *("enter", "exit", "aenter", "aexit", "await", "iter", "next", "aiter", "anext"),
        *("call", "bool", "len", "getitem", "contains", "eq", "hash"),
    )
}


def facts_of_today() -> Facts:
    facts: Facts = {}
    for module in map(import_module, MODULES):
        for name in module.__all__:
            facts.update(_describe(f"{module.__name__}.{name}", getattr(module, name)))
    for entry in metadata.distribution("hatk").entry_points:
        facts[f"{entry.group}[{entry.name}]"] = {"entry-point"}
    return facts


def parse(text: str) -> Facts:
    lines = (line.partition(":") for line in text.splitlines())
    return {name: set(facts.split()) for name, _, facts in lines}


def breaks(released: Facts, today: Facts) -> list[str]:
    """What a program for `released` could stumble over `today`."""
    found = [f"{name} is gone" for name in released if name not in today]
    for name, facts in today.items():
        found += [f"{name} has lost `{fact}`" for fact in sorted(released.get(name, set()) - facts)]
        function, is_parameter, _ = name.partition("(")
        is_new = is_parameter and name not in released and "call" in released.get(function, ())
        if is_new and "optional" not in facts:
            found.append(f"{name} is new and required")
    return found


def _describe(name: str, value: Any) -> Iterator[tuple[str, set[str]]]:
    if inspect.isclass(value) and name not in MARKERS:
        yield from _describe_class(name, value)
    elif inspect.isfunction(value):
        yield name, {"call"}
        yield from _parameters(name, value, skip=0)
    else:
        yield name, set()


def _describe_class(name: str, cls: type) -> Iterator[tuple[str, set[str]]]:
    own = [base for base in cls.__mro__ if base.__module__.split(".")[0] == "hatk"]
    public = import_module("hatk").__all__
    bases = [base for base in cls.__mro__[1:-1] if base not in own or base.__name__ in public]
    facts = {f"is={base.__name__}" for base in bases if base.__name__ not in PLUMBING}
    facts |= {"generic"} if getattr(cls, "__parameters__", ()) else set()
    # Only a node makes handles, so their constructors are not for programs.
    is_made_by_programs = dataclasses.is_dataclass(cls) or issubclass(cls, BaseException)
    if is_made_by_programs and any("__init__" in vars(base) for base in own):
        facts.add("call")
        yield from _parameters(name, cls.__init__, skip=1)
    yield name, facts
    for member in sorted({member for base in own for member in _members(base)}):
        if member in PROTOCOLS or not member.startswith("_"):
            yield from _describe_member(f"{name}.{member}", inspect.getattr_static(cls, member, ()))


def _members(cls: type) -> set[str]:
    """Its methods, its declared attributes, and those that its constructor sets."""
    members = {name for name, value in vars(cls).items() if value is not None}
    members |= set(vars(cls).get("__annotations__", ()))
    if inspect.isfunction(constructor := vars(cls).get("__init__")):
        steps = dis.get_instructions(constructor)
        members |= {step.argval for step in steps if step.opname == "STORE_ATTR"}
    return members


def _describe_member(name: str, value: Any) -> Iterator[tuple[str, set[str]]]:
    function = getattr(value, "__func__", value)
    if not inspect.isfunction(function):
        is_kind = name.endswith(".kind") and isinstance(value, str)
        yield name, {"read", f"value={value}"} if is_kind else {"read"}
        return
    if inspect.iscoroutinefunction(function):
        result = "coroutine"
    else:
        result = "waits" if hasattr(function, "coroutine") else "returns"
    yield name, {"call", result}
    if name.rpartition(".")[2] not in PROTOCOLS:
        yield from _parameters(name, function, skip=0 if isinstance(value, staticmethod) else 1)


def _parameters(name: str, function: FunctionType, skip: int) -> Iterator[tuple[str, set[str]]]:
    for at, it in enumerate(list(inspect.signature(function).parameters.values())[skip:]):
        if it.kind in (it.VAR_POSITIONAL, it.VAR_KEYWORD):
            yield f"{name}({'*' if it.kind == it.VAR_POSITIONAL else '**'})", {"optional"}
            continue
        facts = set() if it.kind == it.KEYWORD_ONLY else {f"position={at}"}
        facts |= set() if it.kind == it.POSITIONAL_ONLY else {"keyword"}
        if it.default is not it.empty:
            facts.add("optional")
        if isinstance(it.default, (type(None), int, float, str, tuple)):
            facts.add(f"default={it.default!r}".replace(" ", "_"))
        yield f"{name}({it.name})", facts


if __name__ == "__main__":
    for key, known in sorted(facts_of_today().items()):
        print(f"{key}:", *sorted(known))
