"""An idempotent producer of librdkafka at its defaults. See full-restarts.js for what this program does."""

import sys
import threading
import time

from confluent_kafka import KafkaException, Producer

bootstrap, topic, partitions, age_ms = sys.argv[1:]


def report(error, message):
    if error:
        print("failed:", error, flush=True)
    elif int(message.value()) % 500 == 0 and message.latency() < 0.5:
        print("acknowledged", flush=True)


producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "on_delivery": report})
reader = threading.Thread(target=sys.stdin.read, daemon=True)
reader.start()
sent = 0
try:
    while reader.is_alive():
        timestamp = int(time.time() * 1000) - int(age_ms)
        producer.produce(topic, str(sent), partition=sent % int(partitions), timestamp=timestamp)
        sent += 1
        producer.poll(0)
        time.sleep(0.001)
    producer.flush()
except (KafkaException, SystemError, BufferError) as error:
    print("failed:", repr(error.__cause__ or error), flush=True)
print("sent", sent)
