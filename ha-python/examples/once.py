"""An order and its invoice, each in one transaction with the work-set that connects them.

    pip install "psycopg[binary]"
    python once.py postgres://app@localhost/shop

The store and the tables are in the same database of PostgreSQL.
"""

import functools
import sys
import threading

import psycopg

import hatk

TABLES = """create table if not exists orders (id serial primary key, cents int not null);
            create table if not exists invoices (order_id int not null)"""


def place_order(url: str, cents: int) -> int:
    """The order and its item exist together, or not at all."""
    with psycopg.connect(url) as database:  # One transaction, which commits at the end.
        placed = database.execute("insert into orders (cents) values (%s) returning id", [cents])
        [[order]] = placed.fetchall()
        database.execute("select ha.add('shop', 'billing', %s, to_jsonb(%s))", [str(order), order])
    return int(order)


def bill(url: str, attempt: hatk.Attempt) -> None:
    """Can begin twice for an order, and writes its invoice once."""
    with psycopg.connect(url) as database:
        [[is_first]] = database.execute("select ha.complete('shop', %s)", [attempt.fence])
        # It is false if an earlier worker has written the invoice, and died before it returned.
        if is_first:
            database.execute("insert into invoices values (%s)", [attempt.payload])


def main(url: str) -> None:
    with hatk.connect(url, namespace="shop") as node:
        with psycopg.connect(url) as database:
            database.execute(TABLES)
        order = place_order(url, 1900)

        # A worker runs on any machine.
        billing = node.work_set("billing")
        worker = threading.Thread(target=billing.run, args=[functools.partial(bill, url)])
        worker.start()
        print(f"order {order}:", billing.wait_for(str(order)))
    worker.join()


if __name__ == "__main__":
    main(sys.argv[1])
