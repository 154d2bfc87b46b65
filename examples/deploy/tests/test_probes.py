"""The probes of Congress and Cloudify must not have a healthy service restarted."""

import contextlib
import io
import itertools
import runpy
import sys
import urllib.error
import urllib.request
from pathlib import Path
from unittest import mock

import pytest

EXAMPLES = Path(__file__).resolve().parents[1]


@pytest.mark.parametrize(
    ("code", "body", "is_healthy"),
    [(401, b"", True), (403, b"", True), (503, b"The Keystone service is temporarily unavailable.", True), (503, b"", False), (500, b"", False)],
)
def test_a_fault_of_keystone_restarts_no_engine_of_congress(monkeypatch, code, body, is_healthy):
    for module in "congress", "congress.common", "oslo_config":
        monkeypatch.setitem(sys.modules, module, mock.Mock(cfg=mock.Mock(CONF=mock.Mock(bind_host="::", bind_port=1790))))
    opener = mock.Mock()
    opener.open.side_effect = urllib.error.HTTPError("", code, "", {}, io.BytesIO(body))
    monkeypatch.setattr(urllib.request, "build_opener", lambda _: opener)
    monkeypatch.setattr(sys, "argv", ["congress-probe", "engine"])
    with contextlib.nullcontext() if is_healthy else pytest.raises(SystemExit, match=str(code)):
        runpy.run_path(str(EXAMPLES / "congress/congress-probe.py"))
    assert opener.open.call_args.args[0].full_url == "http://[::1]:1790/v1/data-sources"


@pytest.mark.parametrize("is_writing", [True, False])
def test_an_event_writer_of_cloudify_may_have_a_backlog(is_writing):
    events = runpy.run_path(str(EXAMPLES / "cloudify/cloudify-probe.py"))["events"]
    newest = itertools.count(step=is_writing)

    def query(statement):
        if statement.startswith("DELETE"):
            return []
        return ["an execution"] if "FROM executions" in statement else [next(newest)]

    events.__globals__.update(query=query, connect_to_broker=mock.MagicMock(), time=mock.Mock(strftime=lambda *_: ""))
    with contextlib.nullcontext() if is_writing else pytest.raises(SystemExit, match="has not reached"):
        events()
