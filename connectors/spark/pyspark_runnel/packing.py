# mypy: disable-error-code="import-not-found, import-untyped"
"""Reverses the Kinesis Producer Library's aggregation and the Go producer's compression (client/packing)."""

import hashlib
from collections.abc import Iterator

import pyarrow as pa

_AGGREGATED = bytes.fromhex("f3899ac2")  # followed by a protobuf message and its MD5
_COMPRESSED = bytes.fromhex("5a2a4d1804000000") + b"rnl1"  # followed by a zstd frame
_MD5_BYTES = 16
_KEY_TABLE, _RECORDS = 1, 3  # fields of the message
_KEY_INDEX, _DATA = 1, 3  # fields of a record
_MAX_RECORD_BYTES = 10 << 20
_MAX_KEY_BYTES = 1024
_MAX_ENTRIES = 1 << 20


def unpack(key: str | None, data: bytes) -> Iterator[tuple[str | None, bytes]]:
    """Yields the keys and data that a producer was given.

    Data that is corrupt or exceeds a limit is yielded as stored, so that one record cannot stop a query.
    """
    for inner_key, inner in _split(data) or [(key, data)]:
        yield inner_key, _decompress(inner)


def _split(data: bytes) -> list[tuple[str | None, bytes]]:
    if not data.startswith(_AGGREGATED):
        return []
    message = data[len(_AGGREGATED) : -_MD5_BYTES]
    if hashlib.md5(message, usedforsecurity=False).digest() != data[-_MD5_BYTES:]:
        return []
    keys, records = [], []
    try:
        for number, _, content in _fields(message):
            if number == _KEY_TABLE:
                if len(content) > _MAX_KEY_BYTES:
                    return []
                keys.append(content.decode())
            elif number == _RECORDS:
                records.append(_record(content))
            if max(len(keys), len(records)) > _MAX_ENTRIES:
                return []
        return [(keys[index], inner) for index, inner in records]
    except (IndexError, ValueError):
        return []


def _record(message: bytes) -> tuple[int, bytes]:
    index, data = 0, b""
    for number, value, content in _fields(message):
        if number == _KEY_INDEX:
            index = value
        elif number == _DATA:
            data = content
    return index, data


def _fields(message: bytes) -> Iterator[tuple[int, int, bytes]]:
    """Yields each field's number, integer value and bytes. The format has no other types."""
    at = 0
    while at < len(message):
        tag, at = _varint(message, at)
        value, at = _varint(message, at)
        if tag & 7 == 0:
            yield tag >> 3, value, b""
        elif tag & 7 == 2 and at + value <= len(message):
            yield tag >> 3, 0, message[at : at + value]
            at += value
        else:
            raise ValueError("malformed field")


def _varint(message: bytes, at: int) -> tuple[int, int]:
    value = 0
    for i, byte in enumerate(message[at : at + 10]):
        value |= (byte & 0x7F) << (7 * i)
        if byte < 0x80:
            return value, at + i + 1
    raise ValueError("malformed integer")


def _decompress(data: bytes) -> bytes:
    if not data.startswith(_COMPRESSED):
        return data
    plain = bytearray()
    try:
        with pa.CompressedInputStream(pa.BufferReader(data[len(_COMPRESSED) :]), "zstd") as frame:
            while len(plain) <= _MAX_RECORD_BYTES and (chunk := frame.read(64 << 10)):
                plain += chunk
    except OSError:
        return data
    return bytes(plain) if 0 < len(plain) <= _MAX_RECORD_BYTES else data
