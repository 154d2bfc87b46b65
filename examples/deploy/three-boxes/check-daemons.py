"""Fails unless each daemon of this host is healthy. The ports are those of platform.toml."""

from urllib.request import urlopen

for port in range(9101, 9112):
    urlopen(f"http://127.0.0.1:{port}/health", timeout=3).close()
