"""Starts real stores for tests and benchmarks: on loopback, in a folder, ended by process id."""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import hatk

PROGRAMS = {
    "redis": "redis-server",
    "etcd": "etcd",
    "zk": "zookeeper",
    "postgres": "postgres-15",
    "mysql": "mariadbd",
}
# The user and the group of PostgreSQL if the tests run as root.
UNPRIVILEGED = 65_534


class Missing(Exception):
    """The program of a server is not there."""


@dataclass
class Server:
    url: str
    port: int = 0
    process: subprocess.Popen[bytes] | None = None

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        assert self.process is not None
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


@contextlib.contextmanager
def start(store: str, folder: Path, *arguments: str, port: int = 0) -> Iterator[Server]:
    """Yields a store that answers. `arguments` go to the server."""
    if store == "local":
        yield Server(f"local://{folder}/ha.db")
        return
    program, port = program_of(store), port or free_port()
    with contextlib.ExitStack() as stack:
        if store == "postgres":
            # Only SIGQUIT also ends its children, and frees its shared memory.
            home, end = Path(stack.enter_context(tempfile.TemporaryDirectory())), signal.SIGQUIT
            url, command = _postgres(Path(program), port, home)
        elif store == "mysql":
            url, command = _mariadb(Path(program), port, folder)
            end = signal.SIGKILL
        else:
            url, options = {"redis": _redis, "etcd": _etcd, "zk": _zookeeper}[store](port, folder)
            command, end = [program, *options], signal.SIGKILL
        process = stack.enter_context(launch([*command, *arguments], folder, port, end))
        with contextlib.suppress(hatk.Denied):
            hatk.connect(url, connect_timeout=60).open().close()
        yield Server(url, port, process)


def program_of(store: str) -> str:
    path = os.pathsep.join([os.environ.get("HA_TEST_TOOLS", ""), os.environ["PATH"]])
    program = shutil.which(PROGRAMS[store], path=path)
    if program is None:
        raise Missing(f"{PROGRAMS[store]} is not in HA_TEST_TOOLS; run `cargo xtask ci setup`")
    return program


@contextlib.contextmanager
def launch(
    command: list[str], folder: Path, port: int, end: signal.Signals = signal.SIGKILL
) -> Iterator[subprocess.Popen[bytes]]:
    """Yields a process that listens on `port`. On Linux it also ends if this thread does."""
    if sys.platform == "linux":
        command = ["setpriv", f"--pdeathsig={end.name[3:]}", *command]
    with (folder / "log").open("wb") as log:
        process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log)
    with process:
        try:
            _until_listening(port, process, folder / "log")
            yield process
        finally:
            process.send_signal(end)


def _until_listening(port: int, process: subprocess.Popen[bytes], log: Path) -> None:
    patience = 120
    deadline = time.monotonic() + patience
    while process.poll() is None and time.monotonic() < deadline:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
            return
        time.sleep(0.05)
    failure = RuntimeError(f"the server has not started:\n{log.read_text()}")
    if process.poll() is None:
        raise subprocess.TimeoutExpired(process.args, patience) from failure
    raise failure


def _redis(port: int, _: Path) -> tuple[str, list[str]]:
    options = ["--bind", "127.0.0.1", "--port", str(port), "--save", "", "--appendonly", "yes"]
    # The tests mix ttls of up to a minute.
    return f"redis://127.0.0.1:{port}?first_use=grant&hold=60s", options


def _etcd(port: int, _: Path) -> tuple[str, list[str]]:
    client, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{free_port()}"
    return f"etcd://127.0.0.1:{port}", [
        f"--listen-client-urls={client}",
        f"--advertise-client-urls={client}",
        f"--listen-peer-urls={peer}",
        f"--initial-advertise-peer-urls={peer}",
        f"--initial-cluster=default={peer}",
    ]


def _zookeeper(port: int, folder: Path) -> tuple[str, list[str]]:
    settings = {
        "dataDir": folder,
        "clientPort": port,
        "clientPortAddress": "127.0.0.1",
        "tickTime": 500,
        "maxSessionTimeout": 120_000,
        "maxClientCnxns": 0,
        "forceSync": "no",
        "admin.enableServer": "false",
    }
    file = folder / "zoo.cfg"
    file.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    main = "org.apache.zookeeper.server.ZooKeeperServerMain"
    return f"zk://127.0.0.1:{port}", ["-Xmx256m", main, str(file)]


def _postgres(wrapper: Path, port: int, home: Path) -> tuple[str, list[str]]:
    """Returns the URL, and the arguments of ``setpriv``.

    PostgreSQL refuses to run as root, and another user may not reach the tools. So it runs a copy.
    """
    shutil.copytree(
        wrapper.parent / "../packages" / wrapper.name / "usr", home / "usr", symlinks=True
    )
    user = []
    if os.geteuid() == 0:
        user = ["--clear-groups", f"--reuid={UNPRIVILEGED}", f"--regid={UNPRIVILEGED}"]
        subprocess.run(["chown", "-hR", str(UNPRIVILEGED), home], check=True)
    [libraries], [programs] = home.glob("usr/lib/*-linux-*"), home.glob("usr/lib/postgresql/*/bin")
    run = [*user, "env", f"--chdir={home}", f"LD_LIBRARY_PATH={libraries}"]
    options = ["--username=app", "--auth=trust", "--encoding=UTF8", "--no-locale", "--no-sync"]
    initdb = [*run, f"{programs}/initdb", "--pgdata=data", "--wal-segsize=1", *options]
    subprocess.run(["setpriv", *initdb], check=True, stdout=subprocess.DEVNULL)
    options = ["-D", "data", "-h", "127.0.0.1", "-p", str(port), "-k", "", "--jit=off"]
    return f"postgres://app@127.0.0.1:{port}/postgres", [*run, f"{programs}/postgres", *options]


def _mariadb(wrapper: Path, port: int, folder: Path) -> tuple[str, list[str]]:
    """Returns the URL and the command. The server checks no privileges, so it needs no accounts."""
    (folder / "data").mkdir()
    command = [str(wrapper), "--no-defaults", f"--datadir={folder}/data", "--user=root"]
    command += ["--innodb-log-file-size=16M"]
    tables = wrapper.parent / "../packages/mariadbd/usr/share/mysql/mysql_system_tables.sql"
    script = b"create database app;\ncreate database mysql;\nuse mysql;\n" + tables.read_bytes()
    subprocess.run([*command, "--bootstrap"], input=script, check=True, capture_output=True)
    command += ["--bind-address=127.0.0.1", f"--port={port}", "--socket=", "--max-connections=1000"]
    return f"mysql://app@127.0.0.1:{port}/app", [*command, "--skip-grant-tables"]
