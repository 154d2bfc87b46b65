import pytest

import hatk
from hatk.testing import Cluster
from support import PATIENCE, in_thread, until


@pytest.fixture
def stores():
    with Cluster() as first, Cluster() as second:
        yield first, second


def election_of(stores, name):
    node, second = (store.connect(name, ttl=2) for store in stores)
    return node, node.election("database", second_store=second)


def causes(node):
    return [stall.cause for stall in node.health().stalls]


def test_a_leader_outlasts_an_outage_of_each_store(stores):
    leader, election = election_of(stores, "a")
    standby, other = election_of(stores[::-1], "b")
    term = election.campaign(PATIENCE)
    waiting = in_thread(other.campaign)
    for away, watcher in zip(stores, [standby, leader]):
        away.cut("a")
        until(lambda: causes(leader) == ["no-failover"])
        term.sleep(4)
        assert other.leader(PATIENCE) == hatk.Leader("a", None, term.token)
        with pytest.raises(hatk.Conflict, match="no node could lead"):
            watcher.steer().hand_over("database")
        away.heal("a")
        until(lambda: not causes(leader))
    assert not waiting.done()
    term.release()
    with waiting.result(PATIENCE) as successor:
        assert successor.token > term.token
        assert successor.predecessor == hatk.Predecessor("a", "released")


def test_one_store_alone_is_refused_until_the_election_is_unpaired(stores):
    node, election = election_of(stores, "a")
    election.campaign(PATIENCE).release()
    with pytest.raises(hatk.Error, match="second store"):
        node.election("database").campaign(PATIENCE)
    node.steer().unpair("database")
    node.election("database").campaign(PATIENCE).release()


def test_a_url_or_another_name_is_no_second_store(stores):
    node = stores[0].connect("a")
    with pytest.raises(TypeError, match="not a URL"):
        node.election("database", second_store="memory:")
    with pytest.raises(hatk.InvalidInput, match="one node name"):
        node.election("database", second_store=stores[1].connect("b"))
