"""A plugin of pytest that lists the tests which only timed out. `cargo xtask` retries no others."""

import subprocess

import pytest


class TimedOut(Exception):
    """A wait has expired. Only the helpers that wait raise it."""


_TIMEOUTS = (TimedOut, subprocess.TimeoutExpired)
# The errors of the running test, including those that a thread, a task or a handler has swallowed.
_errors = []
# For each failed test, whether all its errors were timeouts.
_is_marked = {}


def record(error):
    """Makes a timeout of the running test final, unless `error` is a timeout too."""
    _errors.append(error)


class _Recorded(AssertionError):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        record(self)


def pytest_configure(config):
    config.addinivalue_line("markers", "final: a timeout can show a second holder, so it is final")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    _errors.clear()
    # pytest rewrites each `assert` to raise this name, so no failed one goes unnoticed.
    item.module.AssertionError = _Recorded


def _follows_an_assertion(error):
    while error is not None and not isinstance(error, (AssertionError, pytest.fail.Exception)):
        error = error.__context__
    return error is not None


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    if report.failed:
        record(call.excinfo.value if call.excinfo else AssertionError(report.longrepr))
    if report.failed or item.nodeid in _is_marked:
        others = [
            it for it in _errors if not isinstance(it, _TIMEOUTS) or _follows_an_assertion(it)
        ]
        _is_marked[item.nodeid] = not others and not item.get_closest_marker("final")
        if others and len(_errors) > 1:
            report.sections.append(("errors that are no timeouts", "\n".join(map(repr, others))))
    return report


def pytest_sessionfinish(session, exitstatus):
    if exitstatus == pytest.ExitCode.TESTS_FAILED and hasattr(session.config, "cache"):
        session.config.cache.set("timeouts/marked", _is_marked)
