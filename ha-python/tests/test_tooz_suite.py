"""The suite of tooz itself, unmodified, in the installed release and in the one of StackStorm."""

import json
import os

import pytest

from support import missing, program, python

# All tests that may be skipped, and why.
SKIPS = {
    "test_connection_error_bad_host": "a file has no host",
    "test_get_lock_release_broken": "a lock cannot be broken behind the back of its holder",
    "test_heartbeat": "the driver needs no heartbeat",
    "test_heartbeat_loop": "the driver needs no heartbeat",
    "test_timeout": "a member without a heartbeat does not time out",
    "test_watch_join_group_disappear": "it calls a private method of tooz's own drivers",
}


@pytest.mark.parametrize("release", ["installed", "6.3.0"])
def test_the_suite_of_tooz_passes(cluster, tmp_path, release):
    separator = "&" if "?" in cluster.url else "?"
    url = f"ha+{cluster.url}{separator}namespace={cluster.namespace}"
    environment = {**os.environ, "TOOZ_TEST_URL": url}
    if release != "installed":
        folder = os.environ.get("HA_TEST_OLD_TOOZ") or missing("HA_TEST_OLD_TOOZ is not set")
        environment["PYTHONPATH"] = os.pathsep.join([folder, os.environ.get("PYTHONPATH", "")])
    with python("-W", "ignore", program("tooz_suite"), tmp_path / "outcome", env=environment) as suite:
        suite.communicate()
    outcome = json.loads((tmp_path / "outcome").read_text())
    failed, skipped = outcome["failed"], outcome["skipped"]
    print(
        f"tooz {outcome['version']}: {outcome['run']} run, {len(failed)} failed, skipped {skipped}"
    )
    assert release in ("installed", outcome["version"]) and outcome["run"] > 80
    if outcome["version"] == "6.3.0" and url.startswith("ha+local"):
        # These fork, and SQLite cannot use in a child what its parent has open.
        for kind in ("concurrency", "serial"):
            assert "fork" in failed.pop(f"test_get_lock_{kind}_locking_two_lock_process")
    assert not failed, "\n".join(failed.values())
    assert set(skipped) <= set(SKIPS), skipped
