"""A driver for tooz: ``get_coordinator("ha+etcd://h1,h2", member_id)``.

tooz finds it by the scheme of the URL. Import it only for the names of the additions.
"""

from ._driver import Driver
from ._leaders import LeadershipLost
from ._lock import Lock, LockLost

__all__ = ["Driver", "LeadershipLost", "Lock", "LockLost"]
