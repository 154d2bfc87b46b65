#!/usr/bin/env python3
"""Gets the packs of StackStorm to every host. rsync copies an archive, and a rollout names it.

    st2-packs publish FOLDER [--replace NAME...]   returns once two hosts have installed these packs
    st2-packs preflight HOST...                    tests that this host can copy archives to those
    st2-packs install                              the command of the rollout
    st2-packs check                                fails while this host lacks the last version that all others have
    st2-packs exec COMMAND...                      runs a command once this host has caught up

A version changes only what an earlier version has brought. It is refused if it would replace a file or
a record that a user has made or changed, unless that NAME follows `--replace`.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tarfile
import tempfile
import textwrap
import time
from pathlib import Path
from typing import Any

HOST = socket.gethostname()
ARCHIVES = Path("/var/lib/st2-packs")
# The version that was installed last. The rollout shows none while a host installs the next.
INSTALLED = ARCHIVES / "installed"
# The rollout's own record of that. Only root can read it.
STATE = ARCHIVES / "version"
# For each file that a version has brought, the digests that it can have unless a user has changed it.
BROUGHT = ARCHIVES / "files.json"
# The packs whose sensors have yet to restart.
CHANGED = ARCHIVES / "changed.json"
# The file of an archive with the names after `--replace`.
REPLACE = ".replace"
PACKS = Path("/opt/stackstorm/packs")
# Python and git write these on each host.
LOCAL_FOLDERS = {"__pycache__", ".git"}
VIRTUALENVS = Path("/opt/stackstorm/virtualenvs")
# These use StackStorm's own virtualenv. One for `linux` would need GitHub.
SYSTEM_PACKS = {"chatops", "core", "default", "linux", "packs"}
# The folder of the archives on another host. This form uses ssh.
REMOTE = "{host}:/var/lib/st2-packs/"
HACTL = ["hactl", "--config", "/etc/hactl/st2.toml"]
RSYNC = ["rsync", "--fsync", "--timeout=30"]
BUILD = ["st2-register-content", "--config-file", "/etc/st2/st2.conf"]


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


def preflight(*hosts: str) -> None:
    with tempfile.NamedTemporaryFile() as empty:
        for host in hosts:
            if subprocess.call([*RSYNC, "--dry-run", "--", empty.name, REMOTE.format(host=host)]):
                sys.exit(f"st2-packs: cannot copy to {host}; root needs rsync 3.2.4 or later on both hosts, and ssh without a prompt")


def publish(folder: str, *replace: str) -> None:
    if not any(Path(folder).glob("*/pack.yaml")):
        sys.exit(f"st2-packs: {folder} has no pack; name the folder that contains the packs")
    with tempfile.TemporaryDirectory() as scratch:
        archive, names = Path(scratch, "packs.tar"), Path(scratch, REPLACE)
        with tarfile.open(archive, "w") as tar:
            tar.add(Path(folder).resolve(), ".", filter=lambda it: it if is_published(it.name) else None)
            if replace:
                names.write_text(json.dumps(replace))
                tar.add(names, REPLACE)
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
        apply(Path(scratch), brought_before(archive))
    record(os.environ["HA_ROLLOUT_VERSION"])


def apply(version: Path, brought: dict[str, list[str]]) -> None:
    """Changes nothing before both checks have passed. It can run again after a failure at any point."""
    replace = load(version / REPLACE, [])
    wanted = files_in(version)
    changes, conflicts = plan(wanted, brought)
    checked = subprocess.run(["st2-ha", "records", "check", str(version), *replace], capture_output=True, text=True, check=False)
    if refused := [path for path in conflicts if path not in replace] + re.findall(r"(?m)^conflict: (.*)", checked.stdout):
        refuse(refused)
    if checked.returncode:
        sys.exit(checked.stderr.strip() or "st2-packs: `st2-ha records check` has failed")

    packs = sorted({it.parent.name for it in version.glob("*/pack.yaml")} - SYSTEM_PACKS)
    for pack in packs:
        adopt_virtualenv(pack)
    for path in conflicts:
        kept = ARCHIVES / "replaced" / str(time.time_ns()) / path
        kept.parent.mkdir(parents=True)
        shutil.copy2(PACKS / path, kept, follow_symlinks=False)
    written = [path for path in changes + conflicts if path in wanted]
    save(BROUGHT, {**brought, **{path: [*brought.get(path, []), wanted[path]] for path in written}})
    save(CHANGED, sorted({*load(CHANGED, []), *(path.split("/")[0] for path in changes + conflicts if "/" in path)}))
    change_files(version, written, [path for path in changes if path not in wanted])

    # Registering a sensor starts it, which needs its virtualenv.
    for pack in packs:
        build_virtualenv(pack)
    run("register the packs", ["st2-ha", "records", "register", str(version)])
    if changed := load(CHANGED, []):
        run("restart the sensors of the changed packs", ["st2-ha", "restart", *changed])
    CHANGED.unlink()
    # Only now does the version own the files that were there before it. Going back from a failed one keeps them.
    save(BROUGHT, {path: [digest] for path, digest in wanted.items()})


def refuse(names: list[str]) -> None:
    """The rollout shows only 200 characters of the last line."""
    print("users have made or changed these, which this version would replace:", *names, sep="\n", flush=True)
    shown = textwrap.shorten(" ".join(names), 120, placeholder=" (more in the host's log)", break_on_hyphens=False, break_long_words=False)
    sys.exit(f"st2-packs: users have changed these; merge their changes, and add --replace {shown}")


def is_published(path: str) -> bool:
    return LOCAL_FOLDERS.isdisjoint(Path(path).parts) and Path(path) != Path(REPLACE)


def digest_of(file: Path) -> str | None:
    """Covers the content and whether it is a program. The publisher's owners and other modes mean nothing here."""
    if file.is_symlink():
        return f"link to {os.readlink(file)}"
    if not file.is_file():
        return None
    return hashlib.sha256(file.read_bytes()).hexdigest() + ("*" if file.stat().st_mode & 0o100 else "")


def files_in(folder: Path) -> dict[str, str]:
    paths = (str(file.relative_to(folder)) for file in folder.rglob("*"))
    return {path: digest for path in filter(is_published, paths) if (digest := digest_of(folder / path))}


def brought_before(archive: Path) -> dict[str, list[str]]:
    """An earlier copy of this program has kept no list, but the archives of its versions."""
    brought: dict[str, list[str]] = load(BROUGHT, {})
    if not BROUGHT.exists() and INSTALLED.exists():
        for earlier in ARCHIVES.glob("*.tar"):
            if earlier != archive:
                with tempfile.TemporaryDirectory() as scratch:
                    subprocess.check_call(["tar", "-xpf", earlier, "-C", scratch])
                    for path, digest in files_in(Path(scratch)).items():
                        brought.setdefault(path, []).append(digest)
    return brought


def plan(wanted: dict[str, str], brought: dict[str, list[str]]) -> tuple[list[str], list[str]]:
    """Returns the files to write or delete, and those that both a user and this version have changed."""
    changes, conflicts = [], []
    for path in sorted({*wanted, *brought}):
        present, known = digest_of(PACKS / path), brought.get(path, [])
        if present == wanted.get(path):
            continue
        if present is None or present in known:
            changes.append(path)
        elif path in wanted and wanted[path] not in known:
            conflicts.append(path)
    return changes, conflicts


def change_files(version: Path, written: list[str], deleted: list[str]) -> None:
    for path in deleted:
        (PACKS / path).unlink()
        for folder in (PACKS / it for it in Path(path).parents if it.parts):
            shutil.rmtree(folder / "__pycache__", ignore_errors=True)
            # A folder stays while it has a file of a user.
            with contextlib.suppress(OSError):
                folder.rmdir()
    # StackStorm writes as the folder's group.
    owner = PACKS.stat()
    flags = ["--links", "--ignore-times", "--perms", "--chmod=ug+rwX,o=rX", "--from0", "--files-from=-"]
    flags += ["--owner", "--group", f"--chown={owner.st_uid}:{owner.st_gid}"]
    subprocess.run([*RSYNC, *flags, f"{version}/", f"{PACKS}/"], input="\0".join(written), text=True, check=True)


def load(file: Path, default: Any) -> Any:
    return json.loads(file.read_text()) if file.exists() else default


def save(file: Path, value: object) -> None:
    with file.with_suffix(".new").open("w") as new:
        json.dump(value, new)
        new.flush()
        os.fsync(new.fileno())
    file.with_suffix(".new").replace(file)


def record(version: str | int) -> None:
    save(INSTALLED, int(version))


def requirements_of(pack: str) -> bytes:
    file = PACKS / pack / "requirements.txt"
    return file.read_bytes() if file.exists() else b""


def built_for(pack: str) -> Path:
    return ARCHIVES / f"requirements-{pack}"


def adopt_virtualenv(pack: str) -> None:
    """One that StackStorm has built is that of the pack which this host has now."""
    if (VIRTUALENVS / pack).exists() and not built_for(pack).exists():
        built_for(pack).write_bytes(requirements_of(pack))


def build_virtualenv(pack: str) -> None:
    is_usable = (VIRTUALENVS / pack / "bin/python").exists()
    if is_usable and built_for(pack).read_bytes() == requirements_of(pack):
        return
    built_for(pack).write_bytes(b"# an unfinished build")
    # Building one again would delete it under the actions that use it.
    flag = "--register-setup-virtualenvs" if is_usable else "--register-recreate-virtualenvs"
    run(f"build the virtualenv of {pack}", [*BUILD, flag, "--register-pack", str(PACKS / pack)])
    built_for(pack).write_bytes(requirements_of(pack))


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
    if command == "publish" and words and words[1:2] in ((), ("--replace",)):
        publish(words[0], *words[2:])
    elif command == "preflight" and words:
        preflight(*words)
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


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"st2-packs: {error}")
