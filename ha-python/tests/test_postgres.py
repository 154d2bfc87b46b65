"""PostgreSQL as the store, and the effects that happen once. The full tier runs all tests on it."""

import runpy

import psycopg
import pytest
from tooz import coordination

import hatk
from support import PACKAGE, PATIENCE, output_of, tooz_url

EXAMPLE = PACKAGE / "examples/once.py"


def invoices_of(url, order):
    with psycopg.connect(url) as database:
        return len(database.execute("select from invoices where order_id = %s", [order]).fetchall())


def test_the_program_of_the_guide_bills_each_order_once(postgres):
    for _ in range(2):
        order, _, status = output_of(EXAMPLE, postgres.url).removeprefix("order ").partition(":")
        assert "done" in status and invoices_of(postgres.url, int(order)) == 1


def test_its_handler_writes_no_second_invoice_and_none_without_its_claim(postgres):
    example, url = runpy.run_path(str(EXAMPLE)), postgres.url
    with hatk.connect(url, namespace="shop", ttl=PATIENCE) as node:
        with psycopg.connect(url) as database:
            database.execute(example["TABLES"])
        order, billing = example["place_order"](url, 500), node.work_set("billing")
        stale = billing.next(PATIENCE)
        stale.release()
        with pytest.raises(psycopg.Error) as raised:
            example["bill"](url, stale)
        assert (raised.value.sqlstate, invoices_of(url, order)) == ("HA001", 0)

        unreported = billing.next(PATIENCE)
        example["bill"](url, unreported)
        unreported.release()
        with billing.next(PATIENCE) as again:
            example["bill"](url, again)
        assert (again.payload, invoices_of(url, order)) == (order, 1)


def test_a_transaction_does_not_commit_once_its_lock_has_another_holder(postgres):
    grant = postgres.open().mutex("prices").acquire()
    with pytest.raises(psycopg.Error) as raised, psycopg.connect(postgres.url) as database:
        database.execute("select ha.check_fence(%s, %s)", [postgres.namespace, grant.fence])
        grant.release()
        successor = postgres.open().mutex("prices").acquire(PATIENCE)
    assert raised.value.sqlstate == "HA001" and successor.token > grant.token


@pytest.mark.parametrize("scheme", ["postgres", "postgresql"])
def test_coordinators_of_tooz_meet_in_the_database(postgres, scheme):
    url = tooz_url(postgres).replace("postgres:", f"{scheme}:")
    one, other = (coordination.get_coordinator(url, name, ttl=PATIENCE) for name in (b"1", b"2"))
    one.start()
    other.start()
    one.join_group_create(b"workers")
    with one.get_lock(b"deploy"):
        assert not other.get_lock(b"deploy").acquire(blocking=False)
    assert other.get_members(b"workers").get() == {b"1"}
    one.stop()
    other.stop()
