"""The decisions of the scripts for StackStorm, without StackStorm. The soak runs them with the real one."""

import contextlib
import importlib.util
import json
import os
import signal
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

EXAMPLE = Path(__file__).resolve().parents[1] / "stackstorm"


def load(name):
    spec = importlib.util.spec_from_file_location(name.replace("-", "_"), EXAMPLE / f"{name}.py")
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def until(condition):
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


@pytest.fixture
def ha(tmp_path):
    module = load("st2-ha")
    module.HOST = "a"
    module.STATE = module.DEFAULTS = module.PROGRAMS = tmp_path
    module.TASKS = tmp_path / "st2.toml"
    module.LOOK_SECONDS = 0.01
    module.all_runners = module.runners
    module.runners = module.executions = list
    return module


@pytest.fixture
def start():
    started = []

    def start(*command, **options):
        started.append(subprocess.Popen(command, start_new_session=True, **options))
        return started[-1]

    yield start
    for process in started:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


@pytest.fixture
def systemctl(ha):
    calls = []

    def note(command, **_):
        calls.append(command[2:])

    ha.subprocess = SimpleNamespace(run=note, Popen=note)
    return calls


# The checks.


def test_a_service_gets_the_variables_and_arguments_of_its_own_unit(ha, tmp_path):
    (tmp_path / "st2timersengine").write_text('# A=1\nST2_DATABASE__HOST=db\nDAEMON_ARGS="--config-file /a \\\n --debug"\n')
    command, variables = ha.launch_of("st2timersengine")
    assert command[1:] == ["--config-file", "/a", "--debug"]
    assert variables["ST2_DATABASE__HOST"] == "db" and "A" not in variables


def test_a_check_takes_only_a_fresh_answer_of_the_watcher(ha, tmp_path):
    ha.servers_problem = lambda: "its own answer"
    (tmp_path / "servers").write_text("that of the watcher")
    with pytest.raises(ha.Problem, match="watcher"):
        ha.servers()
    os.utime(tmp_path / "servers", (0, 0))
    with pytest.raises(ha.Problem, match="its own"):
        ha.servers()


def test_an_attempt_ends_in_time_and_shows_no_password(ha):
    assert "no answer" in ha.attempt("wait", lambda: time.sleep(30), 0.05)
    assert ha.describe(OSError("amqp://st2:se@cret@broker/ is away")) == "OSError: amqp://broker/ is away"


def test_a_timers_engine_runs_only_while_it_fires(ha):
    ha.FIRST_TICK_SECONDS = ha.SILENCE_SECONDS = 50
    now = [0]

    def has_next(_):
        now[0] += 1
        assert now[0] < 1000
        return now[0] <= 300 and now[0] % 15 == 0

    ha.time = SimpleNamespace(monotonic=lambda: now[0])
    ha.Ticks.has_next = has_next
    ha.broker_count = ha.keep_heartbeat = int
    ha.launch_of = lambda _: (["sleep", "60"], dict(os.environ))
    with pytest.raises(ha.Problem, match="stopped firing"):
        ha.timers_engine()
    assert now == [351]


# Sensors.

SENSOR_BASE = """
from time import sleep as plain_sleep
def sleep(): plain_sleep(PAUSE)
def run(poll):
    for _ in range(ROUNDS):
        poll()
        sleep()
"""


def test_the_watchdog_ends_only_a_poll_that_hangs(tmp_path, start):
    (tmp_path / "st2reactor/sensor").mkdir(parents=True)
    (tmp_path / "st2reactor/sensor/base.py").write_text(SENSOR_BASE)
    (tmp_path / "greenlet.py").write_text("gr_frame = None\ndef getcurrent(): return __import__('greenlet')\n")
    (tmp_path / "sitecustomize.py").symlink_to(EXAMPLE / "st2-sensor-watchdog.py")
    (tmp_path / "sensor_wrapper.py").write_text("import io, sys, time\nsys.stderr = io.StringIO()\nfrom st2reactor.sensor import base\nexec(sys.argv[1])\n")
    sensors = {
        "hung": "base.ROUNDS, base.PAUSE = 1, 0; base.run(lambda: time.sleep(30))",
        "always polling": "base.ROUNDS, base.PAUSE = 35, 0; base.run(lambda: time.sleep(0.1))",
        "with a long pause": "base.ROUNDS, base.PAUSE = 1, 3.5; base.run(lambda: None)",
        "passive": "def poll(): time.sleep(3.5)\ndef run(): poll()\nrun()",
    }
    options = {"env": {"PYTHONPATH": str(tmp_path), "ST2_HA_POLL_SECONDS": "1"}, "cwd": tmp_path, "stderr": subprocess.PIPE}
    processes = {name: start(sys.executable, "-B", "sensor_wrapper.py", code, **options) for name, code in sensors.items()}
    errors = {name: it.communicate(timeout=60)[1].decode() for name, it in processes.items()}
    assert [name for name, it in processes.items() if it.returncode] == ["hung"], errors
    assert "<lambda>" in errors["hung"] and "has not returned in 1 s" in errors["hung"]


def test_a_frozen_sensor_is_found_and_ended(ha):
    ha.FROZEN_SECONDS = 1
    with ha.running(["sh", "-c", "sleep 60 & wait"], dict(os.environ)) as container:
        until(lambda: ha.children_of(container.pid))
        [sensor] = ha.children_of(container.pid)
        deadline = time.monotonic() + 1.2
        assert ha.supervise(container, lambda: time.monotonic() > deadline) == ""
        sensor.signal(signal.SIGSTOP)
        assert "frozen" in ha.supervise(container, lambda: time.monotonic() > deadline + 20)
    until(lambda: not sensor.state())


def test_a_container_without_its_sensor_has_failed(ha):
    ha.SPAWN_SECONDS = 0.1
    deadline = time.monotonic() + 20
    with ha.running(["sleep", "60"], dict(os.environ)) as container:
        assert "not started" in ha.supervise(container, lambda: time.monotonic() > deadline)


def test_each_sensor_can_have_its_own_limit(ha):
    limits = ["60", "a.Slow=0"]
    assert [ha.poll_seconds(name, limits) for name in ("a.Slow", "a.Fast")] == [0, 60]
    with pytest.raises(ha.Problem, match="5m"):
        ha.poll_seconds("a.Fast", ["5m"])


def test_only_the_sensors_of_a_changed_configuration_get_a_new_version(ha):
    sensors = [{"ref": "a.One", "pack": "a"}, {"ref": "b.One", "pack": "b"}]
    configs = [{"pack": "a", "values": {"token": "old"}}, {"pack": "b", "values": {"token": "{{ st2kv.system.token }}"}}]
    datastore = {"token": "old"}
    ha.database = lambda: SimpleNamespace(sensor_type_d_b=SimpleNamespace(find=lambda _: sensors), config_d_b=SimpleNamespace(find=lambda _: configs))
    ha.st2 = lambda _: SimpleNamespace(ContentPackConfigLoader=lambda _: SimpleNamespace(get_config=datastore.copy))
    ha.Fingerprints.DATASTORE_SECONDS = 0
    ha.Fingerprints().update()

    def restarted_by(change):
        before = {it["ref"]: ha.version_of(it["ref"]) for it in sensors}
        change()
        # A new watcher has to find the same.
        ha.Fingerprints().update()
        return [name for name, version in before.items() if ha.version_of(name) != version]

    assert restarted_by(lambda: None) == []
    assert restarted_by(lambda: configs[0]["values"].update(token="new")) == ["a.One"]
    assert restarted_by(lambda: datastore.update(token="new")) == ["b.One"]
    assert restarted_by(lambda: sensors[0].update(poll_interval=9)) == ["a.One"]
    assert restarted_by(lambda: ha.restart("b")) == ["b.One"]


# The repair after an outage of RabbitMQ.


def execution(ha, age=100, **changes):
    return replace(ha.Execution("id", "running", "running", "a", 7, time.time() - age, timeout=60), **changes)


def recover(ha, *answers):
    """Runs one `recover`, with a round for each pair of the seconds that have passed and whether the broker answers."""
    now = [1000.0]
    problems = []

    def rounds(_):
        for seconds, is_up in answers:
            now[0] += seconds
            problems.append("" if is_up else "away")
            yield

    ha.time = SimpleNamespace(monotonic=lambda: now[0], time=time.time)
    ha.rounds = rounds
    ha.load_database_code = ha.try_database = str
    ha.try_broker = lambda _: problems[-1]
    ha.recover()


def test_only_a_long_outage_restarts_the_publishers_and_never_all_runners(ha, systemctl):
    recover(ha, (2, True), (2, False), (2, True), (2, True))
    assert systemctl == []
    recover(ha, (2, True), (2, False), (20, True), (2, True))
    assert systemctl == [["try-restart", "st2api", "st2rulesengine", "st2scheduler", "st2notifier"], ["restart-engine"]]


def test_a_repair_outlasts_a_restart_of_hactl(ha, systemctl):
    recover(ha, (2, True), (2, False))
    recover(ha, (60, True))
    assert systemctl.count(["restart-engine"]) == 1


def test_a_workflow_engine_is_never_the_last_when_it_restarts(ha, systemctl):
    ha.settings = lambda: SimpleNamespace(coordination=SimpleNamespace(service_registry=True))
    ha.st2 = lambda _: SimpleNamespace(
        register_service_in_service_registry=lambda group, _: systemctl.append(["join", group]),
        deregister_service=lambda group: systemctl.append(["leave", group]),
        teardown=int,
    )
    ha.restart_engine()
    assert systemctl == [["join", "workflow_engine"], ["st2workflowengine"], ["leave", "workflow_engine"]]


@pytest.mark.parametrize(
    ("changes", "is_busy"),
    [
        ({}, True),
        ({"pid": 8}, False),
        ({"host": "b"}, False),
        ({"age": 1000}, False),
        ({"age": 1000, "timeout": float("inf")}, True),
        ({"is_orquesta": True}, False),
        ({"is_orquesta": True, "age": 1}, True),
        ({"status": "succeeded"}, True),
        ({"status": "succeeded", "recorded_status": "succeeded", "age": 1}, True),
        ({"status": "scheduled", "recorded_status": "scheduled", "host": None, "pid": None, "age": 0}, True),
        ({"host": "b", "was_resumed": True}, True),
    ],
)
def test_a_runner_is_busy_while_it_may_have_work(ha, changes, is_busy):
    ha.ROUND_SECONDS = 10
    assert ha.Workload().is_busy(7, [execution(ha, **changes)]) == is_busy


def test_a_runner_that_cannot_publish_is_busy_only_with_its_earlier_actions(ha):
    workload, spoilt = ha.Workload(), execution(ha, recorded_status="scheduled")
    assert workload.is_busy(7, [spoilt])
    workload.disagreeing[spoilt] -= ha.SETTLE_SECONDS + 1
    assert workload.is_busy(7, [spoilt, execution(ha, id="healthy")])
    assert not workload.is_busy(7, [spoilt, replace(spoilt, id="next")])


def test_a_runner_that_has_broken_in_the_outage_restarts_at_its_end(ha, start, systemctl):
    runner = start("sleep", "60", env={**os.environ, "WORKERID": "3"})
    until(lambda: "WORKERID=3" in ha.Process(runner.pid, 0).words("environ"))
    unpublished = execution(ha, pid=runner.pid, status="succeeded")
    ha.executions = lambda: [unpublished]
    ha.runners = lambda: [it for it in ha.children_of(os.getpid()) if it.pid == runner.pid]
    recover(ha, (2, True), (2, False), (30, True))
    assert ["restart", "st2actionrunner@3"] in systemctl


def test_a_runner_restarts_only_after_its_action(ha, tmp_path, start, systemctl):
    (tmp_path / "st2actionrunner").write_text("head -n1; exec sleep 60")
    runner = start("sh", tmp_path / "st2actionrunner", stdin=subprocess.PIPE, env={**os.environ, "WORKERID": "3"})
    until(lambda: ha.children_of(runner.pid))
    [process] = [it for it in ha.all_runners() if it.pid == runner.pid]
    ha.runners = lambda: [process]
    ha.restart_services()
    systemctl.clear()

    ha.restart_idle_runners(ha.Workload())
    runner.stdin.close()
    until(lambda: not ha.children_of(runner.pid))
    # It takes an action without a child process, just after the first look.
    ha.executions = iter([[], [execution(ha, pid=runner.pid)]]).__next__
    ha.restart_idle_runners(ha.Workload())
    until(lambda: process.state() == "S")
    assert systemctl == []

    ha.executions = list
    for _ in range(2):
        ha.restart_idle_runners(ha.Workload())
    assert systemctl == [["restart", "st2actionrunner@3"]]


# Executions without a runner.


@pytest.mark.parametrize(
    ("changes", "signs", "is_orphan"),
    [
        ({}, {}, True),
        ({}, {"hosts": {"a": True, "b": False}}, False),
        ({}, {"consumers": {"b": 1}}, False),
        ({}, {"consumers": {"b": None}}, False),
        ({}, {"registered": {"b_7"}}, False),
        ({}, {"hosts": {}}, False),
        ({}, {"hosts": {"0": True, "a": True}}, False),
        ({}, {"hosts": {"0": False, "a": True}}, True),
        ({"is_orquesta": True}, {}, False),
        ({"was_resumed": True}, {}, False),
        ({"host": "a"}, {}, False),
        ({"host": "a", "pid": 8}, {}, True),
        ({"host": "a", "pid": 8}, {"consumers": {"a": 2}}, False),
        ({"host": "a", "age": 2000}, {}, True),
    ],
)
def test_an_orphan_has_no_sign_of_its_runner(ha, changes, signs, is_orphan):
    """This is the host `a`, whose only runner has the id 7 and is 1000 s old. The host `b` is dead."""
    ha.executions = lambda: [execution(ha, **{"host": "b", **changes})]
    ha.read_signs = lambda _: ha.Signs(**{"hosts": {"a": True}, "registered": set(), "consumers": {"a": 1, "b": 0}, **signs})
    ha.runners = lambda: [ha.Process(7, 0)]
    ha.birth_of = lambda _: time.time() - 1000
    assert bool(ha.orphans()) == is_orphan


@pytest.mark.parametrize("interruption", ["none", "sign", "outage", "pause"])
def test_the_time_of_an_orphan_begins_again_after_an_interruption(ha, interruption):
    now, silence = [0], ha.Silence(60)
    ha.time = SimpleNamespace(monotonic=lambda: now[0])

    def look(seconds, orphans=lambda: {"id"}):
        now[0] += seconds
        ha.orphans = orphans
        return silence.look()

    assert look(0) == look(30) == []
    with contextlib.suppress(ZeroDivisionError):
        look(*{"none": [10], "sign": [10, set], "outage": [10, lambda: 1 / 0], "pause": [50]}[interruption])
    assert look(20) == (["id"] if interruption == "none" else [])
    assert look(30) + look(30) != []


def test_a_store_that_was_emptied_gives_no_signs(ha):
    ha.hactl = lambda *_: {"recovering": True, "groups": [{"members": [{"node": "a/st2", "ready": True}]}]}
    with pytest.raises(ha.Problem, match="emptied"):
        ha.read_signs({"b"})


# The records of packs.


class Collection(list):
    def find(self):
        return [dict(it) for it in self]

    def find_one(self, query):
        return next((it for it in self if query.items() <= it.items()), None)

    def delete_one(self, query):
        self[:] = [it for it in self if not query.items() <= it.items()]

    def replace_one(self, query, document, upsert):
        self.delete_one(query)
        self.append(dict(document))

    insert_one = list.append


class Site:
    """Has rules in the pack `p`. A registration copies a file into the database, as StackStorm's does."""

    def __init__(self, folder):
        self.module = load("st2-records")
        self.version = folder / "version"
        self.module.PACKS = folder / "packs"
        self.rules = Collection()
        self.database = {"rule_d_b": self.rules, self.module.NOTES: Collection(), self.module.REPLACED: Collection()}
        self.module.load = lambda file: json.loads(file.read_text())
        self.module.register_pack = lambda _: None
        self.module.register_file = self.register
        self.module.delete_record = lambda _, record_id: self.rules.delete_one({"_id": record_id})

    def register(self, _, pack, file, enabled=None):
        content = json.loads(file.read_text())
        if content["text"] == "broken":
            raise ValueError("a broken rule")
        content.update(_id=content["name"], pack=pack, metadata_file=f"rules/{file.name}")
        self.rules.replace_one({"_id": content["name"]}, content if enabled is None else {**content, "enabled": enabled}, True)

    @staticmethod
    def write(folder, rules):
        (folder / "p/rules").mkdir(parents=True, exist_ok=True)
        (folder / "p/pack.yaml").touch()
        for old in folder.glob("p/rules/*"):
            old.unlink()
        for name, text in rules.items():
            (folder / f"p/rules/{name}.yaml").write_text(json.dumps({"name": name, "text": text, "enabled": text != "off"}))

    def publish(self, *replace, **rules):
        self.write(self.version, rules)
        self.module.main(self.database, "check", str(self.version), *replace)
        self.write(self.module.PACKS, rules)
        self.module.main(self.database, "register", str(self.version))

    def rule(self, name):
        return self.rules.find_one({"name": name})

    def texts(self):
        return {it["name"]: it["text"] for it in self.rules}


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_a_version_changes_and_deletes_only_its_own_records(site):
    site.publish(changed="1", deleted="1", edited="1", removed="1")
    site.rule("edited")["text"] = "by a user"
    site.rules.delete_one({"name": "deleted"})
    site.rules.append({"_id": 1, "pack": "p", "name": "of another host", "text": "1", "metadata_file": "rules/other.yaml"})
    site.publish(changed="2", deleted="1", edited="1")
    assert site.texts() == {"changed": "2", "edited": "by a user", "of another host": "1"}


def test_a_disabled_rule_stays_so_until_its_file_changes_that_value(site):
    site.publish(rule="1")
    site.rule("rule")["enabled"] = False
    site.publish(rule="2")
    assert (site.rule("rule")["text"], site.rule("rule")["enabled"]) == ("2", False)
    site.publish(rule="off")
    site.publish(rule="3")
    assert site.rule("rule")["enabled"]


@pytest.mark.parametrize("version", [{"edited": "2"}, {}, {"edited": "1", "created": "1"}, {"edited": "1", "namesake": "1"}])
def test_a_version_that_would_replace_a_change_needs_its_name(site, version, capsys):
    site.publish(edited="1")
    site.rule("edited")["text"] = "by a user"
    site.rules.append({"_id": "created", "pack": "p", "name": "created", "text": "by a user"})
    site.rules.append({"_id": 1, "pack": "default", "name": "namesake", "text": "by a user"})
    with pytest.raises(SystemExit, match="would replace"):
        site.publish(**version)
    assert list(site.texts().values()) == ["by a user"] * 3
    site.publish(capsys.readouterr().out.split()[-1], **version)
    assert list(site.texts().values()).count("by a user") == 2
    assert "by a user" in site.database[site.module.REPLACED][0]["record"]


def test_the_first_version_keeps_what_was_registered_before_even_if_it_fails(site):
    site.write(site.module.PACKS, {"earlier": "1"})
    site.register(None, "p", site.module.PACKS / "p/rules/earlier.yaml")
    site.rule("earlier")["text"] = "by a user"
    with pytest.raises(ValueError, match="broken"):
        site.publish(earlier="1", new="1", wrong="broken")
    site.publish()
    assert site.texts() == {"earlier": "by a user"}
