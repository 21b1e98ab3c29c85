"""Converts records to and from the JSON of `odradek consume --json`, which keeps every byte."""

import json
from base64 import b64decode, b64encode
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from inspect import isawaitable
from typing import Any, NoReturn

from ._http import camel_case

__tracebackhide__ = True


@dataclass(frozen=True)
class Message:
    """A record of a topic. `timestamp` is in milliseconds since 1970."""

    topic: str
    partition: int
    offset: int
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]

    def json(self) -> Any:
        """Returns the value parsed as JSON, or None for a tombstone."""
        try:
            return None if self.value is None else json.loads(self.value)
        except ValueError as error:
            place = f"{self.topic}-{self.partition} at offset {self.offset}"
            raise ValueError(f"the value of {place} is not JSON ({error}): {self.value!r:.100}") from None


@dataclass(frozen=True)
class DecodedMessage(Message):
    """A record whose key and value were decoded by their schemas, or whose value was parsed as JSON."""

    key: Any
    value: Any

    def json(self) -> Any:
        """Returns the value, which is decoded already."""
        return self.value


def decoded_message_of(message: Message, decoded: dict[str, Any]) -> DecodedMessage:
    return DecodedMessage(**{**vars(message), "key": decoded["key"], "value": decoded["value"]})


def message_of(record: dict[str, Any]) -> Message:
    return Message(
        **{name: record[name] for name in ("topic", "partition", "offset", "timestamp")},
        key=_decoded(record, "key"),
        value=_decoded(record, "value"),
        headers=[(header["key"], _decoded(header, "value")) for header in record["headers"]],
    )


def records_json(records: Iterable[str | bytes | Mapping[str, Any]]) -> list[dict[str, Any]]:
    converted = []
    for number, record in enumerate(records, 1):
        try:
            converted.append(_record_json(record))
        except (TypeError, ValueError) as error:
            kind = TypeError if isinstance(error, TypeError) else ValueError
            raise kind(f"produce, record {number}: {error}") from None
    return converted


def _record_json(record: str | bytes | Mapping[str, Any]) -> dict[str, Any]:
    """Leaves unknown and missing fields to the broker, whose message names them."""
    given = record if isinstance(record, Mapping) else {"value": record}
    fields = {_field_name(name): value for name, value in given.items()}
    for name in ("key", "value"):
        if name in fields:
            fields.update(_encoded(name, fields[name]))
    if (headers := fields.get("headers")) is not None:
        pairs = _header_pairs(headers) if isinstance(headers, Mapping) else headers
        fields["headers"] = [{"key": key, **_encoded("value", value)} for key, value in pairs]
    if isinstance(timestamp := fields.get("timestamp"), datetime):
        fields["timestamp"] = round(timestamp.timestamp() * 1000)
    return fields


def _field_name(name: str) -> str:
    """Converts names such as value_subject. Other names stay as they are, so that an error quotes what was written."""
    return camel_case(name) if str(name).startswith(("key_", "value_")) else name


def _header_pairs(headers: Mapping[str, Any]) -> list[tuple[str, Any]]:
    """A list stands for a repeated header."""
    return [(key, one) for key, value in headers.items() for one in (value if isinstance(value, list) else [value])]


def _decoded(fields: dict[str, Any], name: str) -> bytes | None:
    if fields[name] is None:
        return None
    return b64decode(fields[name]) if f"{name}_encoding" in fields else fields[name].encode()


def _encoded(name: str, value: object) -> dict[str, str | None]:
    if isinstance(value, bytes | bytearray | memoryview):
        return {name: b64encode(value).decode(), f"{name}Encoding": "base64"}
    if value is None or isinstance(value, str):
        return {name: value}
    # Written here, since JavaScript would round large integers.
    return {name: json.dumps(value, separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=_refuse)}


def _refuse(value: object) -> NoReturn:
    remedy = "await it first" if isawaitable(value) else "convert it first"
    raise TypeError(f"JSON cannot hold a value of the type {type(value).__name__}: {remedy}")
