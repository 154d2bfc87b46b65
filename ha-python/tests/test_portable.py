"""What differs on macOS. `cargo xtask ci --full hatk-portable` runs that code on Linux."""

import contextlib
import os
import stat

import pytest

import hatk
from conftest import Cluster
from hatk._native import Bell
from support import IS_PORTABLE, in_thread, output_of, queue_of, until

only_portable = pytest.mark.skipif(not IS_PORTABLE, reason="this is the build for Linux")


def test_the_tests_run_on_the_build_that_they_expect():
    bell = Bell()
    assert stat.S_ISSOCK(os.fstat(bell.fileno()).st_mode) == IS_PORTABLE


@only_portable
def test_a_file_is_refused_with_what_to_use_instead(tmp_path):
    with pytest.raises(hatk.Unsupported, match="needs Linux; use memory: .* redis://"):
        hatk.connect(f"local://{tmp_path}/ha.db").open()
    assert not list(tmp_path.iterdir())


@only_portable
@pytest.mark.parametrize("store", ["redis", "etcd", "zk", "postgres", "mysql"])
def test_a_lock_is_handed_over_on_each_server(server_of, store):
    with contextlib.closing(Cluster(server_of(store))) as cluster:
        one, other = cluster.open(), cluster.open()
        with one.mutex("deploy") as first:
            waiter = in_thread(other.mutex("deploy").acquire)
            until(lambda: queue_of(one, "deploy") == 2)
        with waiter.result() as second:
            assert second.token > first.token


def test_a_python_without_poll_can_wait():
    script = """
import select
vars(select).pop("poll", None)
import hatk
with hatk.connect("memory:") as node, node.mutex("deploy") as grant:
    print(grant.wait_lost(0.05))
"""
    assert output_of("-c", script) == "None\n"
