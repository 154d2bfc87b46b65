"""What inspects the functions and types of hatk at run time sees the truth."""

import asyncio
import copy
import dataclasses
import inspect
import pickle
import sys
import typing
from datetime import timedelta
from unittest import mock

import pydantic
import pytest

import hatk
from support import on_asyncio

CLASSES = [it for it in (getattr(hatk, name) for name in hatk.__all__) if inspect.isclass(it)]
ERRORS = [cls for cls in CLASSES if issubclass(cls, Exception)]


@pytest.mark.parametrize("cls", [cls for cls in CLASSES if cls not in ERRORS])
def test_a_class_has_its_source_and_hints_that_resolve(cls):
    assert f"class {cls.__name__}" in inspect.getsource(cls)
    if dataclasses.is_dataclass(cls):
        assert set(typing.get_type_hints(cls)) == {it.name for it in dataclasses.fields(cls)}
    # Methods have hints such as `str | None`.
    if sys.version_info >= (3, 10):
        for _, method in inspect.getmembers(cls, inspect.isfunction):
            typing.get_type_hints(method)


def test_pydantic_writes_a_result(local):
    health = pydantic.TypeAdapter(hatk.Health).dump_python(local.open().health())
    assert health["session"] == "healthy"


def test_the_mode_of_a_generic_handle_has_its_default():
    assert hatk.Lock[hatk.Grant] == hatk.Lock[hatk.Grant, hatk.Blocking]
    assert typing.get_args(hatk.Collection[bytes]) == (bytes, hatk.Blocking)
    assert typing.get_args(hatk.Stream[hatk.Event, hatk.Async]) == (hatk.Event, hatk.Async)


@on_asyncio
async def test_a_method_is_a_coroutine_function_exactly_if_it_has_to_be_awaited(local):
    async with local.connect() as node:
        awaited, blocking = node.work_set("mails"), node.as_blocking().work_set("mails")
        assert inspect.iscoroutinefunction(awaited.add) and isinstance(awaited, hatk.WorkSet)
        assert not inspect.iscoroutinefunction(inspect.unwrap(blocking.add))
        assert not inspect.iscoroutinefunction(node.work_set)
        assert inspect.signature(awaited.add) == inspect.signature(blocking.add)
        assert await awaited.add("one") and not await asyncio.to_thread(blocking.add, "one")


@on_asyncio
async def test_a_mock_has_the_signatures_and_a_patched_class_serves_both_modes(local):
    double = mock.create_autospec(hatk.WorkSet, instance=True)
    double.add("one")
    with pytest.raises(TypeError):
        double.add()
    async with local.connect() as node:
        with mock.patch.object(hatk.WorkSet, "add", mock.AsyncMock(return_value="patched")):
            assert await node.work_set("mails").add("one") == "patched"


@pytest.mark.parametrize("cls", ERRORS)
@pytest.mark.parametrize("clone", [copy.copy, lambda error: pickle.loads(pickle.dumps(error))])
def test_an_exception_survives_a_pool_of_processes(cls, clone):
    error = cls(30, "not yet") if cls is hatk.RetryLater else cls("not yet")
    error.maybe_applied = True
    twin = clone(error)
    assert (type(twin), str(twin), twin.maybe_applied) == (cls, "not yet", True)
    assert cls is not hatk.RetryLater or twin.delay == timedelta(seconds=30)
