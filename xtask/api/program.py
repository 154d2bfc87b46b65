"""Writes a Rust program that uses every public item of some crates as their docs show it.

    program.py ha.json ha_core.json ha_backend_zk.json .. ha_conformance.json [EARLIER/api.rs ..] >api.rs

`cargo xtask api` leaves the arguments in `target/doc`. Of a crate with `:root` behind it, only
what is not in a module counts. A use that one of the earlier programs has is left out, because
those are compiled too.

The program calls each function with the types that it takes and gives. It names each field, variant
and constant, and implements each trait with the methods that it required. A later version that
cannot compile it breaks the programs of its users.
"""

import re
import sys
from pathlib import Path

from rustdoc import IGNORED_TRAITS, Crate, Json, variant

# Where the standard library keeps what `rustdoc` names by its last segment.
PRELUDE = """\
use std::any::Any;
use std::borrow::{Borrow, Cow};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::error::Error as StdError;
use std::ffi::OsStr;
use std::fmt::{self, Debug, Display};
use std::future::Future;
use std::hash::Hash;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::{Add, Deref, Range, RangeInclusive, Sub};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::{Command, ExitCode, ExitStatus};
use std::str::FromStr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures_core::Stream;
use libtest_mimic::Trial;
use serde::de::{Deserialize, DeserializeOwned};
use serde::ser::Serialize;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::{Handle, Runtime};
use tower::Service;
use tracing::Span;
"""

# The types whose async methods give futures that cannot be spawned.
NOT_SYNC = {"ha_conformance::released::Scene"}


class Uses(Crate):
    """The lines that use the items of one crate."""

    def __init__(self, argument: str) -> None:
        super().__init__(argument)
        self.lines: list[str] = []
        self.count = 0
        # The type that implements each trait here, by the path of the trait.
        self.implementers: dict[str, str] = {}

    def say(self, line: str) -> None:
        self.lines.append(line)

    def next(self) -> str:
        self.count += 1
        return f"_{self.count}"

    def call(self, callee: str, function: Json, self_type: str | None = None, outer: Json = None) -> None:
        """A function that calls another one of the same signature."""
        inner = function["inner"]["function"]
        sig = inner["sig"]
        generics, clauses = self.generics(*filter(None, [outer, inner["generics"]]))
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
        own = [each["name"] for each in inner["generics"]["params"] if "type" in each["kind"]]
        if any(
            not re.search(rf"\b{re.escape(name)}\b", " ".join(inputs) + output)
            for name in own
            if name.isidentifier()
        ):
            # No argument tells the compiler this type.
            callee += f"::<{', '.join(filter(str.isidentifier, own))}>"
        wait, mark = "", ""
        if (
            inner["header"]["is_async"]
            and self_type not in NOT_SYNC
            and not generics
            and "impl " not in " ".join(inputs)
        ):
            # Such a future can be spawned.
            output = f" -> impl Future<Output = {self.type(sig['output'])}> + Send"
        elif inner["header"]["is_async"]:
            wait, mark = ".await", "async "
        text = f"{mark}fn {self.next()}{generics}({', '.join(inputs)}){output}{clauses} {{ {callee}({', '.join(names)}){wait} }}"
        if self_type:
            text = text.replace("Self", self_type)
        self.say(text)

    def constant(self, path: str, type_: Json, self_type: str = "Self") -> None:
        type_ = self.type(type_).replace("Self", self_type)
        if type_.startswith("["):
            # A list may grow.
            type_, path = re.sub(r"; \d+\]$", "]", f"&{type_}"), f"&{path}"
        self.say(f"fn {self.next()}() {{ let _: {type_} = {path}; }}")

    def fields(self, path: str, item: Json, fields: Json, generics: Json) -> None:
        params, clauses = self.generics(generics)
        of = path + self.names(generics)
        for field in fields:
            field = self.item(field) if field is not None else None
            if field and field["visibility"] == "public":
                type_ = self.type(field["inner"]["struct_field"])
                self.say(
                    f"fn {self.next()}{params}(a: &{of}){clauses} {{ let _: &{type_} = &a.{field['name']}; }}"
                )

    def names(self, generics: Json) -> str:
        names = [each["name"] for each in generics["params"]]
        return f"<{', '.join(names)}>" if names else ""

    def impls(self, path: str, impls: Json, generics: Json) -> None:
        traits: dict[tuple[str, str, str], list[str]] = {}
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
                    ((kind, inner),) = each["inner"].items()
                    if kind == "function":
                        self.call(f"<{of}>::{each['name']}", each, of, impl["generics"])
                    elif kind == "assoc_const":
                        of_it = re.sub("<.*>", "<()>", of)
                        self.constant(f"<{of_it}>::{each['name']}", inner["type"], of_it)
                continue
            if impl["trait"]["path"].split("::")[-1] in IGNORED_TRAITS:
                continue
            params, clauses = self.generics(impl["generics"])
            if impl["is_synthetic"]:
                # The impl of an auto trait leaves out the bounds that the type itself has.
                params = self.generics(generics)[0]
            traits.setdefault((params, clauses, of), []).append(self.path(impl["trait"]))
        for (params, clauses, of), paths in sorted(traits.items()):
            names = " + ".join(sorted(paths)).replace("Self", "X")
            lifetimes = "".join(
                f"{name}, " for name in sorted(set(re.findall("'[a-z]+", names)) - {"'static"})
            )
            # An inner function cannot name the parameters of the outer one.
            outer = "".join(
                f"{name}, " for name in re.findall(r"[<,] ?([A-Z])\b", params) if f"<{name}>" in names
            )
            self.say(
                f"fn {self.next()}{params}(){clauses} {{ fn is<{lifetimes}{outer}X: {names} + ?Sized>() {{}} is::<{outer}{of}>(); }}"
            )

    def require(self, path: str, trait: Json, implementer: str) -> None:
        """Implements what a trait and its supertraits of this crate require."""
        for bound in trait["bounds"]:
            above = bound.get("trait_bound", {}).get("trait")
            if above and above["id"] in self.public:
                self.require(self.path(above), self.item(above["id"])["inner"]["trait"], implementer)
        body = []
        for each in map(self.item, trait["items"]):
            ((kind, inner),) = each["inner"].items()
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
                stub = (
                    "async { unimplemented!() }"
                    if output.startswith(" -> impl Future")
                    else "unimplemented!()"
                )
                body.append(
                    f"    {mark_async}fn {each['name']}{own}({', '.join(inputs)}){output}{clauses} {{ {stub} }}"
                )
            elif kind == "assoc_type" and inner["type"] is None:
                bounds = self.bounds(inner["bounds"])
                wrapped = re.match(r"AsRef(<.*?>)", bounds)
                type_ = f"Box{wrapped[1]}" if wrapped else self.implementers.get(bounds, "()")
                body.append(f"    type {each['name']} = {type_};")
            elif kind == "assoc_const" and inner["value"] is None:
                body.append(f"    const {each['name']}: {self.type(inner['type'])} = unimplemented!();")
        self.say("\n".join([f"impl {path}{self.names(trait['generics'])} for {implementer} {{", *body, "}"]))

    def implement(self, path: str, item: Json) -> None:
        """A type that implements a trait with what is required, and calls of what is there besides."""
        trait, mark = item["inner"]["trait"], self.next().strip("_")
        self.implementers[path] = f"Own{mark}"
        self.say(f"#[derive(Debug)]\nstruct Own{mark};")
        self.require(path, trait, f"Own{mark}")
        for each in map(self.item, trait["items"]):
            if "function" in each["inner"]:
                self.call(f"<Own{mark} as {path}>::{each['name']}", each, f"Own{mark}")
                self.lines[-1] = self.lines[-1].replace(f"Own{mark}::", f"<Own{mark} as {path}>::")

    def use(self, path: str, kind: str, item: Json) -> None:
        if kind == "use":
            self.say(f"use {path} as {self.next()};")
            return
        inner = item["inner"][kind]
        if kind == "function":
            self.call(path, item)
        elif kind in ("constant", "static"):
            self.constant(path, inner["type"])
        elif kind == "struct":
            shape, fields = variant(inner["kind"])
            fields = fields["fields"] if shape == "plain" else fields or []
            self.fields(path, item, fields, inner["generics"])
            self.impls(path, inner["impls"], inner["generics"])
        elif kind == "enum":
            params, clauses = self.generics(inner["generics"])
            for case in map(self.item, inner["variants"]):
                shape = case["inner"]["variant"]["kind"]
                names = []
                if isinstance(shape, dict):
                    ((shape, fields),) = shape.items()
                    fields = fields["fields"] if shape == "struct" else fields
                    names = [self.item(each)["name"] for each in fields if each is not None]
                pattern = f"{path}::{case['name']} {{ {''.join(f'{name}: _, ' for name in names)}.. }}"
                self.say(
                    f"fn {self.next()}{params}(a: &{path}{self.names(inner['generics'])}) -> bool{clauses} {{ matches!(a, {pattern}) }}"
                )
            self.impls(path, inner["impls"], inner["generics"])
        elif kind == "trait":
            self.implement(path, item)
        elif kind in ("type_alias", "macro"):
            self.say(f"use {path} as {self.next()};")
        else:
            raise ValueError(kind)


def unnumbered(line: str) -> str:
    """A line without the running number in its name."""
    return re.sub(r"\b_\d+\b", "_", line)


def beyond(earlier: set[str], lines: list[str]) -> list[str]:
    """The lines that are not in `earlier`, and the headings of their items."""
    kept: list[str] = []
    for line in lines:
        if line.startswith("\n//") and kept and kept[-1].startswith("\n//"):
            kept.pop()
        # The same text means another thing if it names a type of this program.
        if unnumbered(line) not in earlier or re.search(r"\bOwn\d", line):
            kept.append(line)
    return kept[:-1] if kept and kept[-1].startswith("\n//") else kept


def main(files: list[str]) -> None:
    crates = [Uses(file) for file in files if not file.endswith(".rs")]
    programs = [Path(file).read_text() for file in files if file.endswith(".rs")]
    earlier = {unnumbered(line) for program in programs for line in program.splitlines()}
    print("// Written by `xtask/api/program.py`; every item that was public, used as it could be.")
    print("// The programs of earlier releases have the rest.\n" if earlier else "")
    print(PRELUDE)
    for crate in crates:
        if crate.name.startswith("ha_backend_"):
            print(f'#[cfg(feature = "{crate.name.removeprefix("ha_backend_")}")]')
        print(f"mod {crate.name}_items {{\nuse super::*;")
        done = set()
        for path, kind, item in crate.exports:
            key = path if kind == "use" else item["id"]
            if key in done:
                # By another name as well.
                crate.say(f"use {path} as {crate.next()};")
                continue
            done.add(key)
            crate.say(f"\n// {path}")
            crate.use(path, kind, item)
        print("\n".join(beyond(earlier, crate.lines)))
        print("}\n")


if __name__ == "__main__":
    main(sys.argv[1:])
