"""The shop for librdkafka, through confluent-kafka. Its argument names a bug; see applications.js."""

import itertools
import os
import signal
import sys
import threading
import time
import traceback
from concurrent.futures import Future
from contextlib import closing

from confluent_kafka import OFFSET_END, Consumer, KafkaException, Message, Producer, TopicPartition

BUG = sys.argv[1]
ORDER_INTERVAL = 0.08
BATCH_INTERVAL = 0.4
COMMON = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "reconnect.backoff.max.ms": 500, "log_level": 2}
# With several requests in flight, an idempotent producer can store a record twice when the leader changes:
# https://github.com/confluentinc/librdkafka/issues/4953
IDEMPOTENT = {"enable.idempotence": True, "max.in.flight": 1}
SEND_OFFSETS_SECONDS = 15
PRODUCER_BUGS = {"acks-1": {"acks": 1}, "no-idempotence": {}}

account = os.open(os.environ["ACCOUNT"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
stopping = threading.Event()
collected: list[Message] = []
# The orders begin when billing is ready, so that the failures meet both parts of the shop on a slow machine too.
may_order = threading.Event()


def note(event: str, key: str = "-") -> None:
    """Appends a line to the application's own account."""
    os.write(account, f"{event} {key}\n".encode())


def place_orders() -> None:
    producer = Producer({**COMMON, "client.id": "shop", **PRODUCER_BUGS.get(BUG, IDEMPOTENT)})

    def on_delivery(error: object, order: Message) -> None:
        note("acknowledged" if error is None else "unanswered", order.key().decode())

    while not (may_order.wait(ORDER_INTERVAL) or stopping.is_set()):
        producer.poll(0)
    for number in itertools.count():
        key = f"{os.getpid()}-{number}"
        note("sent", key)
        producer.produce("orders", "a book", key, on_delivery=on_delivery)
        producer.poll(0)
        if stopping.wait(ORDER_INTERVAL):
            break
    producer.flush()


def new_consumer() -> Consumer:
    def on_assign(consumer: Consumer, partitions: list[TopicPartition]) -> None:
        note("assigned")
        may_order.set()
        if BUG == "seek":
            consumer.assign([TopicPartition(one.topic, one.partition, OFFSET_END) for one in partitions])

    group = {"group.id": "billing", "session.timeout.ms": 6000, "heartbeat.interval.ms": 500}
    offsets = {"enable.auto.commit": False, "auto.offset.reset": "earliest"}
    consumer = Consumer({**COMMON, "client.id": "billing", **group, **offsets})
    consumer.subscribe(["orders"], on_assign=on_assign, on_revoke=lambda *_: collected.clear())
    return consumer


def receive(consumer: Consumer) -> list[Message]:
    """Returns the next orders. A rebalance drops the orders that were collected before it, since they come again."""
    collected.clear()
    while (order := consumer.poll(0 if collected else 0.1)) is not None:
        if order.error() is None:
            note("received", order.key().decode())
            collected.append(order)
    return list(collected)


def invoice(producer: Producer, orders: list[Message]) -> None:
    for order in orders:
        note("invoiced", order.key().decode())
        producer.produce("invoices", "invoice", order.key())


def next_offsets(orders: list[Message]) -> list[TopicPartition]:
    ends = {order.partition(): order.offset() + 1 for order in orders}
    return [TopicPartition("orders", partition, offset) for partition, offset in ends.items()]


def commit(consumer: Consumer, orders: list[Message]) -> None:
    """A commit fails if the member was evicted. The orders are then delivered again."""
    try:
        consumer.commit(offsets=next_offsets(orders), asynchronous=False)
    except KafkaException as error:
        print("not committed:", error, file=sys.stderr)


def bill() -> None:
    """Writes invoices without a transaction. Apart from the bugs, it handles each order at least once."""
    producer = Producer({**COMMON, "client.id": "billing", **IDEMPOTENT})
    if BUG == "seek":
        time.sleep(2 * BATCH_INTERVAL)
    with closing(new_consumer()) as consumer:
        while not stopping.is_set():
            if not (orders := receive(consumer)):
                continue
            if BUG == "early-commit":
                commit(consumer, orders)
                time.sleep(BATCH_INTERVAL)
            invoice(producer, orders)
            producer.flush()
            if BUG != "early-commit":
                time.sleep(BATCH_INTERVAL)
                commit(consumer, orders)


def send_offsets(producer: Producer, consumer: Consumer, orders: list[Message]) -> None:
    """Adds the offsets to the transaction, in a thread that can be left behind.

    The call can hang beyond its timeout after the group's coordinator was killed:
    https://github.com/confluentinc/librdkafka/issues/5511
    """
    offsets, group = next_offsets(orders), consumer.consumer_group_metadata()
    sent: Future[None] = Future()

    def send() -> None:
        try:
            sent.set_result(producer.send_offsets_to_transaction(offsets, group))
        except KafkaException as error:
            sent.set_exception(error)

    threading.Thread(target=send, daemon=True).start()
    sent.result(SEND_OFFSETS_SECONDS)


def bill_in_transactions() -> None:
    """After an error, new clients abort the open transaction and continue at the committed offsets."""
    while not stopping.is_set():
        producer = Producer({**COMMON, "client.id": "billing", "transactional.id": "billing"})
        try:
            producer.init_transactions()
            with closing(new_consumer()) as consumer:
                while not stopping.is_set():
                    if not (orders := receive(consumer)):
                        continue
                    producer.begin_transaction()
                    invoice(producer, orders)
                    send_offsets(producer, consumer, orders)
                    time.sleep(BATCH_INTERVAL)
                    producer.commit_transaction()
        except (KafkaException, TimeoutError) as error:
            print("starting over after", repr(error), file=sys.stderr)


def exit_after(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


# A restarted shop with the bug "seek" writes orders before its consumer has joined, so that there are some to skip.
if BUG in PRODUCER_BUGS or (BUG == "seek" and os.fstat(account).st_size > 0):
    may_order.set()
note("started")
signal.signal(signal.SIGTERM, lambda *_: stopping.set())
threading.excepthook = exit_after
threading.Thread(target=place_orders).start()
if BUG not in PRODUCER_BUGS:
    threading.Thread(target=bill_in_transactions if BUG == "none" else bill).start()
stopping.wait()
