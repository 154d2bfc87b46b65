#!/usr/bin/env python3
"""Gets the packs of StackStorm to every box. rsync copies an archive, and a roll-out names it.

    st2-packs publish FOLDER    returns once two boxes have installed these packs
    st2-packs install           the command of the roll-out
    st2-packs exec COMMAND...   runs a command once this box has caught up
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

BOX = socket.gethostname()
ARCHIVES = Path("/var/lib/st2-packs")
PACKS = "/opt/stackstorm/packs/"
# The folder of the archives on another box. This form uses ssh.
REMOTE = "{box}:/var/lib/st2-packs/"
HACTL = ["hactl", "--config", "/etc/hactl/st2.toml"]
RSYNC = ["rsync", "--fsync", "--timeout=30"]
REGISTER = ["st2ctl", "reload", "--register-all", "--register-setup-virtualenvs"]


def status() -> Any:
    return json.loads(subprocess.check_output([*HACTL, "--json", "rollout", "status", "packs"]))


def box_of(node: Any) -> str:
    return str(node["node"]).split("/")[0]


def remotes() -> list[str]:
    boxes = {box_of(node) for node in status()["nodes"]}
    if BOX not in boxes:
        sys.exit(f"st2-packs: no hactl follows the roll-out under the host name {BOX}")
    return [REMOTE.format(box=box) for box in sorted(boxes - {BOX})]


def copy(source: object, target: object) -> bool:
    return subprocess.call([*RSYNC, "--", str(source), str(target)]) == 0


def name_of(archive: Path) -> str:
    return hashlib.sha256(archive.read_bytes()).hexdigest() + ".tar"


def publish(folder: str) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        archive = Path(shutil.make_archive(f"{scratch}/packs", "tar", folder))
        name = name_of(archive)
        # No box may be told of an archive that the loss of one box would take away.
        has_two = copy(archive, ARCHIVES / name) and any(copy(archive, at + name) for at in remotes())
    if not has_two:
        sys.exit("st2-packs: cannot copy the archive to a second box; nothing is published")
    flags = ["--one-at-a-time", "--quorum", "2"]
    sys.exit(subprocess.call([*HACTL, "rollout", "publish", "packs", name, *flags]))


def install(name: str) -> None:
    if not re.fullmatch(r"[0-9a-f]{64}\.tar", name):
        sys.exit(f"st2-packs: {name!r} names no archive; use `st2-packs publish`")
    archive = ARCHIVES / name

    def is_whole() -> bool:
        return archive.exists() and name_of(archive) == name

    if not (is_whole() or any(copy(at + name, archive) and is_whole() for at in remotes())):
        sys.exit(f"st2-packs: no live box has an undamaged {name}")
    with tempfile.TemporaryDirectory() as scratch:
        subprocess.check_call(["tar", "-xpf", archive, "-C", scratch])
        flags = ["--recursive", "--links", "--perms", "--chmod=a+rX", "--checksum", "--delete"]
        subprocess.check_call([*RSYNC, *flags, f"{scratch}/", PACKS])
    subprocess.check_call(REGISTER)


def has_caught_up() -> bool:
    """While a roll-out is stopped, or waits for a dead box, the last complete version is enough."""
    rollout = status()
    complete = [version["version"] for version in rollout["versions"] if version["complete"]]
    is_halted = rollout["state"] in ("stopped", "held")
    needed = max(complete, default=0) if is_halted else rollout["version"]
    own = [node["version"] or 0 for node in rollout["nodes"] if box_of(node) == BOX]
    return bool(max(own, default=0) >= needed)


def main(command: str = "", *words: str) -> None:
    if command == "publish" and len(words) == 1:
        publish(words[0])
    elif command == "install" and not words:
        install(os.environ["HA_ROLLOUT_VALUE"])
    elif command == "exec" and words:
        while not has_caught_up():
            print("st2-packs: waiting until this box has the current packs", file=sys.stderr)
            time.sleep(1)
        os.execvp(words[0], words)
    else:
        sys.exit(__doc__)


try:
    main(*sys.argv[1:])
except (OSError, subprocess.CalledProcessError) as error:
    sys.exit(f"st2-packs: {error}")
