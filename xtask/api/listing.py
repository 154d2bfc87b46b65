"""Prints the public API of some crates, one line for each item, in the order of their paths.

    listing.py ha.json ha_core.json ...

Types stand by their public paths, so a move of private modules changes no line.
"""

import sys
from collections.abc import Iterator

from rustdoc import IGNORED_TRAITS, PUBLIC, Crate, Json, variant

HEAD = """\
# The public API of all crates, with all features. `cargo xtask api` writes this file.
# A line that goes or changes may break the programs of users.
"""


class Listing(Crate):
    """The lines of one crate."""

    def lines(self) -> Iterator[str]:
        for path, kind, item in self.exports:
            if kind == "use":
                defined = tuple(self.paths[str(item["id"])]["path"])
                yield f"{path} = {PUBLIC.get(defined, '::'.join(defined))}"
            elif self.public[item["id"]] != path:
                yield f"{path} = {self.public[item['id']]}"
            else:
                yield from self.describe(path, item)

    def describe(self, path: str, item: Json) -> Iterator[str]:
        kind, inner = variant(item["inner"])
        yield f"{path}: {self.declaration(kind, inner)}{marks(item)}"
        if kind == "struct":
            yield from self.members(path, fields_of(inner["kind"]))
        elif kind == "enum":
            yield from self.members(path, inner["variants"])
        elif kind == "variant":
            yield from self.members(path, fields_of(inner["kind"]))
        elif kind == "trait":
            for member in map(self.item, inner["items"]):
                member_kind, content = variant(member["inner"])
                is_required = not (content.get("has_body") or content.get("type"))
                duty = " [required]" if is_required else ""
                yield f"{path}::{member['name']}: {self.declaration(member_kind, content)}{marks(member)}{duty}"
        if kind in ("struct", "enum"):
            yield from self.implementations(path, inner["impls"])

    def members(self, path: str, ids: Json) -> Iterator[str]:
        members = [member for member in map(self.item, ids) if member and member["visibility"] != "crate"]
        for member in sorted(members, key=lambda each: str(each["name"])):
            yield from self.describe(f"{path}::{member['name']}", member)

    def implementations(self, path: str, ids: Json) -> Iterator[str]:
        own: list[int] = []
        traits: dict[str, set[str]] = {}
        for item in filter(None, map(self.item, ids)):
            impl = item["inner"]["impl"]
            if impl["trait"] is None:
                own += impl["items"]
            elif not (
                impl["is_negative"]
                or impl["blanket_impl"]
                or impl["trait"]["path"].split("::")[-1] in IGNORED_TRAITS
            ):
                condition = "".join(self.generics(impl["generics"]))
                traits.setdefault(condition, set()).add(self.path(impl["trait"]))
        for condition, names in sorted(traits.items()):
            yield f"{path}: impl {' + '.join(sorted(names))}{' for ' + condition if condition else ''}"
        yield from self.members(path, own)

    def declaration(self, kind: str, inner: Json) -> str:
        if kind == "struct_field":
            return self.type(inner)
        if kind in ("constant", "assoc_const", "static"):
            return f"const {self.type(inner['type'])}"
        if kind in ("variant", "macro"):
            return kind
        parameters, clauses = self.generics(inner["generics"])
        if kind == "function":
            words = [word for word in ("const", "async", "unsafe") if inner["header"][f"is_{word}"]]
            inputs = [
                self.type(type_).replace("Self", "self") if name == "self" else self.type(type_)
                for name, type_ in inner["sig"]["inputs"]
            ]
            output = f" -> {self.type(inner['sig']['output'])}" if inner["sig"]["output"] else ""
            return f"{' '.join([*words, 'fn'])}{parameters}({', '.join(inputs)}){output}{clauses}"
        if kind == "type_alias":
            return f"type{parameters} = {self.type(inner['type'])}"
        bounds = f": {self.bounds(inner['bounds'])}" if inner.get("bounds") else ""
        return f"{kind.removeprefix('assoc_')}{parameters}{bounds}{clauses}"


def fields_of(shape: Json) -> Json:
    _, content = variant(shape)
    return content["fields"] if isinstance(content, dict) else content or []


def marks(item: Json) -> str:
    is_open = any(each in ("non_exhaustive", "#[non_exhaustive]") for each in item["attrs"])
    return (" [non_exhaustive]" if is_open else "") + (" [deprecated]" if item["deprecation"] else "")


if __name__ == "__main__":
    print(HEAD, end="")
    for crate in [Listing(file) for file in sys.argv[1:]]:
        print("", *crate.lines(), sep="\n")
