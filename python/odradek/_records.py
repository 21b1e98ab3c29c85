"""Converts records to and from the JSON of `odradek consume --json`, which keeps every byte."""

import json
import re
import sys
from base64 import b64decode, b64encode
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import date, datetime, time
from decimal import Decimal
from inspect import isawaitable
from typing import Any, NoReturn
from uuid import UUID, uuid4
from warnings import warn

from ._names import camel_case

__tracebackhide__ = True

_BYTES = (bytes, bytearray, memoryview)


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
        if self.value is None:
            return None
        place = f"{self.topic}-{self.partition} at offset {self.offset}"
        try:
            data = json.loads(self.value)
        except ValueError as error:
            raise ValueError(f"the value of {place} is not JSON ({error}): {self.value!r:.100}") from None
        if data is None:
            raise ValueError(f"the value of {place} is the JSON null, which is no tombstone, and deletes no key")
        return data


@dataclass(frozen=True)
class DecodedMessage(Message):
    """A record whose key and value were decoded by their formats or schemas, or whose value was parsed as JSON."""

    key: Any
    value: Any
    # The record as the broker has sent it, by which a copy keeps what was not changed.
    _record: dict[str, Any] | None = field(default=None, repr=False, compare=False)

    def json(self) -> Any:
        """Returns the value, which is decoded already."""
        return self.value


NewRecord = str | bytes | Mapping[str, Any] | Message


def decoded_message_of(record: dict[str, Any]) -> DecodedMessage:
    parts = {name: _data_of(record, name) for name in ("key", "value")}
    return DecodedMessage(**{**vars(message_of(record)), **parts}, _record=record)


def _data_of(record: dict[str, Any], name: str) -> Any:
    stored, part = _decoded(record, name), record["parts"].get(name)
    if stored is None or part is None:
        return None if stored is None else stored.decode(errors="surrogateescape")
    return stored if part["by"] == "bytes" else json.loads(part["json"], parse_float=_fraction)


def _fraction(text: str) -> float | Decimal:
    """A float prints its shortest digits, and C and Java may print up to 17."""
    if len(text) <= sys.float_info.dig and "e" not in text.lower():
        return float(text)
    number, exact = float(text), Decimal(text)
    digits = len(exact.as_tuple().digits)
    return number if exact in (Decimal(repr(number)), Decimal(f"{number:.{min(digits, 100)}g}")) else exact


def warn_of_notes(records: list[dict[str, Any]]) -> None:
    """Warns once of each thing that the broker has noted about a decoded key or value."""
    notes: dict[str, str] = {}
    for record in records:
        for name, part in record["parts"].items():
            if "note" in part:
                place = f"the {name} at offset {record['offset']} of {record['topic']}-{record['partition']}"
                notes.setdefault(part["note"], place)
    for note, place in notes.items():
        warn(f"{place}: {note}", stacklevel=4)


def message_of(record: dict[str, Any]) -> Message:
    return Message(
        record["topic"],
        record["partition"],
        record["offset"],
        record["timestamp"],
        _decoded(record, "key"),
        _decoded(record, "value"),
        [(header["key"], _decoded(header, "value")) for header in record["headers"]],
    )


def records_json(records: Iterable[NewRecord]) -> list[dict[str, Any]]:
    converted = []
    for number, record in enumerate(records, 1):
        try:
            converted.append(_record_json(record))
        except (TypeError, ValueError) as error:
            kind = TypeError if isinstance(error, TypeError) else ValueError
            raise kind(f"produce, record {number}: {error}") from None
    return converted


def _record_json(record: NewRecord) -> dict[str, Any]:
    """Leaves unknown and missing fields to the broker, whose message names them."""
    if isinstance(record, Message):
        return _copy_json(record)
    given = record if isinstance(record, (dict, Mapping)) else {"value": record}
    fields = {_field_name(name): value for name, value in given.items()}
    for name in ("key", "value"):
        if name in fields:
            fields.update(_part_json(name, fields[name]))
    if (headers := fields.get("headers")) is not None:
        pairs = _header_pairs(headers) if isinstance(headers, Mapping) else headers
        fields["headers"] = [{"key": key, **_encoded("value", value)} for key, value in pairs]
    if isinstance(timestamp := fields.get("timestamp"), datetime):
        fields["timestamp"] = round(timestamp.timestamp() * 1000)
    return fields


def _copy_json(message: Message) -> dict[str, Any]:
    """A key or value that is unchanged keeps its bytes, and a changed one its schema."""
    fields = _record_json(
        {name: getattr(message, name) for name in ("key", "value", "headers", "partition", "timestamp")}
    )
    record = message._record if isinstance(message, DecodedMessage) else None
    for name in ("key", "value"):
        if record is None or (stored := _decoded(record, name)) is None:
            continue
        if _part_json(name, getattr(message, name)) == _part_json(name, _data_of(record, name)):
            fields.update(_encoded(name, stored))
        elif name in record["parts"] and fields.get(f"{name}Encoding") == "json":
            original = {"topic": record["topic"], "base64": b64encode(stored).decode(), "isChanged": True}
            fields[f"{name}Original"] = original
    return fields


def _field_name(name: str) -> str:
    """Converts names such as value_subject. Other names stay as they are, so that an error quotes what was written."""
    return camel_case(name) if str(name).startswith(("key_", "value_")) else name


def _header_pairs(headers: Mapping[str, Any]) -> list[tuple[str, Any]]:
    """A list stands for a repeated header."""
    return [(key, one) for key, value in headers.items() for one in (value if isinstance(value, list) else [value])]


def _decoded(fields: dict[str, Any], name: str) -> bytes | None:
    if (text := fields[name]) is None:
        return None
    return b64decode(text) if f"{name}Encoding" in fields else text.encode()


def _part_json(name: str, value: object) -> dict[str, str | None]:
    """Marks finished JSON, which a format must not take for a string."""
    is_json = not (value is None or isinstance(value, (str, _BYTES)))
    return {**_encoded(name, value), **({f"{name}Encoding": "json"} if is_json else {})}


def _encoded(name: str, value: object) -> dict[str, str | None]:
    if isinstance(value, _BYTES):
        return {name: b64encode(value).decode(), f"{name}Encoding": "base64"}
    if value is None or isinstance(value, str):
        return {name: value}
    # Written here, since JavaScript would round large integers.
    text = _ENCODER.encode(value)
    return {name: re.sub(f'"{_DIGITS}([^"]+)"', r"\1", text) if _DIGITS in text else text}


# The module json cannot write a Decimal as a number, so its digits pass as a string after this mark.
_DIGITS = uuid4().hex


def _converted(value: object) -> object:
    if isinstance(value, _BYTES):
        # A schema takes the form in which Node.js prints a Buffer.
        return {"type": "Buffer", "data": list(bytes(value))}
    if isinstance(value, Decimal) and value.is_finite():
        return f"{_DIGITS}{value}"
    if isinstance(value, date | time):
        return value.isoformat()
    return str(value) if isinstance(value, UUID) else _refuse(value)


_ENCODER = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=_converted)


def _refuse(value: object) -> NoReturn:
    remedy = "await it first" if isawaitable(value) else "convert it first"
    raise TypeError(f"JSON cannot hold a value of the type {type(value).__name__}: {remedy}")
