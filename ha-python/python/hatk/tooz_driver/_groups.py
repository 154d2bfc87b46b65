"""The groups of tooz.

A group of tooz exists without members, so each has a document. Its members are those of a group of
the toolkit, with the member id and the capabilities in labels.

* A join writes the document once it is a member, and a deletion needs the document unchanged since
  it saw no member. So the two never both succeed.
* Of several members with one id, the oldest counts.
* Another coordinator with the same id may make a member leave. It cannot end that membership, so it
  notes the incarnation in the document, under ``out``.
* A store can lose its data. Memberships come back by themselves, and each member then writes the
  document again.
"""

from __future__ import annotations

import base64
import contextlib
import time
from datetime import datetime
from typing import Any

from tooz import coordination, utils

from .._errors import Conflict, Timeout
from .._group import Member, Membership, Profile
from .._node import Node
from .._store import Entry
from ._session import ignore_outage, name_of

# The value of a label has at most 1,024 bytes.
_PIECE = 1000
_CAPABILITIES = "capabilities."
# After these events the store may have lost a document.
_DOUBTS = ("session-opened", "discontinuity", "missed")


class Groups:
    """Only the thread of the session calls these methods."""

    def __init__(self, node: Node, member_id: bytes) -> None:
        self._node, self._member_id = node, member_id
        self._documents = node.store.restorable().documents("tooz-groups")
        self._memberships: dict[bytes, Membership] = {}
        self._events = node.events()
        self._in_doubt: set[bytes] = set()

    def restore(self) -> None:
        """Creates the groups of this member again, if the store has lost them."""
        with contextlib.suppress(Timeout):
            while True:
                if self._events.next(0).kind in _DOUBTS:
                    self._in_doubt.update(self._memberships)
        for group_id in self._in_doubt & self._memberships.keys():
            if self._documents.get(name_of("group", group_id)) is None:
                with contextlib.suppress(coordination.GroupAlreadyExist):
                    self.create(group_id)
        self._in_doubt.clear()

    def create(self, group_id: bytes, request: str = "") -> None:
        """``request`` recognises an earlier attempt of the same call, whose answer was lost."""
        name = name_of("group", group_id)
        try:
            self._documents.create(name, {"id": _text(group_id), "out": {}, "request": request})
        except Conflict:
            found = self._documents.get(name)
            if not request or found is None or found.value.get("request") != request:
                raise coordination.GroupAlreadyExist(_shown(group_id)) from None

    def names(self) -> list[bytes]:
        return [base64.b64decode(entry.value["id"]) for entry in self._documents.entries()]

    def delete(self, group_id: bytes) -> None:
        while True:
            document = self.document(group_id)
            if self._members(group_id, document):
                raise coordination.GroupNotEmpty(_shown(group_id))
            with contextlib.suppress(Conflict):
                return self._documents.delete(document)

    def join(self, group_id: bytes, capabilities: Any) -> None:
        member = self.members(group_id).get(self._member_id)
        # An attempt that has failed in an outage leaves in the background.
        is_leftover = (
            member and member.node == self._node.name and group_id not in self._memberships
        )
        if member is not None and not is_leftover:
            raise coordination.MemberAlreadyExist(_shown(group_id), _shown(self._member_id))
        self._end_membership(group_id)
        labels = self._labels(capabilities, joined=str(time.time()))
        membership = self._node.group(name_of("group", group_id)).join(Profile(labels=labels))
        self._memberships[group_id] = membership
        try:
            self._write_document(group_id, None)
            first = self.members(group_id).get(self._member_id)
            if first is not None and first.node != self._node.name:
                raise coordination.MemberAlreadyExist(_shown(group_id), _shown(self._member_id))
        except BaseException:
            self._end_membership(group_id)
            raise

    def leave(self, group_id: bytes) -> None:
        if membership := self._memberships.pop(group_id, None):
            ignore_outage(membership.leave)
        else:
            self._write_document(group_id, self.member(group_id, self._member_id))

    def update(self, group_id: bytes, capabilities: Any) -> None:
        self.document(group_id)
        membership = self._memberships.get(group_id)
        if membership is None:
            raise coordination.MemberNotJoined(_shown(group_id), _shown(self._member_id))
        membership.update(labels=self._labels(capabilities, membership.profile.labels["joined"]))

    def members(self, group_id: bytes) -> dict[bytes, Member]:
        return self._members(group_id, self.document(group_id))

    def member(self, group_id: bytes, member_id: bytes) -> Member:
        member = self.members(group_id).get(member_id)
        if member is None:
            raise coordination.MemberNotJoined(_shown(group_id), _shown(member_id))
        return member

    def document(self, group_id: bytes) -> Entry[Any]:
        document = self._documents.get(name_of("group", group_id))
        if document is None:
            raise coordination.GroupNotCreated(_shown(group_id))
        return document

    def _present(self, group_id: bytes) -> dict[str, Member]:
        return self._node.group(name_of("group", group_id)).members()

    def _members(self, group_id: bytes, document: Entry[Any]) -> dict[bytes, Member]:
        members: dict[bytes, Member] = {}
        for member in sorted(self._present(group_id).values(), key=lambda it: it.incarnation):
            if document.value["out"].get(member.node) != member.incarnation:
                members.setdefault(base64.b64decode(member.labels["id"]), member)
        return members

    def _write_document(self, group_id: bytes, leaving: Member | None) -> None:
        while True:
            document = self.document(group_id)
            out = document.value["out"]
            if out:
                present = self._present(group_id)
                out = {node: incarnation for node, incarnation in out.items() if node in present}
            if leaving is not None:
                out[leaving.node] = leaving.incarnation
            with contextlib.suppress(Conflict):
                return self._documents.update(document, {**document.value, "out": out})

    def _end_membership(self, group_id: bytes) -> None:
        if membership := self._memberships.pop(group_id, None):
            ignore_outage(membership.leave)

    def _labels(self, capabilities: Any, joined: str) -> dict[str, str]:
        text = _text(utils.dumps(capabilities))
        starts = range(0, len(text), _PIECE)
        pieces = {f"{_CAPABILITIES}{start:06}": text[start : start + _PIECE] for start in starts}
        return {
            "id": _text(self._member_id),
            "joined": joined,
            "updated": str(time.time()),
            **pieces,
        }


def capabilities_of(member: Member) -> Any:
    pieces = (
        text for name, text in sorted(member.labels.items()) if name.startswith(_CAPABILITIES)
    )
    return utils.loads(base64.b64decode("".join(pieces)))


def info_of(member: Member) -> dict[str, Any]:
    def time_of(label: str) -> datetime:
        return utils.millis_to_datetime(float(member.labels[label]) * 1000)

    capabilities = capabilities_of(member)
    return {
        "capabilities": capabilities,
        "created_at": time_of("joined"),
        "updated_at": time_of("updated"),
    }


def _text(raw: bytes) -> str:
    return base64.b64encode(raw).decode()


def _shown(raw: bytes) -> Any:
    """The exceptions of tooz decode bytes, and fail on those that are no UTF-8."""
    try:
        raw.decode()
    except UnicodeDecodeError:
        return repr(raw)
    return raw
