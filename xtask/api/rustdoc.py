"""Reads the JSON that rustdoc writes: which items are public, by which paths, with which types."""

import json
from typing import Any

Json = Any

# A public path, the kind of the item, and the item. A re-export from another crate is a "use".
Export = tuple[str, str, Json]

# What the compiler derives by itself, or no program relies on.
IGNORED_TRAITS = {
    "Freeze",
    "UnsafeUnpin",
    "UnwindSafe",
    "RefUnwindSafe",
    "StructuralPartialEq",
    "Unpin",
    "Drop",
}

# The public path of each item of the crates that were read, by the path of its definition.
PUBLIC: dict[tuple[str, ...], str] = {}


def variant(value: Json) -> tuple[str, Json]:
    """The name and the content of a Rust enum in JSON."""
    if isinstance(value, str):
        return value, None
    ((name, content),) = value.items()
    return name, content


class Crate:
    """The items of one crate, and its types as they are written in Rust."""

    def __init__(self, argument: str) -> None:
        path, _, part = argument.partition(":")
        self.has_modules = part != "root"
        with open(path) as file:
            data = json.load(file)
        self.index, self.paths = data["index"], data["paths"]
        self.root = self.item(data["root"])
        self.name = self.root["name"]
        # The public path of each item, by its id.
        self.public: dict[int, str] = {}
        self.exports = sorted(self.find(self.root, self.name), key=lambda each: each[0])
        for item_id, public in self.public.items():
            known = self.paths.get(str(item_id))
            if known:
                PUBLIC[tuple(known["path"])] = public

    def item(self, item_id: object) -> Json:
        return self.index.get(str(item_id))

    def find(self, module: Json, path: str, seen: tuple[int, ...] = ()) -> list[Export]:
        """Notes by which path each item below `module` is reached."""
        found: list[Export] = []
        for item_id in module["inner"]["module"]["items"]:
            item = self.item(item_id)
            if item is None or item["visibility"] != "public":
                continue
            ((kind, inner),) = item["inner"].items()
            if kind == "use":
                target = self.item(inner["id"]) if inner["id"] is not None else None
                if inner["is_glob"]:
                    continue
                if target is None or target["crate_id"] != 0:
                    # Of another crate: its own list has what it can do.
                    found.append((f"{path}::{inner['name']}", "use", inner))
                    continue
                item, name = target, inner["name"]
                ((kind, inner),) = item["inner"].items()
            else:
                name = item["name"]
            here = f"{path}::{name}"
            if item["id"] not in self.public or len(here) < len(self.public[item["id"]]):
                self.public[item["id"]] = here
            if kind == "module":
                if item["id"] not in seen and self.has_modules:
                    found += self.find(item, here, (*seen, item["id"]))
            else:
                found.append((here, kind, item))
        return found

    # Types

    def args(self, args: Json) -> str:
        if not args:
            return ""
        if "parenthesized" in args:
            inner = args["parenthesized"]
            output = f" -> {self.type(inner['output'])}" if inner["output"] else ""
            return f"({', '.join(map(self.type, inner['inputs']))}){output}"
        inner, parts = args["angle_bracketed"], []
        for arg in inner["args"]:
            kind, value = variant(arg)
            parts.append(
                self.type(value) if kind == "type" else value["expr"] if kind == "const" else value or "_"
            )
        for constraint in inner["constraints"]:
            ((kind, value),) = constraint["binding"].items()
            if kind == "equality":
                parts.append(f"{constraint['name']} = {self.type(value['type'])}")
            else:
                parts.append(f"{constraint['name']}: {self.bounds(value)}")
        return f"<{', '.join(parts)}>" if parts else ""

    def path(self, path: Json) -> str:
        name = self.public.get(path["id"])
        if name is None:
            known = self.paths.get(str(path["id"]))
            if known and known["path"][0].startswith("ha"):
                # A type of another crate of ours, by a path that leads there.
                name = PUBLIC.get(tuple(known["path"]), "::".join(known["path"]))
            elif known and known["path"][:2] == ["core", "error"]:
                name = "StdError"
            elif known and known["path"][0] == "tokio_util":
                name = f"tokio_util::{known['path'][1]}::{known['path'][-1]}"
            elif known and known["path"][:2] == ["std", "io"]:
                name = "io::" + known["path"][-1]
            elif known and known["path"] == ["core", "fmt", "Error"]:
                name = "fmt::Error"
            elif (
                known
                and known["path"][:2] == ["core", "fmt"]
                and known["path"][-1] in ("Result", "Formatter")
            ):
                name = "fmt::" + known["path"][-1]
            else:
                name = path["path"].split("::")[-1]
        return name + self.args(path["args"])

    def type(self, type_: Json) -> str:
        if type_ is None:
            return "()"
        ((kind, inner),) = type_.items()
        if kind == "resolved_path":
            return self.path(inner)
        if kind in ("generic", "primitive"):
            return "!" if inner == "never" else str(inner)
        if kind == "borrowed_ref":
            lifetime = f"{inner['lifetime']} " if inner["lifetime"] else ""
            of = self.type(inner["type"])
            if " + " in of and of.startswith(("dyn ", "impl ")):
                of = f"({of})"
            return f"&{lifetime}{'mut ' if inner['is_mutable'] else ''}{of}"
        if kind == "tuple":
            return f"({', '.join(map(self.type, inner))}{',' if len(inner) == 1 else ''})"
        if kind == "slice":
            return f"[{self.type(inner)}]"
        if kind == "array":
            return f"[{self.type(inner['type'])}; {inner['len']}]"
        if kind == "impl_trait":
            return f"impl {self.bounds(inner)}"
        if kind == "dyn_trait":
            bounds = [
                self.higher(each["generic_params"]) + self.path(each["trait"]) for each in inner["traits"]
            ]
            return "dyn " + " + ".join(bounds + ([inner["lifetime"]] if inner["lifetime"] else []))
        if kind == "qualified_path":
            args = self.args(inner["args"])
            if inner["trait"] is None or not inner["trait"]["path"]:
                return f"{self.type(inner['self_type'])}::{inner['name']}{args}"
            return f"<{self.type(inner['self_type'])} as {self.path(inner['trait'])}>::{inner['name']}{args}"
        if kind == "function_pointer":
            sig = inner["sig"]
            inputs = ", ".join(self.type(each) for _, each in sig["inputs"])
            output = f" -> {self.type(sig['output'])}" if sig["output"] else ""
            return f"{self.higher(inner['generic_params'])}fn({inputs}){output}"
        raise ValueError(kind)

    def higher(self, params: Json) -> str:
        return f"for<{', '.join(each['name'] for each in params)}> " if params else ""

    def bounds(self, bounds: Json) -> str:
        parts = []
        for bound in bounds:
            if "trait_bound" in bound:
                inner = bound["trait_bound"]
                mark = "?" if inner["modifier"] == "maybe" else ""
                parts.append(mark + self.higher(inner["generic_params"]) + self.path(inner["trait"]))
            elif "outlives" in bound:
                parts.append(bound["outlives"])
            else:
                parts.append(f"use<{', '.join(next(iter(a.values())) for a in bound['use'])}>")
        return " + ".join(parts)

    def generics(self, *all_generics: Json) -> tuple[str, str]:
        """The parameters and the clauses of some generics together."""
        lifetimes, types, clauses = [], [], []
        for generics in all_generics:
            for param in generics["params"]:
                ((kind, inner),) = param["kind"].items()
                if kind == "lifetime":
                    outlives = f": {' + '.join(inner['outlives'])}" if inner["outlives"] else ""
                    lifetimes.append(param["name"] + outlives)
                elif kind == "type" and not inner["is_synthetic"]:
                    bounds = self.bounds(inner["bounds"])
                    types.append(param["name"] + (f": {bounds}" if bounds else ""))
                elif kind == "const":
                    types.append(f"const {param['name']}: {self.type(inner['type'])}")
            for clause in generics["where_predicates"]:
                ((kind, inner),) = clause.items()
                if kind == "bound_predicate":
                    higher = self.higher(inner["generic_params"])
                    clauses.append(f"{higher}{self.type(inner['type'])}: {self.bounds(inner['bounds'])}")
                elif kind == "lifetime_predicate":
                    clauses.append(f"{inner['lifetime']}: {' + '.join(inner['outlives'])}")
        params = lifetimes + types
        return f"<{', '.join(params)}>" if params else "", f" where {', '.join(clauses)}" if clauses else ""
