"""Registers a version of the packs, and keeps what users have done through the API.

    st2-ha records check FOLDER [NAME...]    fails if this version would replace a user's change
    st2-ha records register FOLDER           registers it, once its files are in place

`st2ctl reload` writes each record again from the files of one host. That enables a rule that a user
has disabled, and restores an old credential. This module registers a record only when its own file
has changed, and only once for all hosts. It never registers the configuration of a pack.

For that it keeps a note of each record that it has published, in a collection of StackStorm's
database. Each NAME is that of a record, such as `rules/pack.name`, whose change may be replaced.
"""

from __future__ import annotations

import hashlib
import importlib
import json
import sys
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace
from typing import Any

PACKS = Path("/opt/stackstorm/packs")
NOTES = "ha_published_records"
# A copy of each record that `--replace` has named.
REPLACED = "ha_replaced_records"


@dataclass(frozen=True)
class Kind:
    folder: str
    collection: str
    registrar: str
    # The module and the class that delete such a record.
    access: tuple[str, str] | None
    name_field: str = "name"


# In the order of registration.
KINDS = {
    it.folder: it
    for it in [
        # A sensor's file can define the same trigger, so none is deleted.
        Kind("triggers", "trigger_type_d_b", "TriggersRegistrar", None),
        Kind("sensors", "sensor_type_d_b", "SensorsRegistrar", ("sensor", "SensorType"), "class_name"),
        Kind("actions", "action_d_b", "ActionsRegistrar", ("action", "Action")),
        Kind("rules", "rule_d_b", "RulesRegistrar", ("rule", "Rule")),
        Kind("aliases", "action_alias_d_b", "AliasesRegistrar", ("action", "ActionAlias")),
        Kind("policies", "policy_d_b", "PolicyRegistrar", ("policy", "Policy")),
    ]
}
# The API writes these along with `enabled`, or a registration fills them in, so they show no edit.
NOT_EDITS = {"_id", "enabled", "context", "metadata_file", "uid"}


def st2(module: str) -> Any:
    return importlib.import_module(f"st2common.{module}")


def without_blanks(value: Any) -> Any:
    if not isinstance(value, dict):
        return value
    inner = {key: without_blanks(it) for key, it in value.items()}
    return {key: it for key, it in inner.items() if it not in (None, "", [], {})}


def digest(content: dict[str, Any]) -> str:
    return hashlib.sha256(json.dumps(content, sort_keys=True, default=str).encode()).hexdigest()


def digest_of_record(record: dict[str, Any]) -> str:
    return digest(without_blanks({key: value for key, value in record.items() if key not in NOT_EDITS}))


@dataclass(frozen=True)
class Definition:
    """The file of a record."""

    # Below the folder of the packs.
    path: Path
    content: dict[str, Any]

    @property
    def digest(self) -> str:
        return digest({"path": self.path, "content": repr(self.content)})

    @property
    def enabled(self) -> bool | None:
        return self.content.get("enabled")


def parts_of(name: str) -> tuple[Kind, str, str]:
    """Splits a name such as `rules/pack.name`."""
    folder, _, ref = name.partition("/")
    pack, _, own = ref.partition(".")
    return KINDS[folder], pack, own


def load(file: Path) -> Any:
    return st2("content.loader").MetaLoader().load(str(file))


def packs_in(folder: Path) -> list[str]:
    return sorted(it.parent.name for it in folder.glob("*/pack.yaml"))


def definitions_in(folder: Path) -> dict[str, Definition]:
    found = {}
    for kind in KINDS.values():
        for pack in packs_in(folder):
            for file in sorted((folder / pack / kind.folder).glob("*")):
                is_settings = (kind.folder, file.stem) == ("actions", "config")
                if file.suffix in (".yaml", ".yml") and not is_settings:
                    path = file.relative_to(folder)
                    try:
                        content = load(file)
                        found[f"{kind.folder}/{pack}.{content[kind.name_field]}"] = Definition(path, content)
                    except Exception as error:  # noqa: BLE001
                        sys.exit(f"st2-ha: cannot read the {kind.name_field} from {path}: {type(error).__name__}; correct that file")
    return found


class Records:
    def __init__(self, database: Any) -> None:
        self.database = database
        self.notes = {it["_id"]: it for it in database[NOTES].find()}

    def record(self, name: str) -> Any:
        kind, pack, own = parts_of(name)
        return self.database[kind.collection].find_one({"pack": pack, "name": own})

    def save(self, name: str) -> None:
        self.database[NOTES].replace_one({"_id": name}, self.notes[name], upsert=True)

    def note(self, name: str, **fields: object) -> None:
        self.notes[name] = {**self.notes.get(name, {}), "_id": name, **fields}

    def note_file(self, name: str, definition: Definition | None) -> None:
        file = {"file": definition and definition.digest, "enabled": definition and definition.enabled}
        self.note(name, **file, record=digest_of_record(self.record(name)))

    def adopt(self, name: str) -> None:
        """Takes a record that StackStorm has registered for that of the file which this host has now."""
        record = self.record(name)
        if record and record.get("metadata_file"):
            path = Path(record["pack"], record["metadata_file"])
            self.note_file(name, Definition(path, load(PACKS / path)) if (PACKS / path).exists() else None)

    def changes(self, wanted: dict[str, Definition]) -> list[str]:
        """Returns the records to register, and then those to delete."""
        changed = [name for name, it in wanted.items() if self.notes.get(name, {}).get("file") != it.digest]
        return changed + sorted(name for name, it in self.notes.items() if it.get("is_owned") and name not in wanted)

    def is_users(self, name: str) -> bool:
        """A note without a digest is that of a record which may be replaced."""
        if not (record := self.record(name)):
            return False
        return name not in self.notes or self.notes[name]["record"] not in (None, digest_of_record(record))

    def check(self, wanted: dict[str, Definition], replace: tuple[str, ...]) -> None:
        unknown = wanted.keys() - self.notes.keys()
        for name in unknown:
            self.adopt(name)
        changes = self.changes(wanted)
        # StackStorm deletes the rule of the pack `default` that has the name of a rule which it registers.
        rules = [parts_of(name) for name in changes if name.startswith("rules/") and name in wanted]
        namesakes = [f"rules/default.{own}" for _, pack, own in rules if pack != "default"]
        conflicts = [name for name in changes if self.is_users(name)] + [name for name in namesakes if self.record(name)]
        if refused := [name for name in conflicts if name not in replace]:
            print(*(f"conflict: {name}" for name in refused), sep="\n")
            sys.exit("st2-ha: this version would replace records that were created or changed through the API")
        for name in conflicts:
            self.note(name, record=None)
            self.database[REPLACED].insert_one({"name": name, "record": json.dumps(self.record(name), default=str)})
        for name in {*unknown, *conflicts} & self.notes.keys():
            self.save(name)

    def register(self, name: str, definition: Definition) -> None:
        kind, pack, _ = parts_of(name)
        record, note = self.record(name), self.notes.get(name)
        # The record follows `enabled` of its file only when that value changes.
        is_kept = bool(record and note and note.get("enabled") == definition.enabled)
        # If this fails halfway, the next attempt or the previous version has to register the record again.
        self.note(name, file=None, record=None, is_owned=not record or bool(note and note.get("is_owned")))
        self.save(name)
        register_file(kind, pack, PACKS / definition.path, record.get("enabled") if is_kept else None)
        if not self.record(name):
            sys.exit(f"st2-ha: StackStorm has not stored {name}; run `st2-register-content` on its pack to see why")
        self.note_file(name, definition)
        self.save(name)

    def apply(self, wanted: dict[str, Definition]) -> None:
        for name in self.changes(wanted):
            if name in wanted:
                print(f"registering {name}")
                self.register(name, wanted[name])
            else:
                print(f"deleting {name}")
                if record := self.record(name):
                    delete_record(parts_of(name)[0], record["_id"])
                self.database[NOTES].delete_one({"_id": name})
        # Only now does the version own the records that were there before it. Going back from a failed one keeps them.
        for name in wanted:
            if not self.notes[name].get("is_owned"):
                self.note(name, is_owned=True)
                self.save(name)


def register_file(kind: Kind, pack: str, file: Path, enabled: bool | None) -> None:
    registrar = getattr(st2(f"bootstrap.{kind.folder}registrar"), kind.registrar)(fail_on_failure=True)
    if enabled is not None:
        # The overrides are files of this one host, so they must not change a shared record either.
        registrar._meta_loader = SimpleNamespace(load=lambda *_, **__: {**load(file), "enabled": enabled})
        registrar._override_loader = SimpleNamespace(override=lambda *_: False)
    getattr(registrar, f"_register_{kind.folder}_from_pack")(pack, [str(file)])


def delete_record(kind: Kind, record_id: object) -> None:
    if not kind.access:
        return
    access = getattr(st2(f"persistence.{kind.access[0]}"), kind.access[1])
    record = access.get_by_id(record_id)
    access.delete(record)
    if kind.folder == "rules":
        st2("services.triggers").cleanup_trigger_db_for_rule(record)


def register_pack(pack: str) -> None:
    """Registers the pack itself, and the schema of its configuration. The API can change neither."""
    st2("bootstrap.base").ResourceRegistrar(fail_on_failure=True).register_pack(pack, str(PACKS / pack))


def main(database: Any, command: str = "", folder: str = "", *replace: str) -> None:
    if command not in ("check", "register") or not folder:
        sys.exit(__doc__)
    wanted = definitions_in(Path(folder))
    if command == "check":
        Records(database).check(wanted, replace)
        return
    for pack in packs_in(Path(folder)):
        register_pack(pack)
    Records(database).apply(wanted)
