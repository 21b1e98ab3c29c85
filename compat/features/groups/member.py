"""A member with librdkafka, which subscribes by regular expression; see members.js."""
import sys
import threading
import time

from confluent_kafka import Consumer


def reporter(event):
    def report(_consumer, partitions):
        for one in partitions:
            print(event, one.partition, time.time_ns() // 1_000_000, flush=True)

    return report


consumer = Consumer(
    {"bootstrap.servers": sys.argv[1], "group.id": "readers", "group.protocol": "consumer", "auto.offset.reset": "earliest"}
)
consumer.subscribe(["^even.s"], on_assign=reporter("got"), on_revoke=reporter("gave"), on_lost=reporter("gave"))
reading = threading.Thread(target=sys.stdin.read)
reading.start()
while reading.is_alive():
    message = consumer.poll(0.1)
    if message is not None and message.error() is None:
        print("read", message.value().decode(), flush=True)
consumer.close()
