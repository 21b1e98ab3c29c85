"""Confluent's serializers for Python, as the program that values-scenarios.js describes."""

import base64
import json
import os
import sys
from decimal import Decimal
from pathlib import Path

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

registry = SchemaRegistryClient({"url": os.environ["SCHEMA_REGISTRY_URL"]})
file = descriptor_pb2.FileDescriptorSet.FromString(Path("target/basket.pb").read_bytes()).file[0]
file.options.java_package = "python"
pool = descriptor_pool.DescriptorPool()
pool.Add(file)


def class_of(case):
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(case["message"]))


def encode(case, context):
    value = case["value"]
    if case["type"] == "PROTOBUF":
        message = json_format.ParseDict(value, class_of(case)())
        return ProtobufSerializer(class_of(case), registry)(message, context)
    if case["type"] == "JSON":
        return JSONSerializer(case["schema"], registry)(value, context)
    native = value.encode("latin1") if isinstance(value, str) else {**value, "total": Decimal(value["total"])}
    return AvroSerializer(registry, case["schema"])(native, context)


def decode(case, context):
    data = base64.b64decode(case["bytes"])
    if case["type"] == "PROTOBUF":
        message = ProtobufDeserializer(class_of(case), schema_registry_client=registry)(data, context)
        return json_format.MessageToDict(message)
    if case["type"] == "JSON":
        return JSONDeserializer(None, schema_registry_client=registry)(data, context)
    value = AvroDeserializer(registry)(data, context)
    return value.decode("latin1") if isinstance(value, bytes) else {**value, "total": str(value["total"])}


def result(case):
    context = SerializationContext(case["topic"], MessageField.VALUE)
    return decode(case, context) if "bytes" in case else base64.b64encode(encode(case, context)).decode()


print(json.dumps([result(case) for case in json.loads(sys.argv[1])]))
