"""Converts records to and from the JSON of the HTTP controls, which keeps every byte."""

import json
import re
import sys
from base64 import b64decode, b64encode
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import date, datetime, time
from decimal import Decimal
from inspect import isawaitable
from io import BytesIO
from itertools import repeat
from typing import Any, NoReturn, TypedDict
from uuid import UUID, uuid4
from warnings import warn

from ._names import camel_case

__tracebackhide__ = True

_BYTES = (bytes, bytearray, memoryview)
Parts = dict[str, dict[str, str]]


class _Source(TypedDict):
    """Has the stored bytes as Latin-1, so that `json.dumps` takes the `dataclasses.asdict` of a decoded message."""

    topic: str
    stored: dict[str, str]
    parts: Parts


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
    # The stored message and its decoded parts, by which a copy keeps what was not changed.
    _record: _Source | None = field(default=None, repr=False, compare=False)

    def json(self) -> Any:
        """Returns the value, which is decoded already."""
        return self.value


NewRecord = str | bytes | Mapping[str, Any] | Message


def _decoded_message(message: Message, parts: Parts) -> DecodedMessage:
    fields, stored = vars(message).copy(), {}
    for name in ("key", "value"):
        if (data := fields[name]) is not None:
            fields[name], stored[name] = _data_of(data, parts.get(name)), data.decode("latin-1")
    return DecodedMessage(**fields, _record={"topic": message.topic, "stored": stored, "parts": parts})


def _data_of(stored: bytes, part: dict[str, str] | None) -> Any:
    if part is None:
        return stored.decode(errors="surrogateescape")
    return stored if part["by"] == "bytes" else json.loads(part["json"], parse_float=_fraction)


def _fraction(text: str) -> float | Decimal:
    """A float prints its shortest digits, and C and Java may print up to 17."""
    if len(text) <= sys.float_info.dig and "e" not in text.lower():
        return float(text)
    number, exact = float(text), Decimal(text)
    digits = len(exact.as_tuple().digits)
    return number if exact in (Decimal(repr(number)), Decimal(f"{number:.{min(digits, 100)}g}")) else exact


def warn_of_notes(messages: list[DecodedMessage]) -> None:
    """Warns once of each thing that the broker has noted about a decoded key or value."""
    notes: dict[str, str] = {}
    for message in messages:
        for name, part in message._record["parts"].items() if message._record else ():
            if "note" in part:
                place = f"the {name} at offset {message.offset} of {message.topic}-{message.partition}"
                notes.setdefault(part["note"], place)
    for note, place in notes.items():
        warn(f"{place}: {note}", stacklevel=4)


def messages_in(columns: dict[str, Any]) -> list[Message]:
    """Takes a page in the broker's format `columns` or `decoded-columns`."""
    read = BytesIO(b64decode(columns["base64"])).read
    keys = [None if size < 0 else read(size) for size in columns["keySizes"]]
    values = [None if size < 0 else read(size) for size in columns["valueSizes"]]
    headers: list[list[tuple[str, bytes | None]]] = [[] for _ in keys]
    for at, key, size in columns["headers"]:
        headers[at].append((key, None if size < 0 else read(size)))
    places = repeat(columns["topic"]), columns["partitions"], columns["offsets"], columns["timestamps"]
    messages = map(Message, *places, keys, values, headers, strict=False)
    return list(map(_decoded_message, messages, columns["parts"], strict=True) if "parts" in columns else messages)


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
    fields: dict[str, Any] = {}
    for name, value in given.items():
        if name == "key" or name == "value":
            _set_part(fields, name, value)
        else:
            fields.setdefault(_field_name(name), value)
    if (headers := fields.get("headers")) is not None:
        pairs = _header_pairs(headers) if isinstance(headers, Mapping) else headers
        fields["headers"] = [_header_json(key, value) for key, value in pairs]
    if isinstance(timestamp := fields.get("timestamp"), datetime):
        fields["timestamp"] = round(timestamp.timestamp() * 1000)
    return fields


def _copy_json(message: Message) -> dict[str, Any]:
    """A key or value that is unchanged keeps its bytes, and a changed one its schema."""
    fields = _record_json(
        {name: getattr(message, name) for name in ("key", "value", "headers", "partition", "timestamp")}
    )
    if not isinstance(message, DecodedMessage) or message._record is None:
        return fields
    source, parts = message._record, message._record["parts"]
    for name, text in source["stored"].items():
        stored = text.encode("latin-1")
        if _set_part({}, name, getattr(message, name)) == _set_part({}, name, _data_of(stored, parts.get(name))):
            _set_part(fields, name, stored)
        elif name in parts and fields.get(f"{name}Encoding") == "json":
            original = {"topic": source["topic"], "base64": b64encode(stored).decode(), "isChanged": True}
            fields[f"{name}Original"] = original
    return fields


def _field_name(name: str) -> str:
    """Converts names such as value_subject. Other names stay as they are, so that an error quotes what was written."""
    return camel_case(name) if str(name).startswith(("key_", "value_")) else name


def _header_pairs(headers: Mapping[str, Any]) -> list[tuple[str, Any]]:
    """A list stands for a repeated header."""
    return [(key, one) for key, value in headers.items() for one in (value if isinstance(value, list) else [value])]


_ENCODINGS = {"key": "keyEncoding", "value": "valueEncoding"}


def _set_part(fields: dict[str, Any], name: str, value: object) -> dict[str, Any]:
    """Marks finished JSON, which a format must not take for a string."""
    if value is None or isinstance(value, str):
        fields[name] = value
    elif isinstance(value, _BYTES):
        fields[name], fields[_ENCODINGS[name]] = b64encode(value).decode(), "base64"
    else:
        # Written here, since JavaScript would round large integers.
        text = _ENCODER.encode(value)
        fields[name] = re.sub(f'"{_DIGITS}([^"]+)"', r"\1", text) if _DIGITS in text else text
        fields[_ENCODINGS[name]] = "json"
    return fields


def _header_json(key: str, value: object) -> dict[str, Any]:
    """The value of a header has no format, so its JSON is text."""
    header = _set_part({"key": key}, "value", value)
    if header.get("valueEncoding") == "json":
        del header["valueEncoding"]
    return header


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
