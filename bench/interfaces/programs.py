"""The programs for Python that the rows start: programs.py NAME ARGUMENT..."""

import json
import sys


def controls(root, url):
    sys.path.insert(0, f"{root}/python")
    from odradek import Controls

    return Controls(url)


def produce(root, url):
    records = [{"value": json.loads(line)} for line in sys.stdin]
    # One call takes at most 32 MiB.
    for start in range(0, len(records), 100_000):
        controls(root, url).produce("orders", records[start : start + 100_000])


def messages(root, url, count):
    assert len(controls(root, url).messages("orders")) == int(count)


def peer_produce(address):
    from confluent_kafka import Producer

    producer = Producer({"bootstrap.servers": address, "queue.buffering.max.messages": 0})
    for order in [json.loads(line) for line in sys.stdin]:
        producer.produce("orders", json.dumps(order))
    assert producer.flush() == 0


def peer_messages(address, count):
    from confluent_kafka import Consumer, TopicPartition

    consumer = Consumer({"bootstrap.servers": address, "group.id": "peer"})
    consumer.assign([TopicPartition("orders", 0, 0)])
    values = []
    while len(values) < int(count):
        values += [message.value() for message in consumer.consume(min(10_000, int(count) - len(values)))]


globals()[sys.argv[1]](*sys.argv[2:])
