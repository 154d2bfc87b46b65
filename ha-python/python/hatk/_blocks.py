"""Finds out which block of a shared handle ends. ``__exit__`` has no argument that says so."""

from __future__ import annotations

import inspect
from types import FrameType

_RESUMABLE = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR


class Place:
    """Where the program enters or leaves a block.

    A thread does not identify a block. A framework resumes a generator on any thread of its pool,
    and blocks in generators end in any order.
    """

    def __init__(self, runner: object) -> None:
        self._runner = runner
        frame = inspect.currentframe()
        while frame is not None and frame.f_globals.get("__package__") == __package__:
            frame = frame.f_back
        self._caller = frame
        # The generators and coroutines on the stack, innermost first.
        self._resumable: list[FrameType] = []
        while frame is not None:
            if frame.f_code.co_flags & _RESUMABLE:
                self._resumable.append(frame)
            frame = frame.f_back

    def closeness(self, entry: Place) -> int:
        """How likely the block that began at ``entry`` ends here. Zero is no evidence."""
        # A `with` statement enters and leaves in one frame.
        if entry._caller is self._caller:
            return len(self._resumable) + 2
        # An `ExitStack` or a wrapper has frames of its own, but stays in its generator.
        for depth, frame in enumerate(self._resumable):
            if frame in entry._resumable:
                return len(self._resumable) + 1 - depth
        return int(entry._runner == self._runner)
