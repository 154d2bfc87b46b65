"""Passwords that change while a node runs."""

import asyncio
import itertools
import threading
import time
import uuid

import pytest
import redis

import hatk
from support import PATIENCE, on_asyncio, output_of, until
from timeouts import TimedOut


class User:
    """A user of Redis that belongs to one test."""

    def __init__(self, server):
        self._admin, self._name = redis.Redis(port=server.port), uuid.uuid4().hex
        self.url = server.url.replace("://", f"://{self._name}@")
        self.rotate("first")

    def rotate(self, password):
        """Sets the password, and breaks the user's connections."""
        self.password = password
        rules = ["on", "resetpass", f">{password}", "~*", "+@all"]
        self._admin.execute_command("ACL", "SETUSER", self._name, *rules)
        self._admin.execute_command("CLIENT", "KILL", "USER", self._name)

    def connect(self, **settings):
        return hatk.connect(self.url, namespace=self._name, ttl=PATIENCE, **settings)


@pytest.fixture
def user(server_of):
    return User(server_of("redis"))


def takes_a_lock(node):
    with node.mutex("m", timeout=PATIENCE):
        pass


def test_a_password_file_is_read_at_each_login(user, tmp_path):
    (file := tmp_path / "password").write_text("first\n")
    with user.connect(password_file=file) as node:
        file.write_text("second\n")
        user.rotate("second")
        takes_a_lock(node)


def test_a_function_is_called_at_each_login_and_its_threads_end_with_the_node(user):
    before = set(threading.enumerate())
    with user.connect(password=lambda: user.password) as node:
        user.rotate("second")
        takes_a_lock(node)
    until(lambda: all(it.name != "hatk password" for it in set(threading.enumerate()) - before))


@on_asyncio
async def test_a_coroutine_function_runs_on_the_loop_that_connects(user):
    loops = set()

    async def password():
        loops.add(asyncio.get_running_loop())
        return user.password

    async with user.connect(password=password) as node:
        user.rotate("second")
        async with node.mutex("m", timeout=PATIENCE):
            assert loops == {asyncio.get_running_loop()}


def test_a_coroutine_function_serves_a_blocking_node_too(user):
    with user.connect(password=lambda: asyncio.sleep(0, user.password)) as node:
        takes_a_lock(node)


def test_a_function_that_fails_or_calls_the_node_and_blocks_costs_no_grant(user, caplog):
    calls, blocked, done = itertools.count(), threading.Event(), threading.Event()
    is_broken = False

    def password():
        if not is_broken:
            return user.password
        if next(calls) == 0:
            raise OSError(f"the vault refuses {user.password}")
        with node.mutex("inner", timeout=PATIENCE):
            blocked.set()
        done.wait()
        return user.password

    with user.connect(password=password) as node, node.mutex("held") as held:
        is_broken, deadline = True, time.monotonic() + PATIENCE
        while not blocked.wait(0.6):
            if time.monotonic() >= deadline:
                raise TimedOut("the function is not called")
            user.rotate("first")
            takes_a_lock(node)
        user.rotate("first")
        takes_a_lock(node)
        assert held.is_valid
        done.set()
    assert "OSError: the vault refuses ***" in caplog.text


@pytest.mark.parametrize(
    ("password", "says"),
    [(lambda: 1 / 0, "ZeroDivisionError"), (lambda: b"first", "it returned bytes, not str")],
)
def test_a_function_that_fails_from_the_start_is_named(user, password, says):
    with pytest.raises(hatk.Unavailable, match=says):
        user.connect(password=password, connect_timeout=1).open()


def test_a_function_that_blocks_does_not_delay_the_exit(user):
    program = f"""
import contextlib, logging, threading, hatk
logging.disable()
with contextlib.suppress(hatk.Unavailable):
    hatk.connect({user.url!r}, password=threading.Event().wait, connect_timeout=1).open()
print("ended")
"""
    assert output_of("-c", program).strip() == "ended"


def test_a_store_without_a_login_refuses_a_function():
    with pytest.raises(hatk.InvalidInput, match="takes none"):
        hatk.connect("memory:", password=lambda: "unused").open()
