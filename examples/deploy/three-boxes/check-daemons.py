"""Fails unless each daemon of this box that serves clients is healthy."""

from urllib.request import urlopen

for port in (9101, 9102, 9103, 9104):
    urlopen(f"http://127.0.0.1:{port}/health", timeout=3).close()
