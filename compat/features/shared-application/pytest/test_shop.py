"""The shop of ../suites.js on confluent-kafka. compat/packages/pip tests the start of a broker from Python."""

import os
import threading

import pytest
from confluent_kafka import Consumer, Producer
from odradek import Controls

STAGES = [("checking", "orders", "accepted"), ("billing", "accepted", "invoices"), ("shipping", "invoices", "parcels")]
SERVERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
broker = Controls(os.environ["ODRADEK_CONTROLS"])


def run_stage(group, source, target, stopping):
    # The settings of docs/testing.md.
    commits = {"auto.commit.interval.ms": 100, "enable.auto.offset.store": False}
    consumer, producer = Consumer(SERVERS | commits | {"group.id": group}), Producer(SERVERS)
    consumer.subscribe([source])
    while not stopping.is_set():
        message = consumer.poll(0.1)
        if message is None or message.error():
            continue
        if group != os.environ["FILTERING_STAGE"] or not message.value().startswith(b"cancelled"):
            producer.produce(target, message.value())
            producer.flush()
        consumer.store_offsets(message)
    consumer.close()


def members():
    return [broker.wait_for_group(group, service=True, timeout=60)["members"] for group, _, _ in STAGES]


@pytest.fixture(scope="session", autouse=True)
def shop():
    stopping = threading.Event()
    threads = [threading.Thread(target=run_stage, args=(*stage, stopping), daemon=True) for stage in STAGES]
    for thread in threads:
        thread.start()
    first = members()
    yield
    last = members()
    stopping.set()
    for thread in threads:
        thread.join()
    assert last == first


@pytest.mark.parametrize("order", os.environ["ORDERS"].split(","))
def test_order(order):
    broker.clear()
    broker.produce("orders", [{"key": order, "value": order}])
    broker.wait_for_idle(timeout=60)
    assert [event for group, _, _ in STAGES for event in broker.activity.group_events(group)] == []
    assert [one.value.decode() for one in broker.messages("parcels")] == ([order] if order.startswith("paid") else [])
