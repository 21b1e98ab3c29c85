"""See scenarios.js for the lines that this program reads and prints."""

import sys

from confluent_kafka import KafkaException, Producer

producers = {}


def send(name, topic, value):
    is_transactional = "transactional" in name
    if name not in producers:
        config = {"bootstrap.servers": sys.argv[1], "enable.idempotence": True, "message.timeout.ms": 20000}
        producers[name] = Producer(config | ({"transactional.id": name} if is_transactional else {}))
        if is_transactional:
            producers[name].init_transactions()
    producer = producers[name]
    if is_transactional:
        producer.begin_transaction()
    reports = []
    producer.produce(topic, value, on_delivery=lambda error, _: reports.append(error))
    producer.flush()
    if reports != [None]:
        raise KafkaException(*reports)
    if is_transactional:
        producer.commit_transaction()


for line in sys.stdin:
    name, topic, value = line.split()
    try:
        send(name, topic, value)
        print(value, "acknowledged", flush=True)
    except (KafkaException, SystemError) as error:
        print(value, "failed:", error, flush=True)
