"""High availability for services: locks, elections, groups, partitions, work-sets and jobs.

    with hatk.connect("local:///var/lib/ha.db") as node:
        with node.mutex("deploy") as grant:
            deploy(token=grant.token)

With ``async with hatk.connect(...)`` the same names are awaited. The type of a handle shows its
mode: ``Node`` and ``Grant`` block, ``Node[Async]`` and ``Grant[Async]`` are awaited.
"""

from ._election import Election, Leader, Predecessor, Term
from ._errors import (
    Closed,
    Conflict,
    Denied,
    Error,
    Forked,
    InvalidInput,
    Lost,
    Timeout,
    Unavailable,
    Unsupported,
)
from ._grant import Grant
from ._group import Change, Group, Member, Membership, Profile
from ._handle import Stream
from ._items import (
    Attempt,
    Claim,
    Item,
    ItemId,
    PastAttempt,
    PermanentFailure,
    RetryLater,
    Status,
    StoredItem,
)
from ._job import Job, LastRun, Run
from ._locks import Lock, MultiGrant, RwLock, Slot, Slots, WriteGrant
from ._node import Connecting, Event, Health, Node, Stall, connect, notify_systemd
from ._operators import Inspector, Steering
from ._partitions import NamedPartition, NamedPartitions, Partition, Partitions
from ._rate import RateLimit
from ._registry import Registry, RegistryChange, RegistryEntry, RegistryView
from ._store import Collection, Entry, Store, Transaction
from ._values import Duration
from ._waiting import Async, Blocking
from ._work_set import Limits, Stats, WorkSet

__all__ = [
    "Async",
    "Attempt",
    "Blocking",
    "Change",
    "Claim",
    "Closed",
    "Collection",
    "Conflict",
    "Connecting",
    "Denied",
    "Duration",
    "Election",
    "Entry",
    "Error",
    "Event",
    "Forked",
    "Grant",
    "Group",
    "Health",
    "Inspector",
    "InvalidInput",
    "Item",
    "ItemId",
    "Job",
    "LastRun",
    "Leader",
    "Limits",
    "Lock",
    "Lost",
    "Member",
    "Membership",
    "MultiGrant",
    "NamedPartition",
    "NamedPartitions",
    "Node",
    "Partition",
    "Partitions",
    "PastAttempt",
    "PermanentFailure",
    "Predecessor",
    "Profile",
    "RateLimit",
    "Registry",
    "RegistryChange",
    "RegistryEntry",
    "RegistryView",
    "RetryLater",
    "Run",
    "RwLock",
    "Slot",
    "Slots",
    "Stall",
    "Stats",
    "Status",
    "Steering",
    "Store",
    "StoredItem",
    "Stream",
    "Term",
    "Timeout",
    "Transaction",
    "Unavailable",
    "Unsupported",
    "WorkSet",
    "WriteGrant",
    "connect",
    "notify_systemd",
]

# Tracebacks show the names that users write. Other classes keep their modules, because `inspect`
# and `typing` look there for their sources and hints.
for _name in __all__:
    if isinstance(globals()[_name], type) and issubclass(globals()[_name], Exception):
        globals()[_name].__module__ = __name__
