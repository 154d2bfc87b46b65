#!/usr/bin/env python3
"""Gets the packs of StackStorm to every host. rsync copies an archive, and a rollout names it.

    st2-packs publish FOLDER    returns once two hosts have installed these packs
    st2-packs install           the command of the rollout
    st2-packs check             fails while this host lacks the last version that all others have
    st2-packs exec COMMAND...   runs a command once this host has caught up
"""

import hashlib
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

HOST = socket.gethostname()
ARCHIVES = Path("/var/lib/st2-packs")
# The version that was installed last. The rollout shows none while a host installs the next.
INSTALLED = ARCHIVES / "installed"
# The rollout's own record of that. Only root can read it.
STATE = ARCHIVES / "version"
PACKS = "/opt/stackstorm/packs/"
VIRTUALENVS = Path("/opt/stackstorm/virtualenvs")
# These use StackStorm's own virtualenv. One for `linux` would need GitHub.
SYSTEM_PACKS = {"chatops", "core", "default", "linux", "packs"}
# The folder of the archives on another host. This form uses ssh.
REMOTE = "{host}:/var/lib/st2-packs/"
HACTL = ["hactl", "--config", "/etc/hactl/st2.toml"]
RSYNC = ["rsync", "--fsync", "--timeout=30"]
REGISTER = ["st2ctl", "reload", "--register-all"]
BUILD = ["st2-register-content", "--config-file", "/etc/st2/st2.conf", "--register-recreate-virtualenvs"]


def status() -> Any:
    return json.loads(subprocess.check_output([*HACTL, "--json", "rollout", "status", "packs"]))


def host_of(node: Any) -> str:
    return str(node["node"]).split("/")[0]


def remotes() -> list[str]:
    hosts = {host_of(node) for node in status()["nodes"]}
    if HOST not in hosts:
        sys.exit(f"st2-packs: no hactl follows the rollout under the host name {HOST}")
    return [REMOTE.format(host=host) for host in sorted(hosts - {HOST})]


def copy(source: object, target: object) -> bool:
    return subprocess.call([*RSYNC, "--", str(source), str(target)]) == 0


def name_of(archive: Path) -> str:
    return hashlib.sha256(archive.read_bytes()).hexdigest() + ".tar"


def publish(folder: str) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        archive = Path(shutil.make_archive(f"{scratch}/packs", "tar", folder))
        name = name_of(archive)
        # No host may be told of an archive that the loss of one host would take away.
        has_two = copy(archive, ARCHIVES / name) and any(copy(archive, at + name) for at in remotes())
    if not has_two:
        sys.exit("st2-packs: cannot copy the archive to a second host; nothing is published")
    flags = ["--one-at-a-time", "--quorum", "2"]
    sys.exit(subprocess.call([*HACTL, "rollout", "publish", "packs", name, *flags]))


def install(name: str) -> None:
    if not re.fullmatch(r"[0-9a-f]{64}\.tar", name):
        sys.exit(f"st2-packs: {name!r} names no archive; use `st2-packs publish`")
    archive = ARCHIVES / name
    # An earlier copy of this program has not recorded the version that it installed.
    if not INSTALLED.exists() and STATE.exists() and (passed := json.loads(STATE.read_text())["passed"]):
        record(passed["number"])

    def is_whole() -> bool:
        return archive.exists() and name_of(archive) == name

    if not (is_whole() or any(copy(at + name, archive) and is_whole() for at in remotes())):
        sys.exit(f"st2-packs: no live host has an undamaged {name}")
    with tempfile.TemporaryDirectory() as scratch:
        subprocess.check_call(["tar", "-xpf", archive, "-C", scratch])
        # The publisher's owners and modes mean nothing here. StackStorm writes as the folder's group.
        owner = os.stat(PACKS)
        flags = ["--recursive", "--links", "--checksum", "--delete", "--perms", "--chmod=ug+rwX,o=rX"]
        flags += ["--owner", "--group", f"--chown={owner.st_uid}:{owner.st_gid}"]
        changes = subprocess.check_output([*RSYNC, *flags, "--out-format=%i %n", f"{scratch}/", PACKS], text=True)
    # Registering a sensor starts it, and nothing tries again if its virtualenv is missing.
    for pack in sorted(Path(PACKS).glob("*/pack.yaml")):
        if pack.parent.name not in SYSTEM_PACKS:
            build_virtualenv(pack.parent)
    run("register the packs", REGISTER)
    run("delete what the packs no longer have", ["st2-ha", "prune"])
    if changed := changed_packs(changes):
        run("restart the sensors of the changed packs", ["st2-ha", "restart", *changed])
    record(os.environ["HA_ROLLOUT_VERSION"])


def record(version: object) -> None:
    INSTALLED.with_suffix(".new").write_text(str(version))
    INSTALLED.with_suffix(".new").replace(INSTALLED)


def changed_packs(changes: str) -> list[str]:
    """Reads rsync's list. The files that Python has compiled in a pack are deleted each time."""
    paths = re.findall(r"^(?:>f|cL|\*deleting)\S* +(.*)", changes, re.MULTILINE)
    return sorted({path.split("/")[0] for path in paths if "__pycache__" not in path})


def build_virtualenv(pack: Path) -> None:
    requirements, built_for = pack / "requirements.txt", VIRTUALENVS / pack.name / "built-for"
    wanted = requirements.read_bytes() if requirements.exists() else b""
    if not built_for.exists() or built_for.read_bytes() != wanted:
        run(f"build the virtualenv of {pack.name}", [*BUILD, "--register-pack", str(pack)])
        built_for.parent.mkdir(parents=True, exist_ok=True)
        built_for.write_bytes(wanted)


def run(purpose: str, command: list[str]) -> None:
    """Ends with the command's own reason, because the rollout shows only the last line."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    print(done.stdout, end="", flush=True)
    if done.returncode:
        lines = [line.strip() for line in done.stdout.splitlines() if line.strip()]
        errors = [line for line in lines if re.match(r"[\w.]*(Error|Exception): ", line)]
        sys.exit(f"st2-packs: cannot {purpose}: {(errors or lines or ['no output'])[-1]}")


def own_version(rollout: Any) -> int:
    return max((node["version"] or 0 for node in rollout["nodes"] if host_of(node) == HOST), default=0)


def last_complete(rollout: Any) -> int:
    return max((it["version"] for it in rollout["versions"] if it["complete"]), default=0)


def check() -> None:
    rollout = status()
    is_installing = any(host_of(node) == HOST and node["state"] == "applying" for node in rollout["nodes"])
    version = int(INSTALLED.read_text()) if is_installing and INSTALLED.exists() else own_version(rollout)
    if version < last_complete(rollout):
        sys.exit(f"st2-packs: this host lacks version {last_complete(rollout)} of the packs")


def has_caught_up() -> bool:
    """While a rollout is stopped, or waits for a dead host, the last complete version is enough."""
    rollout = status()
    is_halted = rollout["state"] in ("stopped", "held")
    return bool(own_version(rollout) >= (last_complete(rollout) if is_halted else rollout["version"]))


def main(command: str = "", *words: str) -> None:
    if command == "publish" and len(words) == 1:
        publish(words[0])
    elif command == "install" and not words:
        install(os.environ["HA_ROLLOUT_VALUE"])
    elif command == "check" and not words:
        check()
    elif command == "exec" and words:
        while not has_caught_up():
            print("st2-packs: waiting until this host has the current packs", file=sys.stderr)
            time.sleep(1)
        os.execvp(words[0], words)
    else:
        sys.exit(__doc__)


try:
    main(*sys.argv[1:])
except (OSError, subprocess.CalledProcessError) as error:
    sys.exit(f"st2-packs: {error}")
