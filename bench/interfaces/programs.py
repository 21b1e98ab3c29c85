"""The programs for Python that the rows start: programs.py NAME ARGUMENT..."""

import json
import sys
from contextlib import contextmanager
from pathlib import Path
from time import process_time


def controls(root, url):
    sys.path.insert(0, f"{root}/python")
    from odradek import Controls

    return Controls(url)


@contextmanager
def timed_orders(result):
    """Gives the keys and values on the standard input, and writes the CPU seconds after their parsing to a file."""
    orders = [(key, json.loads(text)) for key, text in (line.split("|") for line in sys.stdin)]
    before = process_time()
    yield orders
    Path(result).write_text(str(process_time() - before))


def produce(root, url, result):
    with timed_orders(result) as orders:
        # One call takes at most 32 MiB.
        for start in range(0, len(orders), 100_000):
            records = [{"key": key, "value": order} for key, order in orders[start : start + 100_000]]
            controls(root, url).produce("orders", records)


def messages(root, url, count):
    assert len(controls(root, url).messages("orders")) == int(count)


def peer_produce(address, result):
    with timed_orders(result) as orders:
        from confluent_kafka import Producer

        producer = Producer({"bootstrap.servers": address, "queue.buffering.max.messages": 0})
        for key, order in orders:
            producer.produce("orders", json.dumps(order), key)
        assert producer.flush() == 0


def peer_messages(address, count):
    from confluent_kafka import Consumer, TopicPartition

    consumer = Consumer({"bootstrap.servers": address, "group.id": "peer"})
    consumer.assign([TopicPartition("orders", 0, 0)])
    values = []
    while len(values) < int(count):
        values += [message.value() for message in consumer.consume(min(10_000, int(count) - len(values)))]


globals()[sys.argv[1]](*sys.argv[2:])
