"""The URLs of MySQL and MariaDB. The full check runs the other tests on that store too."""

import pytest
from tooz import coordination

from support import PATIENCE, tooz_url


@pytest.mark.parametrize("scheme", ["mariadb", "mysql+pymysql"])
def test_coordinators_of_tooz_meet_in_the_database_of_an_openstack_service(cluster_of, scheme):
    cluster = cluster_of("mysql")
    url = tooz_url(cluster).replace("mysql:", f"{scheme}:") + "&charset=utf8"
    one, other = (coordination.get_coordinator(url, name, ttl=PATIENCE) for name in (b"1", b"2"))
    one.start()
    other.start()
    one.join_group_create(b"workers")
    with one.get_lock(b"deploy"):
        assert not other.get_lock(b"deploy").acquire(blocking=False)
        assert other.get_lock(b"Deploy").acquire(blocking=False)
    assert other.get_members(b"workers").get() == {b"1"}
    one.stop()
    other.stop()
