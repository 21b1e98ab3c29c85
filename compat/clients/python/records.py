"""Records that each client writes and reads with each codec."""

import os
import time
from pathlib import Path

# Ordered by their number in the attributes of a record batch.
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
# An hour ago: retention would remove records that are older than a week while a scenario reads them.
TIMESTAMP_MS = int(time.time() - 3600) * 1000

Header = tuple[str, bytes | None]
Record = tuple[bytes | None, bytes | None, list[Header]]

# Key, value and headers.
RECORDS: list[Record] = [
    (b"key", "Grüße aus Prag ".encode() * 50, [("colour", b"blue"), ("colour", b"red"), ("empty", b"")]),
    (b"tombstone", None, []),
    (None, b"no key", []),
    (b"", b"", [("binary", bytes(range(256)))]),
]


def assert_codec(topic: str, codec: str) -> None:
    """Checks the first batch on disk, because some clients do without compression and give no warning."""
    directory = os.environ.get("DATA_DIR")
    if directory:
        batch = Path(directory, f"{topic}-0", f"{0:020}.log").read_bytes()
        assert CODECS[batch[22] & 7] == codec
