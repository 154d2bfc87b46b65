"""What lets one class serve blocking and asynchronous callers, with the right types for each."""

from __future__ import annotations

import copy
import functools
import inspect
import sys
import typing
from collections.abc import Coroutine
from types import FunctionType, TracebackType
from typing import TYPE_CHECKING, Any, Callable, Generic, TypeVar, cast, overload

from . import _native
from ._deadline import StopDeadline
from ._errors import Closed, Timeout
from ._values import Duration, seconds
from ._waiting import BLOCKING, Async, Blocking

T = TypeVar("T")
R = TypeVar("R")

if TYPE_CHECKING:
    import typing_extensions
    from typing_extensions import Concatenate, ParamSpec
    from typing_extensions import Self as Self  # noqa: PLC0414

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
    Self = typing.Self if sys.version_info >= (3, 11) else TypeVar("Self")

    def waits(method):
        """Makes a method block or return a coroutine, as the mode of its handle says."""

        def call(self, *args, **kwargs):
            return self._mode.run(method(self, *args, **kwargs))

        # A framework that found `method` in `__wrapped__` would await a blocking call. So this has
        # the signature itself, and the globals in which its hints resolve.
        plain = FunctionType(call.__code__, method.__globals__, closure=call.__closure__)
        del functools.update_wrapper(plain, method).__wrapped__
        plain.__signature__, plain.coroutine = inspect.signature(method), method
        return plain


@functools.cache
def _awaited(cls: type) -> type:
    """The subclass for asyncio, in which the methods that wait are coroutine functions."""

    def override(name: str, method: Any) -> Any:
        @functools.wraps(method)
        async def call(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            return await getattr(super(subclass, self), name)(*args, **kwargs)

        return call

    subclass: Any = type(cls.__name__, (cls,), {"__module__": cls.__module__, "_base": cls})
    for name, function in inspect.getmembers(cls, inspect.isfunction):
        if hasattr(function, "coroutine"):
            setattr(subclass, name, override(name, function.coroutine))
    return cast("type", subclass)


class Handle(Generic[M]):
    """Belongs to a node, which it keeps connected, and waits in the same way as that node."""

    _mode: M
    _base: Any = None

    def __init__(self, parent: Handle[M], subject: str) -> None:
        self._node: _native.Node = parent._node
        self._stop_deadline: StopDeadline = parent._stop_deadline
        self._subject = subject
        self._use(parent._mode)

    def __class_getitem__(cls, arguments: Any) -> Any:
        """Gives the mode its default, which the ``TypeVar`` of an older Python cannot have."""
        given = arguments if isinstance(arguments, tuple) else (arguments,)
        has_mode = len(given) != len(cast("Any", cls).__parameters__) - 1
        return cast("Any", super()).__class_getitem__(given if has_mode else (*given, Blocking))

    def __repr__(self) -> str:
        return f"<hatk.{type(self).__name__}: {self._subject}>"

    async def _call(self, operation: _native.Operation, timeout: Duration | None = None) -> Any:
        """Waits for the result. A timeout, a signal or a cancellation abandons the operation."""
        try:
            return await self._next(operation, timeout)
        finally:
            operation.cancel()

    async def _next(self, operation: _native.Operation, timeout: Duration | None) -> Any:
        limit = seconds(timeout)
        polled = await self._mode.poll(operation, limit)
        if polled is None:
            raise self._timed_out(limit)
        if not polled:
            raise Closed(f"cannot wait for {self._subject}: closed")
        return polled[0]

    def _timed_out(self, limit: float | None, cause: str | None = None) -> Timeout:
        message = f"cannot wait for {self._subject}: timed out after {limit:g} s"
        cause = cause or self._node.obstacle()
        return Timeout(f"{message}; {cause}" if cause else message)

    def _use(self, mode: Blocking | Async) -> None:
        self._mode = cast("M", mode)
        if isinstance(mode, Async):
            self.__class__ = _awaited(self._base or cast("Any", type(self)))
        elif self._base is not None:
            self.__class__ = self._base

    def _twin(self, mode: Blocking | Async) -> Any:
        """The same handle with calls that wait in another way."""
        twin = copy.copy(self)
        twin._use(mode)
        return twin

    def _require(self, mode: type[Blocking | Async], statement: str) -> None:
        if not isinstance(self._mode, mode):
            right = f"async {statement}" if mode is Blocking else statement
            opened = "for asyncio" if mode is Blocking else "for blocking calls"
            view = "as_blocking" if mode is Blocking else "as_async"
            raise TypeError(
                f"use `{right}` on {self._subject}: its node was opened {opened}; "
                f"or make the handle from `node.{view}()`"
            )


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
        return await self._take(timeout)

    def close(self) -> None:
        """Ends the stream. Any thread may call this."""
        self._operation.cancel()

    async def _take(self, timeout: Duration | None) -> T:
        return self._convert(await self._next(self._operation, timeout))

    async def _step(self) -> T:
        try:
            return await self._take(None)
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
