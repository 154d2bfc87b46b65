#!/usr/bin/env python3
"""Writes a Rust program that uses every public item of some crates as their docs show it.

    api.py ha.json ha_core.json ha_backend_*.json ha_conformance.json:root >api.rs

To make the arguments, in a checkout of the release:

    RUSTC_BOOTSTRAP=1 RUSTDOCFLAGS="-Z unstable-options --output-format json" \\
        cargo doc --workspace --all-features --no-deps

They are then in `target/doc`. Of a crate with `:root` behind it only what is not in a module counts.

The program calls each function with the types that it takes and gives, names each field, variant and constant, and
implements each trait with what it required then. A release that cannot compile it breaks programs of its users.
"""

import json
import re
import sys

# Where the standard library keeps what `rustdoc` names by its last segment.
PRELUDE = """\
use std::any::Any;
use std::borrow::{Borrow, Cow};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::error::Error as StdError;
use std::fmt::{self, Debug, Display};
use std::future::Future;
use std::hash::Hash;
use std::net::{IpAddr, SocketAddr};
use std::ops::{Add, Deref, Range, Sub};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::ExitCode;
use std::str::FromStr;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures_core::Stream;
use serde::de::{Deserialize, DeserializeOwned};
use serde::ser::Serialize;
"""

# What the compiler derives by itself, or nobody relies on.
IGNORED_TRAITS = {
    "Freeze", "UnsafeUnpin", "UnwindSafe", "RefUnwindSafe", "StructuralPartialEq", "Unpin", "Drop",
}


class Crate:
    def __init__(self, argument):
        path, _, part = argument.partition(":")
        self.has_modules = part != "root"
        with open(path) as file:
            data = json.load(file)
        self.index, self.paths = data["index"], data["paths"]
        self.root = self.item(data["root"])
        self.name = self.root["name"]
        # The public path of each item, by its id.
        self.public = {}
        self.lines = []
        self.count = 0

    def item(self, item_id):
        return self.index.get(str(item_id))

    def find(self, module, path, seen=()):
        """Notes by which path each item below `module` is reached."""
        found = []
        for item_id in module["inner"]["module"]["items"]:
            item = self.item(item_id)
            if item is None or item["visibility"] != "public":
                continue
            (kind, inner), = item["inner"].items()
            if kind == "use":
                target = self.item(inner["id"]) if inner["id"] is not None else None
                if inner["is_glob"]:
                    continue
                if target is None or target["crate_id"] != 0:
                    # Of another crate: its own list has what it can do.
                    found.append((f"{path}::{inner['name']}", "use", None))
                    continue
                item, name = target, inner["name"]
                (kind, inner), = item["inner"].items()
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

    def args(self, args):
        if not args:
            return ""
        if "parenthesized" in args:
            inner = args["parenthesized"]
            output = f" -> {self.type(inner['output'])}" if inner["output"] else ""
            return f"({', '.join(map(self.type, inner['inputs']))}){output}"
        inner, parts = args["angle_bracketed"], []
        for arg in inner["args"]:
            (kind, value), = arg.items() if isinstance(arg, dict) else ((arg, None),)
            parts.append({"lifetime": lambda v: v, "type": self.type, "const": lambda v: v["expr"], "infer": lambda _: "_"}[kind](value))
        for constraint in inner["constraints"]:
            (kind, value), = constraint["binding"].items()
            if kind == "equality":
                parts.append(f"{constraint['name']} = {self.type(value['type'])}")
            else:
                parts.append(f"{constraint['name']}: {self.bounds(value)}")
        return f"<{', '.join(parts)}>" if parts else ""

    def path(self, path):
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
            elif known and known["path"] == ["core", "fmt", "Error"]:
                name = "fmt::Error"
            elif known and known["path"][:2] == ["core", "fmt"] and known["path"][-1] in ("Result", "Formatter"):
                name = "fmt::" + known["path"][-1]
            else:
                name = path["path"].split("::")[-1]
        return name + self.args(path["args"])

    def type(self, type_):
        if type_ is None:
            return "()"
        (kind, inner), = type_.items()
        if kind == "resolved_path":
            return self.path(inner)
        if kind in ("generic", "primitive"):
            return "!" if inner == "never" else inner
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
            bounds = [self.higher(each["generic_params"]) + self.path(each["trait"]) for each in inner["traits"]]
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

    def higher(self, params):
        return f"for<{', '.join(each['name'] for each in params)}> " if params else ""

    def bounds(self, bounds):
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

    def generics(self, *all_generics):
        """The parameters and the clauses of some generics together."""
        lifetimes, types, clauses = [], [], []
        for generics in all_generics:
            for param in generics["params"]:
                (kind, inner), = param["kind"].items()
                if kind == "lifetime":
                    outlives = f": {' + '.join(inner['outlives'])}" if inner["outlives"] else ""
                    lifetimes.append(param["name"] + outlives)
                elif kind == "type" and not inner["is_synthetic"]:
                    bounds = self.bounds(inner["bounds"])
                    types.append(param["name"] + (f": {bounds}" if bounds else ""))
                elif kind == "const":
                    types.append(f"const {param['name']}: {self.type(inner['type'])}")
            for clause in generics["where_predicates"]:
                (kind, inner), = clause.items()
                if kind == "bound_predicate":
                    higher = self.higher(inner["generic_params"])
                    clauses.append(f"{higher}{self.type(inner['type'])}: {self.bounds(inner['bounds'])}")
                elif kind == "lifetime_predicate":
                    clauses.append(f"{inner['lifetime']}: {' + '.join(inner['outlives'])}")
        params = lifetimes + types
        return f"<{', '.join(params)}>" if params else "", f" where {', '.join(clauses)}" if clauses else ""

    # Uses

    def say(self, line):
        self.lines.append(line)

    def next(self):
        self.count += 1
        return f"_{self.count}"

    def call(self, callee, function, self_type=None, outer=None):
        """A function that calls another one of the same signature."""
        inner = function["inner"]["function"]
        sig, none = inner["sig"], {"params": [], "where_predicates": []}
        generics, clauses = self.generics(outer or none, inner["generics"])
        names, inputs = [], []
        for number, (_, type_) in enumerate(sig["inputs"]):
            names.append(f"a{number}")
            inputs.append(f"a{number}: {self.type(type_)}")
        output = f" -> {self.type(sig['output'])}" if sig["output"] else ""
        borrows = "&" in output.replace("&'", "") or "'_" in output
        if borrows and not generics and inputs[0].startswith("a0: &") and "&" in " ".join(inputs[1:]):
            # What is returned belongs to `self`, which the compiler knows of methods alone.
            generics, inputs[0] = "<'s>", inputs[0].replace("&", "&'s ", 1)
            output = re.sub("&(?!')", "&'s ", output).replace("'_", "'s")
        wait, mark = "", ""
        if inner["header"]["is_async"] and not generics and "impl " not in " ".join(inputs):
            # Such a future can be spawned.
            output = f" -> impl Future<Output = {self.type(sig['output'])}> + Send"
        elif inner["header"]["is_async"]:
            wait, mark = ".await", "async "
        text = f"{mark}fn {self.next()}{generics}({', '.join(inputs)}){output}{clauses} {{ {callee}({', '.join(names)}){wait} }}"
        if self_type:
            text = text.replace("Self", self_type)
        self.say(text)

    def constant(self, path, type_, self_type="Self"):
        type_ = self.type(type_).replace("Self", self_type)
        if type_.startswith("["):
            # A list may grow.
            type_, path = re.sub(r"; \d+\]$", "]", f"&{type_}"), f"&{path}"
        self.say(f"fn {self.next()}() {{ let _: {type_} = {path}; }}")

    def fields(self, path, item, fields, generics):
        params, clauses = self.generics(generics)
        of = path + self.names(generics)
        for field in fields:
            field = self.item(field) if field is not None else None
            if field and field["visibility"] == "public":
                type_ = self.type(field["inner"]["struct_field"])
                self.say(f"fn {self.next()}{params}(a: &{of}) -> &{type_}{clauses} {{ &a.{field['name']} }}")

    def names(self, generics):
        names = [each["name"] for each in generics["params"]]
        return f"<{', '.join(names)}>" if names else ""

    def impls(self, path, impls):
        traits = {}
        for impl_id in impls:
            item = self.item(impl_id)
            if item is None:
                continue
            impl = item["inner"]["impl"]
            if impl["is_negative"] or impl["blanket_impl"]:
                continue
            of = self.type(impl["for"])
            if impl["trait"] is None:
                for each in map(self.item, impl["items"]):
                    if each is None or each["visibility"] != "public":
                        continue
                    (kind, inner), = each["inner"].items()
                    if kind == "function":
                        self.call(f"<{of}>::{each['name']}", each, of, impl["generics"])
                    elif kind == "assoc_const":
                        of_it = re.sub("<.*>", "<()>", of)
                        self.constant(f"<{of_it}>::{each['name']}", inner["type"], of_it)
                continue
            if impl["trait"]["path"].split("::")[-1] in IGNORED_TRAITS:
                continue
            params, clauses = self.generics(impl["generics"])
            traits.setdefault((params, clauses, of), []).append(self.path(impl["trait"]))
        for (params, clauses, of), names in sorted(traits.items()):
            names = " + ".join(sorted(names)).replace("Self", "X")
            lifetimes = "".join(f"{name}, " for name in sorted(set(re.findall("'[a-z]+", names)) - {"'static"}))
            self.say(f"fn {self.next()}{params}(){clauses} {{ fn is<{lifetimes}X: {names} + ?Sized>() {{}} is::<{of}>(); }}")

    def implement(self, path, item):
        """A type that implements a trait with what is required, and calls of what is there besides."""
        trait, mark = item["inner"]["trait"], self.next().strip("_")
        generics = trait["generics"]
        members = [self.item(each) for each in trait["items"]]
        body = []
        for each in members:
            (kind, inner), = each["inner"].items()
            if kind == "function":
                if inner["has_body"]:
                    continue
                own, clauses = self.generics(inner["generics"])
                inputs = []
                for number, (name, type_) in enumerate(inner["sig"]["inputs"]):
                    type_ = self.type(type_)
                    inputs.append(f"self: {type_}" if name == "self" else f"_: {type_}")
                output = f" -> {self.type(inner['sig']['output'])}" if inner["sig"]["output"] else ""
                mark_async = "async " if inner["header"]["is_async"] else ""
                body.append(f"    {mark_async}fn {each['name']}{own}({', '.join(inputs)}){output}{clauses} {{ unimplemented!() }}")
            elif kind == "assoc_type" and inner["type"] is None:
                body.append(f"    type {each['name']} = ();")
        self.say(f"#[derive(Debug)]\nstruct Own{mark};")
        self.say("\n".join([f"impl {path}{self.names(generics)} for Own{mark} {{", *body, "}"]))
        for each in members:
            (kind, inner), = each["inner"].items()
            if kind == "function":
                self.call(f"<Own{mark} as {path}>::{each['name']}", each, f"Own{mark}")

    def use(self, path, kind, item):
        if kind == "use":
            return self.say(f"use {path} as {self.next()};")
        inner = item["inner"][kind]
        if kind == "function":
            self.call(path, item)
        elif kind in ("constant", "static"):
            self.constant(path, inner["type"])
        elif kind == "struct":
            (shape, fields), = inner["kind"].items() if isinstance(inner["kind"], dict) else (("unit", []),)
            fields = fields["fields"] if shape == "plain" else fields
            self.fields(path, item, fields, inner["generics"])
            self.impls(path, inner["impls"])
        elif kind == "enum":
            params, clauses = self.generics(inner["generics"])
            for variant in map(self.item, inner["variants"]):
                shape = variant["inner"]["variant"]["kind"]
                names = []
                if isinstance(shape, dict):
                    (shape, fields), = shape.items()
                    fields = fields["fields"] if shape == "struct" else fields
                    names = [self.item(each)["name"] for each in fields if each is not None]
                pattern = f"{path}::{variant['name']} {{ {''.join(f'{name}: _, ' for name in names)}.. }}"
                self.say(f"fn {self.next()}{params}(a: &{path}{self.names(inner['generics'])}) -> bool{clauses} {{ matches!(a, {pattern}) }}")
            self.impls(path, inner["impls"])
        elif kind == "trait":
            self.implement(path, item)
        elif kind in ("type_alias", "macro"):
            self.say(f"use {path} as {self.next()};")
        else:
            raise ValueError(kind)


# Where types of other crates of ours are reached, by where they are defined.
PUBLIC = {}


def main(files):
    crates = [Crate(file) for file in files]
    found = {}
    for crate in crates:
        found[crate.name] = crate.find(crate.root, crate.name)
        for item_id, public in crate.public.items():
            known = crate.paths.get(str(item_id))
            if known:
                PUBLIC[tuple(known["path"])] = public
    print("// Written by `api.py`; every item that was public, used as it could be.\n")
    print(PRELUDE)
    for crate in crates:
        if crate.name.startswith("ha_backend_"):
            print(f'#[cfg(feature = "{crate.name.removeprefix("ha_backend_")}")]')
        print(f"mod {crate.name}_items {{\nuse super::*;")
        done = set()
        for path, kind, item in sorted(found[crate.name], key=lambda each: each[0]):
            key = item["id"] if item else path
            if key in done:
                # By another name as well.
                crate.say(f"use {path} as {crate.next()};")
                continue
            done.add(key)
            crate.say(f"\n// {path}")
            crate.use(path, kind, item)
        print("\n".join(crate.lines))
        print("}\n")


main(sys.argv[1:])
