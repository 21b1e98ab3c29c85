"""The services of ../cases.js, on confluent-kafka and on aiokafka."""

import asyncio
import os
import threading
import time
from contextlib import asynccontextmanager, closing, contextmanager, suppress

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from confluent_kafka import Consumer, Producer
from confluent_kafka import TopicPartition as Position

COMMITS = os.environ["COMMITS"]


def bill(servers, stopping):
    commits = {
        "enable.auto.commit": COMMITS != "never",
        "auto.commit.interval.ms": 100 if COMMITS == "each" else 5000,
        "enable.auto.offset.store": False,
    }
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "billing", **commits})
    producer = Producer({"bootstrap.servers": servers})
    consumer.subscribe(["orders"])
    flaky_until = None
    while not stopping.is_set():
        order = consumer.poll(0.1)
        if order is None or order.error():
            continue
        time.sleep(0.3)
        if order.value() == b"flaky":
            flaky_until = flaky_until or time.monotonic() + 5
            if time.monotonic() < flaky_until:
                consumer.seek(Position(order.topic(), order.partition(), order.offset()))
                continue
        if b"cancelled" not in order.value():
            producer.produce("invoices", order.value())
            producer.flush()
        if order.value() == b"poison":
            break
        if order.value() == b"dies":
            stopping.wait()
        consumer.store_offsets(order)
    consumer.close()


def invoice_consumer(servers, group_id):
    config = {"auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({"bootstrap.servers": servers, "group.id": group_id, **config})
    consumer.subscribe(["invoices"])
    return closing(consumer)


def mail(servers, stopping):
    with invoice_consumer(servers, "mailer") as consumer:
        while not stopping.is_set():
            if (invoice := consumer.poll(0.1)) is not None and not invoice.error():
                time.sleep(2)
                consumer.commit(invoice, asynchronous=False)


@contextmanager
def run_shop(servers, service=bill):
    stopping = threading.Event()
    thread = threading.Thread(target=service, args=(servers, stopping), daemon=True)
    thread.start()
    yield
    stopping.set()
    thread.join()


async def bill_on_loop(servers):
    consumer = AIOKafkaConsumer("orders", bootstrap_servers=servers, group_id="billing", enable_auto_commit=False)
    handled = {}

    # The library's own interval also commits the record that is in the handler.
    async def commit_at_intervals():
        while COMMITS == "interval":
            await asyncio.sleep(5)
            if handled:
                await consumer.commit(handled)

    async with AIOKafkaProducer(bootstrap_servers=servers) as producer, consumer, running(commit_at_intervals()):
        async for order in consumer:
            await asyncio.sleep(0.3)
            if b"cancelled" not in order.value:
                await producer.send_and_wait("invoices", order.value)
            if order.value == b"poison":
                break
            if order.value == b"dies":
                await asyncio.Event().wait()
            handled[TopicPartition(order.topic, order.partition)] = order.offset + 1
            if COMMITS == "each":
                await consumer.commit()


@asynccontextmanager
async def running(work):
    task = asyncio.create_task(work)
    try:
        yield
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


def run_async_shop(servers):
    return running(bill_on_loop(servers))
