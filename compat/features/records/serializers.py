"""An application in Python: confluent-kafka with the serializers that such applications use. See other-ways.js."""

import json
import os
import struct
import sys
from datetime import datetime
from pathlib import Path
from uuid import UUID

import msgpack
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient, record_subject_name_strategy
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import (
    DoubleDeserializer,
    DoubleSerializer,
    IntegerDeserializer,
    IntegerSerializer,
    SerializationContext,
)
from google.protobuf.json_format import MessageToDict, ParseDict
from grpc_tools import protoc

job = json.loads(Path("job.json").read_text())
known = Path(protoc.__file__).parent / "_proto"
protoc.main(["", f"-I{job['protos']}", f"-I{known}", "--python_out=.", "shop/shop.proto", "shop/money.proto"])
sys.path.insert(0, ".")
from shop.shop_pb2 import Order  # noqa: E402

registry = SchemaRegistryClient({"url": os.environ["SCHEMA_REGISTRY_URL"]})
by_name = {"subject.name.strategy": record_subject_name_strategy}
to_avro = AvroSerializer(registry, Path(job["avro"]).read_text(), conf=by_name)
from_avro = AvroDeserializer(registry)
context = SerializationContext("orders", "value")

LONG = (lambda key: struct.pack(">q", key), lambda data: struct.unpack(">q", data)[0])
JSON = (lambda value: json.dumps(value).encode(), json.loads)
AVRO = (
    lambda value: to_avro({**value, "at": datetime.fromisoformat(value["at"])}, context),
    lambda data: from_avro(data, context),
)
PROTO = (lambda value: ParseDict(value, Order()).SerializeToString(), lambda data: MessageToDict(Order.FromString(data)))
SERIALIZERS = {
    "plain": ((str.encode, bytes.decode), JSON),
    "json": (LONG, JSON),
    "avro": (LONG, AVRO),
    "proto": (LONG, PROTO),
    "msgpack": ((IntegerSerializer(), IntegerDeserializer()), (msgpack.packb, msgpack.unpackb)),
    "numbers": ((lambda key: UUID(key).bytes, lambda data: str(UUID(bytes=data))), (DoubleSerializer(), DoubleDeserializer())),
}

config = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
producer = Producer(config)
for write in job["writes"]:
    (to_key, _), (to_value, _) = SERIALIZERS[write["topic"].split(".")[0]]
    headers = [(header["key"], bytes.fromhex(header["hex"])) for header in job["headers"]]
    for row in write["rows"]:
        value = json.loads(row["value"])
        producer.produce(write["topic"], None if value is None else to_value(value), to_key(json.loads(row["key"])), headers=headers)
assert producer.flush(60) == 0

read = {topic: [] for topic in job["reads"]}
consumer = Consumer({**config, "group.id": "table", "enable.auto.commit": False})
consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING) for topic in read])
for _ in range(job["rowCount"] * len(read)):
    message = consumer.poll(60)
    (_, from_key), (_, from_value) = SERIALIZERS[message.topic().split(".")[0]]
    value = None if message.value() is None else from_value(message.value())
    read[message.topic()].append({"key": json.dumps(from_key(message.key())), "value": json.dumps(value, default=datetime.isoformat)})
consumer.close()
Path("read.json").write_text(json.dumps(read))
