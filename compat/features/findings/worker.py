"""The worker on librdkafka; see main.js."""
import sys

from confluent_kafka import Consumer

bootstrap, count = sys.argv[1:]
config = {"group.id": "workers", "auto.offset.reset": "earliest", "enable.auto.commit": False}
consumer = Consumer({"bootstrap.servers": bootstrap, **config})
consumer.subscribe(["jobs"])
for _ in range(int(count)):
    message = consumer.poll()
    if message.value() == b"poison":
        break
    consumer.commit(message, asynchronous=False)
print("waits", flush=True)
sys.stdin.read()
consumer.close()
