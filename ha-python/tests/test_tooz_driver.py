"""What the driver promises beyond the suite of tooz."""

import signal
import subprocess
import time

import pytest
import tooz
from tooz import coordination

import hatk
import servers
from hatk.tooz_driver import LockLost
from support import (
    PATIENCE,
    ctrl_c_after,
    in_thread,
    output_of,
    program,
    python,
    queue_of,
    tooz_url,
    until,
)


@pytest.fixture
def start():
    started = []

    def start(cluster, member_id=b"member", **options):
        options = {"ttl": PATIENCE, "patience": PATIENCE, **options}
        started.append(coordination.get_coordinator(tooz_url(cluster), member_id, **options))
        started[-1].start(start_heart=True)
        return started[-1]

    yield start
    for coordinator in started:
        if coordinator.is_started:
            coordinator.stop()


@pytest.mark.parametrize("url", ["ha+memory:", "ha+memory://", "ha+memory:name"])
def test_coordinators_of_one_process_meet_in_memory(url):
    one, other = (coordination.get_coordinator(url, name) for name in ("one", "other"))
    with pytest.raises(tooz.ToozError, match="not started"):
        one.get_lock("deploy").acquire()
    one.start()
    other.start()
    with one.get_lock("deploy"):
        assert not other.get_lock(b"deploy").acquire(blocking=False)
    one.stop()
    other.stop()


def test_a_lock_has_a_token_and_any_name_and_leaves_nothing_behind(cluster, start):
    coordinator, names = start(cluster), [b"\xe9\x00", "é" * 200, "é" * 201, b"#", "a\nb"]
    locks = [coordinator.get_lock(name) for name in names]
    assert all(lock.acquire(blocking=False) for lock in locks)
    token = locks[0].token
    assert not coordinator.get_lock(names[0]).acquire(0.05)
    assert all(lock.release() for lock in locks) and locks[0].token is None
    with locks[0] as again:
        assert again.token > token
    assert all(
        coordinator.node.inspect.lock(name) is None
        for name in coordinator.node.inspect.names("lock")
    )


def test_a_lock_without_a_reference_stays_held_until_stop(local, start):
    one, other = start(local), start(local)
    one.get_lock(b"deploy").acquire()
    assert not other.get_lock(b"deploy").acquire(0.1)
    one.stop()
    assert other.get_lock(b"deploy").acquire(blocking=False)


@pytest.mark.final
def test_an_outage_shows_as_a_loss_and_as_the_error_that_services_retry(redis, start):
    coordinator, events = start(redis, ttl=2, patience=2), []
    coordinator.join_group_create(b"workers")
    coordinator.watch_elected_as_leader(b"workers", events.append)
    coordinator.watch_lost_leadership(b"workers", events.append)
    until(lambda: coordinator.run_watchers() or events)
    lock, token = coordinator.get_lock(b"deploy"), coordinator.leader_token(b"workers")
    lock.acquire()
    with redis.server.frozen():
        until(lambda: not lock.acquired)
        with pytest.raises(LockLost, match="expired"):
            lock.check()
        assert not lock.release() and coordinator.leader_token(b"workers") is None
        calls = [
            in_thread(coordinator.get_lock(b"other").acquire, blocking)
            for blocking in (True, False, 0.1)
        ]
        calls.append(in_thread(coordinator.get_members(b"workers").get))
        coordinator.run_watchers()
        for call in calls:
            assert isinstance(call.exception(PATIENCE), coordination.ToozConnectionError)
        assert events[1].reason == "expired"
    until(lambda: coordinator.node.health().session == "healthy")
    until(lambda: coordinator.run_watchers() or len(events) == 3)
    assert isinstance(events[2], coordination.LeaderElected)
    assert coordinator.leader_token(b"workers") > token and lock.acquire()
    until(lambda: coordinator.get_members(b"workers").get() == {b"member"})


def test_calls_without_a_timeout_outlast_an_outage_and_a_leader_learns_of_its_loss(
    redis, start, monkeypatch
):
    monkeypatch.setattr("hatk.tooz_driver._session._ATTEMPT", 2)
    coordinator, events = start(redis, ttl=2, patience=None), []
    coordinator.join_group_create(b"workers")
    coordinator.watch_leave_group(b"workers", print)
    coordinator.watch_elected_as_leader(b"workers", events.append)
    coordinator.watch_lost_leadership(b"workers", events.append)
    until(lambda: coordinator.run_watchers() or events)
    with redis.server.frozen():
        calls = [
            in_thread(coordinator.run_watchers),
            in_thread(coordinator.get_lock(b"deploy").acquire),
            in_thread(coordinator.get_lock(b"free").acquire, False),
            in_thread(coordinator.get_groups().get),
        ]
        until(lambda: len(events) == 2)
        with pytest.raises(coordination.OperationTimedOut):
            coordinator.get_groups().get(3)
        assert not any(call.done() for call in calls)
    assert [call.result(PATIENCE) for call in calls][1:] == [True, True, [b"workers"]]


def test_a_coordinator_stops_in_an_outage(redis, start, monkeypatch):
    monkeypatch.setattr("hatk.tooz_driver._session._ATTEMPT", 2)
    coordinator = start(redis, ttl=2, patience=None)
    coordinator.join_group_create(b"workers")
    with redis.server.frozen():
        waiting = in_thread(coordinator.get_groups().get)
        in_thread(coordinator.stop).result(PATIENCE)
        assert isinstance(waiting.exception(PATIENCE), tooz.ToozError)


def test_a_slow_store_does_not_make_a_free_lock_look_taken(redis, start):
    lock = start(redis).get_lock(b"deploy")
    with redis.server.frozen():
        acquired = in_thread(lock.acquire, 0.01)
        time.sleep(0.3)
    assert acquired.result(PATIENCE) and lock.heartbeat()


def test_an_idle_member_brings_its_group_back_after_an_empty_restart(tmp_path, server_of):
    server_of("redis")
    with servers.start("redis", tmp_path) as server:
        url = f"ha+{server.url}".removesuffix("&hold=60s")
        member = coordination.get_coordinator(url, b"member", ttl=2)
        member.start()
        ring = member.join_partitioned_group(b"pollers")
    with servers.start("redis", tmp_path, port=server.port):
        reader = coordination.get_coordinator(url, b"reader")
        reader.start()
        until(lambda: reader.get_groups().get() and reader.get_members(b"pollers").get())
        assert reader.get_member_capabilities(b"pollers", b"member").get() == {"weight": 1}
        member.run_watchers()
        assert ring.belongs_to_self("item")
        member.stop()
        reader.stop()


def test_a_waiter_outlasts_its_patience_while_the_store_is_there(local, start):
    with start(local).get_lock(b"deploy"):
        waiter = in_thread(start(local, patience=1).get_lock(b"deploy").acquire)
        time.sleep(1.5)
    assert waiter.result(PATIENCE)


@pytest.mark.parametrize("where", ["interpreter", "hub"])
def test_a_process_that_hangs_gives_up_its_locks_after_lock_timeout(redis, start, where):
    arguments = "-W", "ignore", program("hung"), tooz_url(redis), where
    with python(*arguments, stdin=subprocess.PIPE) as hung:
        assert hung.stdout.readline() == "held\n"
        with start(redis).get_lock(b"deploy")(PATIENCE):
            pass
        assert hung.communicate("x")[0] == "unhealthy False\nTrue\n"


def test_a_process_that_runs_keeps_its_locks_beyond_lock_timeout(local, start):
    lock = start(local, lock_timeout=3).get_lock(b"deploy")
    lock.acquire()
    time.sleep(3.5)
    assert lock.release()


def test_the_survivor_gets_the_whole_ring_of_a_member_that_is_killed(local, start):
    script = """
import sys, time
from tooz import coordination
coordinator = coordination.get_coordinator(sys.argv[1], "victim")
coordinator.start()
coordinator.join_partitioned_group("agents")
print("joined")
time.sleep(600)
"""
    coordinator = start(local, "survivor")
    ring = coordinator.join_partitioned_group("agents")

    def share():
        coordinator.run_watchers()
        return sum(map(ring.belongs_to_self, range(200)))

    with python("-c", script, tooz_url(local)) as victim:
        victim.stdout.readline()
        assert 0 < share() < 200
    until(lambda: share() == 200)


def test_a_member_that_another_coordinator_has_made_leave_can_join_again(local, start):
    one, twin = start(local), start(local)
    one.join_group_create(b"\xff", {"data": b"x" * 5000})
    twin.leave_group(b"\xff").get()
    with pytest.raises(coordination.MemberNotJoined):
        twin.get_member_info(b"\xff", b"member").get()
    one.join_group(b"\xff", {"data": b"y" * 5000}).get()
    assert twin.get_member_capabilities(b"\xff", b"member").get() == {"data": b"y" * 5000}


def test_of_a_join_and_a_deletion_at_once_only_one_succeeds(cluster, start):
    one, other = start(cluster), start(cluster, b"other")
    for number in range(20):
        group = b"%d" % number
        one.create_group(group).get()
        requests = [in_thread(one.join_group(group).get), in_thread(other.delete_group(group).get)]
        errors = [request.exception(PATIENCE) for request in requests]
        assert errors != [None, None]


def test_a_coordinator_can_stop_in_an_atexit_hook(local):
    script = """
import atexit, sys
from tooz import coordination
coordinator = coordination.get_coordinator(sys.argv[1], b"member")
coordinator.start()
coordinator.join_group_create(b"workers")
atexit.register(coordinator.stop)
"""
    assert output_of("-W", "ignore", "-c", script, tooz_url(local)) == ""


def take_away(cluster, kind, name, token):
    return in_thread(cluster.open().steer(PATIENCE).let_go, kind, name, token)


@pytest.mark.final
def test_a_thread_that_acquires_again_after_a_loss_holds_the_lock(local, start):
    lock = start(local).get_lock(b"deploy")
    lock.acquire()
    token = lock.token
    take_away(local, "lock", "tooz-lock:deploy", token)
    until(lambda: not lock.acquired)
    assert lock.acquire(PATIENCE) and lock.acquired and lock.token > token
    assert lock.release() and not lock.release()
    assert start(local).get_lock(b"deploy").acquire(blocking=False)


def test_threads_that_share_a_lock_release_their_own_grants(local, start):
    lock = start(local).get_lock(b"policy")
    lock.acquire(shared=True)
    token = lock.token

    def read():
        with lock(shared=True):
            return lock.token

    assert in_thread(read).result(PATIENCE) > token
    assert lock.token == token and lock.release()


def test_a_term_that_has_ended_between_two_rounds_is_not_announced(local, start):
    leader, member, tokens = start(local, b"leader"), start(local), []
    leader.create_group(b"workers").get()
    leader.watch_elected_as_leader(b"workers", lambda _: None)
    until(lambda: leader.run_watchers() or leader.leader_token(b"workers"))
    member.watch_elected_as_leader(
        b"workers", lambda _: tokens.append(member.leader_token(b"workers"))
    )
    member.run_watchers()
    events = member.node.events()
    leader.stop()
    granted = next(event for event in events if event.kind == "granted")
    take_away(local, "election", granted.details["name"], granted.details["token"])
    next(event for event in events if event.kind == "ended")
    until(lambda: member.run_watchers() or tokens)
    assert tokens[0] > granted.details["token"]


def test_a_frozen_holder_finds_its_lock_lost_once_another_one_has_it(redis, start):
    script = """
import logging, sys
from tooz import coordination
logging.disable()
coordinator = coordination.get_coordinator(sys.argv[1], b"holder", ttl=2)
coordinator.start()
lock = coordinator.get_lock(b"deploy")
print(lock.acquire())
input()
print(lock.acquired, lock.release())
"""
    with python("-W", "ignore", "-c", script, tooz_url(redis), stdin=subprocess.PIPE) as holder:
        assert holder.stdout.readline() == "True\n"
        holder.send_signal(signal.SIGSTOP)
        with start(redis).get_lock(b"deploy")(PATIENCE):
            holder.send_signal(signal.SIGCONT)
            assert holder.communicate("\n")[0] == "False False\n"


def test_ctrl_c_takes_a_waiter_out_of_the_queue(local, start):
    holder, lock = start(local), start(local).get_lock(b"deploy")
    with holder.get_lock(b"deploy"):
        ctrl_c_after(0.05, lock.acquire)
        until(lambda: queue_of(holder.node, "tooz-lock:deploy") == 1)
    assert not lock.release()


def test_the_recipes_of_the_node_wait_through_an_outage_beyond_the_patience(redis, start):
    node = start(redis, ttl=2, patience=2).node
    with redis.server.frozen():
        until(lambda: node.health().session != "healthy")
        with pytest.raises(hatk.Timeout):
            node.work_set("mails").next(3)


def test_a_refused_login_is_not_the_error_that_services_retry(server_of):
    url = server_of("redis", "--requirepass", "right").url.replace("//", "//:s3cret@")
    with pytest.raises(tooz.ToozError) as raised:
        coordination.get_coordinator(f"ha+{url}", b"member").start()
    assert type(raised.value) is tooz.ToozError and "s3cret" not in str(raised.value)


@pytest.mark.parametrize(
    ("url", "is_linearizable"),
    [
        ("ha+etcd://127.0.0.1", True),
        ("ha+redis://127.0.0.1", False),
        ("ha+postgres://127.0.0.1/app", False),
        ("ha+postgresql://127.0.0.1/app?failover=Sync", True),
        ("ha+mysql+pymysql://app@127.0.0.1/app?charset=utf8", False),
        ("ha+mariadb://app@127.0.0.1/app?failover=none", True),
    ],
)
def test_only_a_store_that_forgets_no_write_is_called_linearizable(url, is_linearizable):
    found = coordination.get_coordinator(url, b"member").CHARACTERISTICS
    assert (coordination.Characteristics.LINEARIZABLE in found) == is_linearizable


def test_a_creation_whose_answer_was_lost_succeeds(redis, start, monkeypatch):
    coordinator, create, calls = start(redis, patience=None), hatk.Collection.create, []

    def lose_first_answer(*arguments):
        calls.append(create(*arguments))
        raise hatk.Unavailable("lost")

    monkeypatch.setattr(hatk.Collection, "create", lose_first_answer)
    coordinator.create_group(b"workers").get(PATIENCE)
    with pytest.raises(coordination.GroupAlreadyExist):
        coordinator.create_group(b"workers").get(PATIENCE)
    assert len(calls) == 1
