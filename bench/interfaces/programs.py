"""The programs for Python that the rows start: programs.py NAME ARGUMENT..."""

import json
import sys
from contextlib import contextmanager
from pathlib import Path
from threading import Event, Thread
from time import perf_counter, process_time


def package(root):
    sys.path.insert(0, f"{root}/python")
    import odradek

    # A wheel has the npm package inside.
    odradek._program.PACKAGE = Path(root)
    return odradek


def controls(root, url):
    return package(root).Controls(url)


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


def starts(root, kind, count):
    start = package(root).start_broker
    if kind == "container":
        from odradek.testcontainers import KafkaContainer as start
    for _ in range(int(count)):
        with start():
            pass


def billing(address, stop):
    from confluent_kafka import Consumer, Producer

    consumer = Consumer({"bootstrap.servers": address, "group.id": "billing", "auto.offset.reset": "earliest"})
    producer = Producer({"bootstrap.servers": address})
    consumer.subscribe(["orders"])
    while not stop.is_set():
        if (message := consumer.poll(0.1)) and not message.error():
            producer.produce("invoices", message.value(), message.key())
            producer.flush()
            consumer.commit(message, asynchronous=False)
    consumer.close()


def suite(root, mode, count, result):
    """Runs tests like the recipe of docs/python.md, and writes the seconds that they take to a file."""
    with package(root).start_broker(topics=["orders", "invoices"]) as broker:
        stop = Event()
        service = Thread(target=billing, args=(broker.bootstrap_servers, stop), daemon=True)
        service.start()
        broker.wait_for_group("billing")
        before = perf_counter()
        for number in range(int(count)):
            with broker.use(services=["billing"], **({"idle": {"billing": True}} if mode == "idle" else {})):
                broker.produce("orders", [{"value": {"id": number}}])
                broker.wait_for_idle()
                assert [invoice.json() for invoice in broker.messages("invoices")] == [{"id": number}]
        Path(result).write_text(str(perf_counter() - before))
        stop.set()
        service.join()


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
