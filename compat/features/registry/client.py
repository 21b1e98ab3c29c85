"""confluent-kafka for Python, as the program that scenarios.js describes."""

import json
import os
import sys
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, SchemaRegistryError
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

PLAN = json.loads(Path("plan.json").read_text(encoding="utf-8"))
KAFKA = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}
registry = SchemaRegistryClient({"url": os.environ["SCHEMA_REGISTRY_URL"]})


def order_class(version):
    files = descriptor_pb2.FileDescriptorSet.FromString(Path(f"target/order-{version}.pb").read_bytes())
    return message_factory.GetMessages(files.file)["shop.Order"]


def encode(format, topic, version, order):
    """Each serializer registers its schema."""
    context = SerializationContext(topic, MessageField.VALUE)
    if format["type"] == "PROTOBUF":
        message = order_class(version)
        return ProtobufSerializer(message, registry)(message(**order), context)

    def text(name):
        return Path(f"schemas/{name}.{format['extension']}").read_text()

    subject = f"{topic}-customer"
    registry.register_schema(subject, Schema(text("customer"), format["type"]))
    schema = Schema(text(f"order-{version}"), format["type"], [SchemaReference(format["reference"], subject, 1)])
    serializer = AvroSerializer(registry, schema) if format["type"] == "AVRO" else JSONSerializer(schema, registry)
    return serializer(order, context)


def write(prefix):
    producer = Producer(KAFKA)
    refusals = {}
    for format in PLAN["formats"]:
        topic = f"{prefix}-{format['type']}"
        for version, order in enumerate(PLAN["orders"], 1):
            producer.produce(topic, encode(format, topic, version, order))
        try:
            encode(format, topic, 3, {"id": 3, "customer": {"name": "Cem"}})
        except SchemaRegistryError as error:
            refusals[topic] = error.http_status_code
    producer.flush()
    return refusals


def decode(topic, value):
    context = SerializationContext(topic, MessageField.VALUE)
    if topic.endswith("AVRO"):
        return AvroDeserializer(registry)(value, context)
    if topic.endswith("JSON"):
        return JSONDeserializer(None, schema_registry_client=registry)(value, context)
    deserializer = ProtobufDeserializer(order_class(2), schema_registry_client=registry)
    return json_format.MessageToDict(deserializer(value, context))


def read(*topics):
    consumer = Consumer({**KAFKA, "group.id": "python-reader", "fetch.wait.max.ms": 100})
    consumer.assign([TopicPartition(topic, 0, 0) for topic in topics])
    values = {topic: [] for topic in topics}
    for message in consumer.consume(len(topics) * len(PLAN["orders"]), 50):
        values[message.topic()].append(decode(message.topic(), message.value()))
    consumer.close()
    return values


print(json.dumps({"write": write, "read": read}[sys.argv[1]](*sys.argv[2:])))
