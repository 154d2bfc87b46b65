"""Stores and nodes for the tests. `cargo xtask ci hatk` builds the package and runs them."""

import contextlib
import faulthandler
import hashlib
import itertools
import os
import uuid

import pytest

import hatk
import servers
from support import IS_PORTABLE, PATIENCE, STORES, missing

STDERR = pytest.StashKey[int]()
# The tests of the manual and of the last release are part of each sample.
ALWAYS = "test_docs.py", "test_released.py"


def pytest_configure(config):
    # Nothing is captured yet. What pytest captures later is lost if the process exits.
    config.stash[STDERR] = os.dup(2)


def pytest_collection_modifyitems(config, items):
    """With `HA_TEST_SAMPLE=1/5@TEXT` only a fifth of the tests run, which the text chooses."""
    share, _, text = os.environ.get("HA_TEST_SAMPLE", "1/1").partition("@")
    one_in = int(share.removeprefix("1/"))

    def is_chosen(item):
        digest = hashlib.sha256(f"{text} {item.nodeid}".encode()).hexdigest()
        return item.path.name in ALWAYS or int(digest, 16) % one_in == 0

    config.hook.pytest_deselected(items=[item for item in items if not is_chosen(item)])
    items[:] = filter(is_chosen, items)


@pytest.fixture(autouse=True)
def no_test_hangs(pytestconfig):
    faulthandler.dump_traceback_later(15 * PATIENCE, exit=True, file=pytestconfig.stash[STDERR])
    yield
    faulthandler.cancel_dump_traceback_later()


@pytest.fixture(scope="session")
def server_of(tmp_path_factory):
    """Starts each store at its first use. Tests share it, and keep apart by namespaces."""
    started = {}
    with contextlib.ExitStack() as stack:

        def server_of(store, *arguments):
            key = (store, *arguments)
            if key not in started:
                try:
                    server = servers.start(store, tmp_path_factory.mktemp(store), *arguments)
                    started[key] = stack.enter_context(server)
                except servers.Missing as error:
                    missing(str(error))
            return started[key]

        yield server_of


class Cluster:
    """Opens nodes in one new namespace."""

    def __init__(self, server):
        self.server, self.url, self.namespace = server, server.url, uuid.uuid4().hex
        self._numbers = itertools.count(1)
        self._nodes = []

    def connect(self, node=None, **settings):
        # The default ttl outlasts any stall of a busy machine.
        settings = {"ttl": PATIENCE, "connect_timeout": PATIENCE, **settings}
        node = node or f"node-{next(self._numbers)}"
        return hatk.connect(self.url, namespace=self.namespace, node=node, **settings)

    def open(self, node=None, **settings):
        self._nodes.append(opened := self.connect(node, **settings).open())
        return opened

    def close(self):
        for node in self._nodes:
            with contextlib.suppress(hatk.Timeout):
                node.close(0)


@pytest.fixture
def cluster_of(server_of):
    with contextlib.ExitStack() as stack:
        yield lambda store: stack.enter_context(contextlib.closing(Cluster(server_of(store))))


@pytest.fixture(params=STORES)
def cluster(request, cluster_of):
    """Each store in turn."""
    return cluster_of(request.param)


@pytest.fixture
def local(server_of):
    """For what does not depend on the store."""
    with contextlib.closing(Cluster(server_of("redis" if IS_PORTABLE else "local"))) as cluster:
        yield cluster


@pytest.fixture
def redis(server_of):
    """For outages and forks, which need a server."""
    with contextlib.closing(Cluster(server_of("redis"))) as cluster:
        yield cluster


@pytest.fixture
def postgres(server_of):
    with contextlib.closing(Cluster(server_of("postgres"))) as cluster:
        yield cluster
