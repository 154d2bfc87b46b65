"""Cloudify's REST service, for gunicorn. It goes on with an upload only once the other hosts have the file.

The next step of an upload can run on any host. `sitecustomize.py` has checked Cloudify's version.
"""

import subprocess
from typing import Any

from manager_rest import persistent_storage  # type: ignore[import-not-found]
from manager_rest.wsgi import app  # type: ignore[import-not-found]

__all__ = ["app"]

plain_move = persistent_storage.LocalStorageHandler.move


def move(self: Any, src_path: str, dst_path: str) -> None:
    plain_move(self, src_path, dst_path)
    sent = subprocess.run(["cloudify-files", "send", dst_path], stderr=subprocess.PIPE, text=True, check=False)
    if sent.returncode:
        raise OSError(sent.stderr.strip())


persistent_storage.LocalStorageHandler.move = move
