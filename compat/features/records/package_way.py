"""The way of the package for Python. See other-ways.js."""

import json
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

import odradek

job = json.loads(Path("job.json").read_text())
headers = [(header["key"], bytes.fromhex(header["hex"])) for header in job["headers"]]


def record_of(row):
    return {"key": json.loads(row["key"]), "value": json.loads(row["value"], parse_float=Decimal), "headers": headers}


with odradek.start_broker(data_dir="data", schema_registry=True, formats=job.get("formats")) as broker:
    for write in job["writes"]:
        broker.produce(write["topic"], map(record_of, write["rows"]))
    for copy in job["copies"]:
        first, *rest = broker.messages(copy["from"], decode=True)
        # One record is written from what was decoded, and not from its bytes.
        fields = {name: getattr(first, name) for name in ("key", "value", "headers")}
        broker.produce(copy["to"], [fields, *(replace(message, offset=0) for message in rest)])
    read = {
        topic: [{"key": json.dumps(one.key), "value": json.dumps(one.value)} for one in broker.messages(topic, decode=True)]
        for topic in job["reads"]
    }
Path("read.json").write_text(json.dumps(read))
