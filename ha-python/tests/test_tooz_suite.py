"""The suite of tooz itself, unmodified, in the installed release and in the one of StackStorm."""

import json
import os

import pytest

from support import in_thread, missing, program, python, tooz_url
from timeouts import TimedOut

# All tests that may be skipped, and why.
SKIPS = {
    "test_connection_error_bad_host": "a file has no host",
    "test_get_lock_release_broken": "a lock cannot be broken behind the back of its holder",
    "test_heartbeat": "the driver needs no heartbeat",
    "test_heartbeat_loop": "the driver needs no heartbeat",
    "test_timeout": "a member without a heartbeat does not time out",
    "test_watch_join_group_disappear": "it calls a private method of tooz's own drivers",
}


def run_suite(url, release, file):
    environment = {**os.environ, "TOOZ_TEST_URL": url}
    if release != "installed":
        folder = os.environ.get("HA_TEST_OLD_TOOZ") or missing("HA_TEST_OLD_TOOZ is not set")
        environment["PYTHONPATH"] = os.pathsep.join([folder, os.environ.get("PYTHONPATH", "")])
    with python("-W", "ignore", program("tooz_suite"), file, env=environment) as suite:
        suite.communicate()
    return json.loads(file.read_text())


@pytest.mark.parametrize("turn", range(int(os.environ.get("HA_TEST_TOOZ_ROUNDS", "1"))))
def test_the_suite_of_tooz_passes(cluster, tmp_path, capsys, turn):
    # The suites mostly wait, so they run at once, each in its own namespace.
    runs = {
        release: in_thread(run_suite, tooz_url(cluster) + release, release, tmp_path / release)
        for release in ("installed", "6.3.0")
    }
    late = []
    for release, run in runs.items():
        outcome = run.result()
        version, failed, skipped = outcome["version"], outcome["failed"], outcome["skipped"]
        store = cluster.url.partition(":")[0]
        with capsys.disabled():
            print(f"\ntooz {version} on {store}: {outcome['run']} run, {len(failed)} failed")
            print(*(f"  skipped {name}: {SKIPS.get(name)}" for name in skipped), sep="\n")
        assert release in ("installed", version) and outcome["run"] > 80
        if version == "6.3.0" and cluster.url.startswith("local:"):
            # These fork, and SQLite cannot use in a child what its parent has open.
            for kind in ("concurrency", "serial"):
                assert "fork" in failed.pop(f"test_get_lock_{kind}_locking_two_lock_process")
        # This test replaces `acquire` with a mock that wraps `True`. A newer Python calls that.
        mocked = "test_lock_context_manager_acquire_argument"
        if version == "6.3.0" and "'bool' object is not callable" in failed.get(mocked, ""):
            del failed[mocked]
        late += [failed.pop(name) for name in outcome["timed_out"] if name in failed]
        assert not failed, "\n".join(failed.values())
        assert set(skipped) <= set(SKIPS), skipped
    if late:
        raise TimedOut("\n".join(late))
