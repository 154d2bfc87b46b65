"""The loop behind ``run`` of elections and slots: acquire, work, release, and again."""

from __future__ import annotations

import contextlib
import logging
import time
from collections.abc import Awaitable
from datetime import timedelta
from typing import Any, Callable

from . import _handlers, _native
from ._errors import Closed, Forked, Timeout
from ._grant import Grant
from ._handle import Handle
from ._values import describe

_log = logging.getLogger("hatk")


async def run(
    handle: Handle[Any],
    election: str | None,
    acquire: Callable[[_native.Supervisor], Awaitable[Grant[Any]]],
    work: _handlers.Handler,
    restart_after: timedelta | None,
) -> None:
    """Calls ``work`` for each grant, until the node stops or the work ends without a restart."""
    _handlers.check(handle, work)
    resumed = _native.Supervisor.resume(handle._node, election, restart_after)
    supervisor = await handle._call(resumed)
    while True:
        try:
            grant = await acquire(supervisor)
        except Forked:
            raise
        except Closed:
            return
        if not await _ends_by_itself(work, grant, supervisor, restarts=restart_after is not None):
            continue
        if restart_after is None:
            return
        with contextlib.suppress(Timeout):
            await handle._call(handle._node.shutting_down(), supervisor.next_pause())


async def _ends_by_itself(
    work: _handlers.Handler, grant: Grant[Any], supervisor: _native.Supervisor, restarts: bool
) -> bool:
    """Calls ``work``, and releases the grant. Returns false if a loss has ended the work."""
    began, failure = time.monotonic(), None
    try:
        await _handlers.call(work, grant)
        has_returned = grant._unwanted_loss() is None
        if has_returned and restarts:
            await grant._conclude_return()
        return has_returned
    except Exception as error:
        if _handlers.is_loss_of(grant, error):
            return False
        failure = describe(error)
        await grant._conclude(error)
        if not restarts or _handlers.ends_the_loop(error):
            raise
        _log.exception("the work of %s has failed; it restarts after a pause", grant._subject)
        return True
    finally:
        with contextlib.suppress(Forked):
            supervisor.on_end(timedelta(seconds=time.monotonic() - began), failure)
        await grant._release()
