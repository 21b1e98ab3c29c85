"""A consumer in a process of its own, whose group id has a random suffix. It dies of an order without cents."""
import json
import os
import uuid

from confluent_kafka import Consumer, Producer

servers = {"bootstrap.servers": os.environ["KAFKA_BROKERS"]}
consumer = Consumer({**servers, "group.id": f"mailer-{uuid.uuid4()}", "enable.auto.commit": False})
producer = Producer(servers)
consumer.subscribe(["orders"])
while True:
    message = consumer.poll(0.1)
    if message is None or message.error():
        continue
    producer.produce("mails", json.dumps({"cents": json.loads(message.value())["cents"]}))
    producer.flush()
    consumer.commit(message, asynchronous=False)
