"""Members on the clients for Python; see clients.js."""
import asyncio
import sys
import threading
import time

import aiokafka
import confluent_kafka
import kafka

ONCE_SECONDS = 300
printing = threading.Lock()


def polled(consumer):
    """kafka-python 2.0 can repeat a Fetch whose answer its heartbeat thread has read, and its iterator yields both."""
    while True:
        for records in consumer.poll(60_000, max_records=1).values():
            yield from records


class Member:
    def __init__(self, line):
        self.id, client, self.bootstrap, self.name, self.mode = line.split()
        self.library, _, self.protocol = client.partition("/")
        self.commits_itself = self.mode not in ("commits", "holds", "once")
        self.handler_seconds = 5 if self.mode == "slow" else 0

    def say(self, event, text=""):
        with printing:
            print(self.id, event, text, flush=True)

    def handle(self, value):
        self.say("read", value.decode())
        time.sleep(self.handler_seconds)

    def run(self):
        try:
            getattr(self, self.library.replace("-", "_"))()
        except Exception as error:
            self.say("error", repr(error))

    def python_options(self):
        options = {"bootstrap_servers": self.bootstrap, "auto_offset_reset": "earliest"}
        if self.mode == "once":
            return options | {"fetch_max_wait_ms": 10_000}
        if self.mode == "watches":
            options["metadata_max_age_ms"] = 2000
        if self.mode == "idle":
            options |= {"connections_max_idle_ms": 5000, "heartbeat_interval_ms": 10_000, "session_timeout_ms": 45_000}
        return options | {"group_id": self.name, "enable_auto_commit": self.commits_itself}

    def kafka_python(self):
        # Version 2 gives up after 2 s for its first answer, which a late or stalled broker exceeds.
        patience = {"api_version_auto_timeout_ms": 30_000} if self.protocol else {}
        consumer = kafka.KafkaConsumer(self.name, **self.python_options(), **patience)
        if self.mode == "once":
            # Version 3 never asks for its topic if it subscribes while a Metadata request is under way, and has no group.
            consumer.partitions_for_topic(self.name)
            self.say("waits")
            for records in consumer.poll(ONCE_SECONDS * 1000).values():
                self.handle(records[0].value)
            return self.say("done")
        while self.mode == "asks":
            for records in consumer.poll(100).values():
                for record in records:
                    self.handle(record.value)
            if consumer.assignment():
                consumer.end_offsets(list(consumer.assignment()))
        for record in polled(consumer) if self.protocol else consumer:
            self.handle(record.value)
            if self.mode == "commits":
                consumer.commit()

    def aiokafka(self):
        async def read():
            async with aiokafka.AIOKafkaConsumer(self.name, **self.python_options()) as consumer:
                if self.mode == "once":
                    self.say("waits")
                    for records in (await consumer.getmany(timeout_ms=ONCE_SECONDS * 1000)).values():
                        self.handle(records[0].value)
                    return self.say("done")
                while self.mode == "asks":
                    for records in (await consumer.getmany(timeout_ms=100)).values():
                        for record in records:
                            self.handle(record.value)
                    await consumer.end_offsets(list(consumer.assignment()))
                async for record in consumer:
                    self.say("read", record.value.decode())
                    await asyncio.sleep(self.handler_seconds)
                    if self.mode == "commits":
                        await consumer.commit()

        asyncio.run(read())

    def confluent(self):
        config = {"bootstrap.servers": self.bootstrap, "group.id": self.name, "log_level": 0}
        if self.protocol == "share":
            return self.confluent_share(config)
        config |= {
            "group.protocol": self.protocol or "classic",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": self.commits_itself,
            "on_commit": lambda error, _: error and error.code() > 0 and self.say("error", error.name()),
        }
        if self.mode == "watches":
            config["topic.metadata.refresh.interval.ms"] = 2000
        if self.mode == "static":
            config["group.instance.id"] = "pod-1"
        if self.mode == "ends":
            config |= {"enable.partition.eof": True, "fetch.wait.max.ms": ONCE_SECONDS * 1000}
        consumer = confluent_kafka.Consumer(config)
        if self.mode == "ends":
            consumer.assign([confluent_kafka.TopicPartition(self.name, 0, 0)])
            while (message := consumer.poll()).error() is None:
                self.handle(message.value())
            return self.say("done")
        if self.mode == "once":
            consumer.assign([confluent_kafka.TopicPartition(self.name, 0, 0)])
            self.say("waits")
            self.take(consumer.poll(ONCE_SECONDS))
            return self.say("done")
        consumer.subscribe([self.name], on_lost=lambda *_: self.say("error", "lost its partitions"))
        while True:
            if self.take(consumer.poll(1)) and self.mode == "commits":
                consumer.commit(asynchronous=False)
            for partition in consumer.assignment() if self.mode == "asks" else []:
                consumer.get_watermark_offsets(partition)

    def confluent_share(self, config):
        consumer = confluent_kafka.ShareConsumer(config)
        consumer.subscribe([self.name])
        while True:
            for message in consumer.poll(1):
                self.take(message)

    def take(self, message):
        """Returns whether the message of librdkafka is a record."""
        if message is None:
            return False
        if message.error() is None:
            self.handle(message.value())
        else:
            self.say("error", message.error().name())
        return message.error() is None


for line in sys.stdin:
    threading.Thread(target=Member(line).run, daemon=True).start()
