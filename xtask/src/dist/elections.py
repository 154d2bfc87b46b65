"""Lets the wheel, the archive and the Debian package each lead an election, one after the other."""

import glob
import os
import re
import subprocess
import sys
from pathlib import Path

GLIBC = sys.argv[1]
URL = "local:///tmp/ha.db"
PRINT_TOKEN = [sys.executable, "-c", "import os; print(os.environ['HA_TOKEN'])"]
LEAD = f"""
import hatk
with hatk.connect({URL!r}, node="wheel") as node, node.election("trial").campaign() as term:
    print(term.token)
"""


def token(*command: str) -> int:
    output = subprocess.check_output(command, timeout=120)
    print(f"{command[0]} has led with token {int(output)}")
    return int(output)


def numbers(text: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", text)]


assert os.confstr("CS_GNU_LIBC_VERSION") == f"glibc {GLIBC}"
assert not [tool for name in ("cc", "gcc", "rustc") for tool in glob.glob(f"/*/bin/{name}")]
needed = Path("/tmp/depends").read_text().split(">=")[1].split(")")[0]
assert numbers(needed) <= numbers(GLIBC), f"the Debian package needs glibc {needed}"

install = ["install", "--quiet", "--no-index", "--no-compile", "--root-user-action=ignore"]
subprocess.check_call([sys.executable, "-m", "pip", *install, *glob.glob("/tmp/*.whl")])
tokens = [token(sys.executable, "-c", LEAD)]
for hactl in ("/usr/local/bin/hactl", "/deb/usr/bin/hactl"):
    tokens.append(token(hactl, "--url", URL, "run", "--lead", "trial", "--", *PRINT_TOKEN))
assert tokens == sorted(set(tokens)), tokens

# The root has no cluster. A build without the backend would name the missing feature instead.
connect = "import hatk\nwith hatk.connect('kubernetes://'): pass"
for command in ([sys.executable, "-c", connect], [hactl, "--url", "kubernetes://", "status"]):
    said = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False).stderr
    assert "set KUBECONFIG" in said, said
