"""What lets one class serve blocking and asynchronous callers, with the right types for each."""

from __future__ import annotations

import copy
import functools
from collections.abc import Coroutine
from types import TracebackType
from typing import TYPE_CHECKING, Any, Callable, Generic, TypeVar, cast, overload

from . import _native
from ._errors import Closed, Timeout
from ._values import Duration, seconds
from ._waiting import BLOCKING, Async, Blocking

T = TypeVar("T")
R = TypeVar("R")

if TYPE_CHECKING:
    import typing_extensions
    from typing_extensions import Concatenate, ParamSpec, Self

    M = typing_extensions.TypeVar("M", bound="Blocking | Async", default=Blocking)
    P = ParamSpec("P")

    class waits(Generic[P, R]):
        def __init__(self, method: Callable[Concatenate[Any, P], Coroutine[Any, Any, R]]): ...
        @overload
        def __get__(self, handle: Handle[Blocking], owner: object) -> Callable[P, R]: ...
        @overload
        def __get__(
            self, handle: Handle[Async], owner: object
        ) -> Callable[P, Coroutine[Any, Any, R]]: ...
        def __get__(self, handle: Any, owner: object) -> Any: ...

else:
    M = TypeVar("M")

    def waits(method):
        """Makes a method block or return a coroutine, as the mode of its handle says."""

        @functools.wraps(method)
        def call(self, *args, **kwargs):
            return self._mode.run(method(self, *args, **kwargs))

        return call


class Handle(Generic[M]):
    """Belongs to a node, which it keeps connected, and waits in the same way as that node."""

    def __init__(self, parent: Handle[M], subject: str) -> None:
        self._mode: M = parent._mode
        self._node: _native.Node = parent._node
        self._subject = subject

    def __repr__(self) -> str:
        return f"<hatk.{type(self).__name__}: {self._subject}>"

    async def _call(self, operation: _native.Operation, timeout: Duration | None = None) -> Any:
        """Waits for the result. A timeout, a signal or a cancellation gives the operation up."""
        try:
            return await self._next(operation, timeout)
        finally:
            operation.cancel()

    async def _next(self, operation: _native.Operation, timeout: Duration | None) -> Any:
        limit = seconds(timeout)
        polled = await self._mode.poll(operation, limit)
        if polled is None:
            raise Timeout(f"cannot wait for {self._subject}: timed out after {limit:g} s")
        if not polled:
            raise Closed(f"cannot wait for {self._subject}: closed")
        return polled[0]

    def _for_thread(self) -> Self:
        """The same handle with calls that block."""
        twin = copy.copy(self)
        twin._mode = cast("M", BLOCKING)
        return twin

    def _require(self, mode: type[Blocking | Async], statement: str) -> None:
        if not isinstance(self._mode, mode):
            right = f"async {statement}" if mode is Blocking else statement
            opened = "for asyncio" if mode is Blocking else "for blocking calls"
            raise TypeError(f"use `{right}` on {self._subject}: its node was opened {opened}")


class Block(Generic[T]):
    """Gives a handle ``with`` and ``async with``, of which its mode allows one."""

    if TYPE_CHECKING:

        def _require(self, mode: type[Blocking | Async], statement: str) -> None: ...

    async def _enter(self) -> T:
        raise NotImplementedError

    async def _exit(self, error: BaseException | None) -> None:
        raise NotImplementedError

    def __enter__(self) -> T:
        self._require(Blocking, "with")
        return cast("T", BLOCKING.run(self._enter()))

    def __exit__(
        self, _: type[BaseException] | None, error: BaseException | None, __: TracebackType | None
    ) -> None:
        BLOCKING.run(self._exit(error))

    async def __aenter__(self) -> T:
        self._require(Async, "with")
        return await self._enter()

    async def __aexit__(
        self, _: type[BaseException] | None, error: BaseException | None, __: TracebackType | None
    ) -> None:
        await self._exit(error)


class Stream(Handle[M], Generic[T, M]):
    """Yields values to one reader, in ``for`` or ``async for``, until it or its node is closed."""

    def __init__(
        self, parent: Handle[M], operation: _native.Operation, convert: Callable[[Any], T]
    ) -> None:
        super().__init__(parent, parent._subject)
        self._operation, self._convert = operation, convert

    @waits
    async def next(self, timeout: Duration | None = None) -> T:
        """Waits for the next value. Raises `Timeout`, which loses nothing, or `Closed`."""
        return self._convert(await self._next(self._operation, timeout))

    def close(self) -> None:
        """Ends the stream. Any thread may call this."""
        self._operation.cancel()

    async def _step(self) -> T:
        try:
            return self._convert(await self._next(self._operation, None))
        except Closed as error:
            if error.kind == "forked":
                raise
            raise StopAsyncIteration from None

    def __iter__(self) -> Self:
        self._require(Blocking, "for")
        return self

    def __next__(self) -> T:
        try:
            return cast("T", BLOCKING.run(self._step()))
        except StopAsyncIteration:
            raise StopIteration from None

    def __aiter__(self) -> Self:
        self._require(Async, "for")
        return self

    async def __anext__(self) -> T:
        return await self._step()
