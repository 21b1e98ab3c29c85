"""A service that commits each order when its invoice is in an outbox, which a relay reads every RELAY_MS."""

import asyncio
import os
import sqlite3
import threading
from contextlib import closing

import odradek
import pytest
from confluent_kafka import Consumer, Producer

PATIENCE = 60


def connect(path):
    return closing(sqlite3.connect(path, autocommit=True))


def consume(servers, path, stopping):
    config = {"bootstrap.servers": servers, "group.id": "billing", "enable.auto.commit": False}
    with connect(path) as db, closing(Consumer(config)) as consumer:
        consumer.subscribe(["orders"])
        while not stopping.is_set():
            if (order := consumer.poll(0.1)) is not None and not order.error():
                db.execute("INSERT INTO outbox VALUES (?)", [order.value()])
                consumer.commit(order, asynchronous=False)


def relay(servers, path, stopping):
    producer = Producer({"bootstrap.servers": servers})
    with connect(path) as db:
        while not stopping.wait(int(os.environ["RELAY_MS"]) / 1000):
            for row, invoice in db.execute("SELECT rowid, invoice FROM outbox").fetchall():
                producer.produce("invoices", invoice)
                producer.flush()
                db.execute("DELETE FROM outbox WHERE rowid = ?", [row])


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    path, stopping = tmp_path_factory.mktemp("shop") / "shop.db", threading.Event()
    with connect(path) as db:
        db.execute("CREATE TABLE outbox (invoice)")

    def is_idle():
        with connect(path) as db:
            return db.execute("SELECT 1 FROM outbox").fetchone() is None

    with odradek.start_broker(topics={"orders": 1, "invoices": 1}) as broker:
        threads = [
            threading.Thread(target=one, args=(broker.bootstrap_servers, path, stopping)) for one in (consume, relay)
        ]
        for thread in threads:
            thread.start()
        yield broker, is_idle
        stopping.set()
        for thread in threads:
            thread.join()


@pytest.mark.parametrize("order", ["first", "not awaited", "last"])
def test_1_order(running, order):
    broker, is_idle = running
    with broker.use(services="billing", idle={"billing": is_idle}):
        broker.produce("orders", [order])
        if order != "not awaited":
            broker.wait_for_idle(timeout=PATIENCE)
            assert [message.value for message in broker.messages("invoices")] == [order.encode()]


def test_2_async_idle(running):
    async def test(broker, is_idle):
        async with broker.use(services="billing", idle={"billing": lambda: asyncio.to_thread(is_idle), "shop": True}):
            await broker.produce("orders", ["a lamp"])
            await broker.wait_for_idle(timeout=PATIENCE)
            assert len(await broker.messages("invoices")) == 1

    asyncio.run(test(running[0].aio, running[1]))


def test_3_hanging_idle(running):
    released = threading.Event()
    released.set()
    with running[0].use(services="billing", idle={"billing": released.wait}) as broker:
        released.clear()
        with pytest.raises(odradek.WaitTimeout, match="the idle of service billing has not answered"):
            broker.wait_for_idle(timeout=0.2)
        released.set()


def test_4_failing_idle(running):
    with running[0].use(services="billing", idle={"billing": lambda: {}["no such table"]}):
        pass
