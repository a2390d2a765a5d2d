# mypy: disable-error-code="import-not-found, import-untyped"
"""Reading on an executor: from a range of a shard to Arrow batches."""

import logging
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pyarrow as pa

from . import packing
from .stream import Json, Shard, Stream, issued_ms, position_of

SCHEMA = pa.schema([
    ("data", pa.binary()),
    ("partitionKey", pa.string()),
    ("streamName", pa.string()),
    ("shardId", pa.string()),
    ("sequenceNumber", pa.string()),
    ("subSequenceNumber", pa.int32()),
    ("approximateArrivalTimestamp", pa.timestamp("us", "UTC")),
])
_PAGE_RECORDS = 10_000
_BATCH_BYTES = 16 << 20


class DataLossError(RuntimeError):
    """Records that a query has not read may no longer exist."""


def report_loss(stream: Stream, shard: str, fail: bool) -> None:
    message = f"unread records in {shard} of stream {stream.name} may have expired, or been lost in a restore"
    if fail:
        raise DataLossError(f"{message}; set the option failOnDataLoss to false to continue without them")
    logging.getLogger(__name__).warning(message)


@dataclass(frozen=True)
class ShardRange:
    """The positions from start up to but not including stop. A retried task reads the same records."""

    shard: Shard
    start: int
    stop: int
    fail_on_loss: bool
    expiry_ms: int | None = None  # the records at start may expire from then on; None if the range begins at any that is left


def records(stream: Stream, work: ShardRange) -> Iterator[Json]:
    position, iterator, backoff = work.start, None, stream.backoff()
    while position < work.stop:
        page = stream.get(work.shard, position, min(_PAGE_RECORDS, work.stop - position), iterator)
        iterator = page.get("NextShardIterator")
        if page["Records"]:
            skipped = _may_have_skipped(stream, work, position, iterator)
            position = stream.position_after(work.shard, page)
            in_range = page["Records"] if position <= work.stop else _before_stop(stream, work, page["Records"])
            if skipped or (not in_range and _end_has_expired(stream, work)):
                report_loss(stream, work.shard.id, work.fail_on_loss)
            yield from in_range
            backoff = stream.backoff()
            continue
        # The shard had a record at stop - 1 or later when the range was planned. An empty page means that
        # this record is gone, or that the replica is behind. Only the shard's leader can say which.
        end = stream.locate(work.shard, "latest").position
        if end <= max(position, stream.locate(work.shard, "earliest").position):
            report_loss(stream, work.shard.id, work.fail_on_loss)
            return
        if not backoff.wait():
            raise TimeoutError(f"{work.shard.id} of stream {stream.name} has records after position {position} but returns none")


def _may_have_skipped(stream: Stream, work: ShardRange, position: int, next_iterator: str | None) -> bool:
    """Reports whether records may have expired between a position and the page that was just read from it.

    A read skips expired records silently. None has expired if the shard still has a record before the position.
    """
    # Before the range's first record, the shard may have been idle for longer than the retention period.
    expiry_ms = work.expiry_ms if position == work.start else 0
    if expiry_ms is None or (next_iterator and issued_ms(next_iterator) < expiry_ms):
        return False
    earliest = stream.locate(work.shard, "earliest")
    return earliest.position > position and earliest.issued_ms >= expiry_ms


def _end_has_expired(stream: Stream, work: ShardRange) -> bool:
    """Reports whether the record that marked the end of a range is gone, which a cap can cause at any age.

    A range ends just after the shard's last record or, if a time limits it, at the next record. No other position
    is known to have had a record, so a range that has lost only its beginning looks like one that begins with a gap.
    """
    return stream.locate(work.shard, "earliest").position > work.stop


def _before_stop(stream: Stream, work: ShardRange, page: list[Json]) -> list[Json]:
    """Cuts a page whose last record is beyond the range."""
    if not work.shard.copied:
        return [record for record in page if position_of(record) < work.stop]
    backoff = stream.backoff()
    while not (beyond := stream.get(work.shard, work.stop, 1)["Records"]):  # another replica may be behind
        if not backoff.wait():
            raise TimeoutError(f"{work.shard.id} of stream {stream.name} has records after position {work.stop} but returns none")
    return [record for record in page if int(record["SequenceNumber"]) < int(beyond[0]["SequenceNumber"])]


def batches(stream: Stream, work: ShardRange, unpack: bool) -> Iterator[pa.RecordBatch]:
    """Yields batches of bounded size, however much the records expand."""
    rows: list[tuple[Any, ...]] = []
    size = 0
    for record in records(stream, work):
        stored = (record.get("PartitionKey"), record["Data"])
        sequence, arrived = record["SequenceNumber"], record["ApproximateArrivalTimestamp"]
        for index, (key, data) in enumerate(packing.unpack(*stored) if unpack else [stored]):
            rows.append((data, key, stream.name, work.shard.id, sequence, index, arrived))
            size += len(data)
            if len(rows) == _PAGE_RECORDS or size >= _BATCH_BYTES:
                yield _batch(rows)
                rows, size = [], 0
    if rows:
        yield _batch(rows)


def _batch(rows: list[tuple[Any, ...]]) -> pa.RecordBatch:
    return pa.record_batch(list(zip(*rows, strict=True)), schema=SCHEMA)
