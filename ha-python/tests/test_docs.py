"""The programs of the docs and the example run as they are written."""

import os
import re
import signal

import pytest

from support import PACKAGE, PATIENCE, needs_linux, python

ROOT = PACKAGE.parent
PAGES = [PACKAGE / "README.md", ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
# A block that begins with the name of a file is one of `test_web_pages`.
SAMPLES = {
    f"{page.relative_to(ROOT)} {number}": text
    for page in PAGES
    for number, text in enumerate(re.findall(r"```python\n(.*?)```", page.read_text(), re.DOTALL))
    if not re.match(r"# \S+\.py\n", text)
}
# A fragment gets a node. A sample that runs for a second without an error is a service, and passes.
RUN = """
import os, sys, threading, hatk
names = {"__name__": "__main__"}
if "hatk.connect(" not in sys.argv[1]:
    names.update(hatk=hatk, node=hatk.connect().__enter__())
threading.Timer(1, os._exit, [0]).start()
try:
    exec(sys.argv[1], names)
except BaseException:
    sys.excepthook(*sys.exc_info())
    os._exit(1)
os._exit(0)
"""


@needs_linux
@pytest.mark.parametrize("name", SAMPLES)
def test_a_sample_of_the_manual_runs(name, tmp_path):
    text = SAMPLES[name].replace("local:///tmp/", f"local://{tmp_path}/")
    settings = {**os.environ, "HA_URL": f"local://{tmp_path}/ha.db", "HA_NODE": "node-1"}
    settings["SECOND_URL"] = f"local://{tmp_path}/second.db"
    with python("-c", RUN, text, env=settings, cwd=tmp_path) as process:
        assert process.wait(PATIENCE) == 0


def test_the_example_daemon_is_replaced_when_it_is_killed_and_stops_in_good_order(local):
    def daemon(node):
        settings = {"HA_URL": local.url, "HA_NAMESPACE": local.namespace, "HA_NODE": node}
        return python(PACKAGE / "examples/sensors.py", env={**os.environ, **settings})

    def read_until(process, *words):
        for word in words:
            assert any(word in line for line in process.stdout), word

    with daemon("a") as first:
        read_until(first, "leading", "delivered")
        with daemon("b") as second:
            read_until(second, "polling")
            first.kill()
            read_until(second, "leading", "delivered")
            second.send_signal(signal.SIGTERM)
            assert second.wait(PATIENCE) == 0
    assert local.open().inspect.node("b") is None
