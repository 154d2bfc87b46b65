"""Turns a URL of the toolkit or of tooz's own drivers, behind ``ha+``, into that of a store."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NoReturn
from urllib.parse import SplitResult, quote

from .._errors import InvalidInput

# The options of this driver. The store gets all that no list here names.
_OWN = {
    *("namespace", "ttl", "timeout", "membership_timeout", "lock_timeout", "patience"),
    "password_file",
}
# These tune tooz's own drivers and their clients, and mean nothing here.
_IGNORED = {
    *("executor", "leader_timeout", "encoding", "api_version"),
    *("socket_keepalive", "socket_timeout", "socket_connect_timeout"),
    *("retry_on_timeout", "health_check_interval"),
    *("handler", "randomize_hosts", "connection_retry", "command_retry", "verify_certs"),
}
# Like the objects of System V, this file is shared by the machine and gone after a boot.
_IPC = "/dev/shm/hatk-tooz.db"


class _Url:
    """A URL under construction. Options that are taken do not reach the store."""

    def __init__(self, url: SplitResult, options: Mapping[str, Sequence[Any]]) -> None:
        self.scheme, self.path = url.scheme.removeprefix("ha+"), url.path
        login, at, self.hosts = url.netloc.rpartition("@")
        self._login, self._options = login + at, options
        # The pairs are not decoded, so that the store reads them as they were written.
        self._pairs = [pair for pair in url.query.split("&") if pair]

    def take_all(self, name: str) -> list[str]:
        self._pairs = [pair for pair in self._pairs if pair.partition("=")[0] != name]
        given = self._options.get(name, ())
        lists = (value if isinstance(value, (list, tuple)) else [value] for value in given)
        return [str(value) for values in lists for value in values if value is not None]

    def take(self, name: str) -> str | None:
        return next(reversed(self.take_all(name)), None)

    def take_flag(self, name: str) -> bool:
        word = (self.take(name) or "no").strip().lower()
        if word not in ("1", "t", "true", "on", "y", "yes", "0", "f", "false", "off", "n", "no"):
            _refuse(f"`{name}` is true or false")
        return word in ("1", "t", "true", "on", "y", "yes")

    def rename(self, names: Mapping[str, str], *, is_used: bool = True) -> None:
        for old, new in names.items():
            if (value := self.take(old)) is not None and is_used:
                self._pairs.append(f"{new}={quote(value, safe='/')}")

    def __str__(self) -> str:
        place = f"{self._login}{self.hosts}{self.path}"
        query = f"?{'&'.join(self._pairs)}" if self._pairs else ""
        return f"{self.scheme}:{'' if self.scheme == 'memory' else '//'}{place}{query}"


def store_url(parsed: SplitResult, options: Mapping[str, Sequence[Any]]) -> str:
    """``options`` has those of the query and the keywords, as tooz passes them to a driver."""
    url = _Url(parsed, options)
    for name in _OWN | _IGNORED:
        url.take(name)
    url.rename({"request_timeout": "timeout"})
    if url.scheme in ("redis", "rediss"):
        _redis(url)
    elif url.scheme.startswith("etcd3"):
        url.scheme, url.path = "etcds" if url.scheme.endswith("https") else "etcd", ""
        url.hosts = url.hosts or "localhost"
        files = {"ca_cert": "ca", "cert_cert": "cert", "cert_key": "key"}
        url.rename(files, is_used=url.scheme == "etcds")
    elif url.scheme in ("zookeeper", "kazoo"):
        url.scheme, url.path = "zks" if url.take_flag("use_ssl") else "zk", ""
        url.hosts = ",".join(filter(None, [url.hosts, *url.take_all("hosts")])) or "localhost"
        url.rename({"ca": "ca", "certfile": "cert", "keyfile": "key"}, is_used=url.scheme == "zks")
    elif url.scheme == "file":
        url.scheme, url.path = "local", f"{url.path.rstrip('/')}/ha.db"
    elif url.scheme == "ipc":
        url.scheme, url.hosts, url.path = "local", "", _IPC
    elif url.scheme == "zake":
        url.scheme, url.hosts, url.path = "memory", "", ""
    elif url.scheme == "memcached":
        _refuse("there is no backend for memcached; use etcd, zk, redis, postgres, mysql or local")
    return str(url)


def _redis(url: _Url) -> None:
    has_tls = url.take_flag("ssl") or url.scheme == "rediss"
    sentinels_have_tls, primary = url.take_flag("sentinel_ssl"), url.take("sentinel")
    url.scheme = "rediss" if has_tls else "redis"
    files = {"ssl_ca_certs": "ca", "ssl_certfile": "cert", "ssl_keyfile": "key"}
    url.rename(files, is_used=has_tls)
    if primary is not None:
        if sentinels_have_tls != has_tls:
            _refuse(
                "sentinels and servers both have TLS or not; set `ssl` and `sentinel_ssl` alike"
            )
        url.scheme, url.path = f"{url.scheme}+sentinel", f"/{quote(primary, safe='')}"
        url.hosts = ",".join([url.hosts, *url.take_all("sentinel_fallback")])
        url.rename({"sentinel_username": "sentinel_user", "sentinel_password": "sentinel_password"})
        url.rename({"db": "db"})
    elif not url.hosts and url.path:
        if has_tls:
            _refuse("a Unix socket has no TLS; leave `ssl` out")
        url.scheme = "redis+unix"
        url.rename({"db": "db"})
    elif (database := url.take("db")) is not None:
        url.path = f"/{database.strip()}"


def _refuse(reason: str) -> NoReturn:
    raise InvalidInput(f"cannot use the URL of the coordinator: {reason}")
