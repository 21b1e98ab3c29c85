"""Services on the clients for Python; see application.js."""
import asyncio
import os
import sys
import threading

import aiokafka
import confluent_kafka
import kafka

printing = threading.Lock()


class Service:
    def __init__(self, line):
        words = [None if word == "-" else word for word in line.split()]
        self.id, self.library, self.bootstrap, self.group, self.client_id, self.source, self.to = words
        self.options = {"bootstrap_servers": self.bootstrap} | ({"client_id": self.client_id} if self.client_id else {})
        if user := os.environ.get("SCRAM_USER"):
            self.options |= {"security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": "SCRAM-SHA-256"}
            self.options |= {"sasl_plain_username": user, "sasl_plain_password": user}

    def say(self, *words):
        with printing:
            print(self.id, *words, flush=True)

    def passes_on(self, partition, offset, key, value):
        self.say("read", partition, offset, key.decode())
        return self.to and len(value) > 1

    def run(self):
        try:
            getattr(self, self.library.replace("-", "_"))()
        except Exception as error:
            self.say("error", repr(error))

    def kafka_python(self):
        producer = self.to and kafka.KafkaProducer(**self.options)
        for record in kafka.KafkaConsumer(self.source, group_id=self.group, **self.options):
            if self.passes_on(record.partition, record.offset, record.key, record.value):
                sent = producer.send(self.to, record.value[1:], record.key).get()
                self.say("wrote", sent.partition, sent.offset, record.key.decode())

    def aiokafka(self):
        async def serve():
            consumer = aiokafka.AIOKafkaConsumer(self.source, group_id=self.group, **self.options)
            async with consumer, aiokafka.AIOKafkaProducer(**self.options) as producer:
                async for record in consumer:
                    if self.passes_on(record.partition, record.offset, record.key, record.value):
                        sent = await producer.send_and_wait(self.to, record.value[1:], record.key)
                        self.say("wrote", sent.partition, sent.offset, record.key.decode())

        asyncio.run(serve())

    def confluent(self):
        config = {name.replace("_plain", "").replace("_", "."): value for name, value in self.options.items()}
        config["log_level"] = 0
        consumer = confluent_kafka.Consumer(config | {"group.id": self.group})
        producer = confluent_kafka.Producer(config) if self.to else None
        consumer.subscribe([self.source])

        def delivered(error, sent):
            self.say(*(("error", error) if error else ("wrote", sent.partition(), sent.offset(), sent.key().decode())))

        while True:
            record = consumer.poll(1)
            if record is None or record.error():
                continue
            if self.passes_on(record.partition(), record.offset(), record.key(), record.value()):
                producer.produce(self.to, record.value()[1:], record.key(), on_delivery=delivered)
                producer.flush()


for line in sys.stdin:
    threading.Thread(target=Service(line).run, daemon=True).start()
