"""The programs of the docs and the example run as they are written."""

import os
import re
import signal

import pytest

from support import PACKAGE, PATIENCE, output_of, python

PAGES = [PACKAGE / "README.md", PACKAGE / "from-tooz.md", PACKAGE.parent / "README.md"]
PROGRAMS = {
    f"{page.relative_to(PACKAGE.parent)} {number}": text
    for page in PAGES
    for number, text in enumerate(re.findall(r"```python\n(.*?)```", page.read_text(), re.DOTALL))
}


@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_of_the_docs_runs(name, tmp_path):
    text = PROGRAMS[name].replace("local:///tmp/", f"local://{tmp_path}/")
    assert output_of("-W", "ignore", "-c", text) != ""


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
