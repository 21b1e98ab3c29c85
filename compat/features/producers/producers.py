"""See programs.js for the lines that this program reads and prints."""

import asyncio
import os
import sys
import threading
from concurrent.futures import Future

library, bootstrap = sys.argv[1:]


class Librdkafka:
    def __init__(self, transactional_id):
        from confluent_kafka import Producer

        config = {
            "bootstrap.servers": bootstrap,
            "enable.idempotence": True,
            "message.timeout.ms": 20000,
            "batch.num.messages": 1,
            "topic.metadata.refresh.interval.ms": 100,
            "metadata.max.age.ms": 60000,
            "transactional.id": transactional_id,
            "retry.backoff.ms": os.environ.get("RETRY_BACKOFF_MS"),
            "debug": os.environ.get("RDKAFKA_DEBUG"),
        }
        self.producer = Producer({key: value for key, value in config.items() if value is not None})

    def send(self, topic, value):
        reports = []
        self.producer.produce(topic, value, partition=0, on_delivery=lambda error, _: reports.append(error))

        def wait():
            self.producer.flush()
            if reports != [None]:
                raise RuntimeError(*reports)

        return wait


class KafkaPython:
    def __init__(self, transactional_id):
        from kafka import KafkaProducer

        self.producer = KafkaProducer(
            bootstrap_servers=bootstrap,
            enable_idempotence=True,
            transactional_id=transactional_id,
            batch_size=0,
            metadata_max_age_ms=100,
            request_timeout_ms=15000,
            delivery_timeout_ms=20000,
        )

    def send(self, topic, value):
        return self.producer.send(topic, value, partition=0).get


class Aiokafka:
    def __init__(self, _):
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        self.run(self.start()).result()

    def run(self, coroutine) -> Future:
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop)

    async def start(self):
        from aiokafka import AIOKafkaProducer

        self.producer = AIOKafkaProducer(bootstrap_servers=bootstrap, enable_idempotence=True, metadata_max_age_ms=100)
        await self.producer.start()

    def send(self, topic, value):
        delivery = self.run(self.producer.send(topic, value, partition=0)).result()
        return lambda: self.run(asyncio.wait_for(delivery, None)).result()


Client = {"librdkafka": Librdkafka, "kafka-python": KafkaPython, "aiokafka": Aiokafka}[library]
clients = {}


def outcome_of(wait):
    try:
        wait()
        return "acknowledged"
    except Exception as error:
        return f"failed: {error!r}"


def send(name, topic, values):
    is_transactional = "transactional" in name
    if name not in clients:
        clients[name] = Client(name if is_transactional else None)
        if is_transactional:
            clients[name].producer.init_transactions()
    client = clients[name]
    if is_transactional:
        client.producer.begin_transaction()
    waits = {}
    for value in values:
        if value == "then":
            sys.stdin.readline()
        else:
            waits[value] = client.send(topic, b"x" * 200_000 if value == "large" else value.encode())
    if is_transactional:
        try:
            client.producer.commit_transaction()
        except Exception:
            client.producer.abort_transaction()
            raise
    return {value: outcome_of(wait) for value, wait in waits.items()}


for line in sys.stdin:
    name, topic, *values = line.split()
    try:
        outcomes = send(name, topic, values)
    except Exception as error:
        outcomes = dict.fromkeys(values, f"failed: {error!r}")
    for value, outcome in outcomes.items():
        print(value, outcome, flush=True)
