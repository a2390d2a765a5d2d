"""Writing on an executor: from rows to PutRecords calls."""

import uuid
from collections.abc import Iterable

from .stream import THROTTLED, Json, Stream

_CALL_RECORDS = 500
# A throttled call is sent again, so calls stay near what one shard accepts in a second.
_CALL_BYTES = 1 << 20


def write(stream: Stream, rows: Iterable[Json]) -> None:
    """Puts rows, whose column names are in lower case, and returns when all are acknowledged."""
    records: list[Json] = []
    size = 0
    for row in rows:
        record = _record(row)
        if len(records) == _CALL_RECORDS or size + len(record["Data"]) > _CALL_BYTES:
            _put_all(stream, records)
            records, size = [], 0
        records.append(record)
        size += len(record["Data"])
    _put_all(stream, records)


def _record(row: Json) -> Json:
    data, key = row["data"], row.get("partitionkey")
    if data is None:
        raise ValueError("cannot write a row whose column data is NULL")
    record = {
        "Data": data.encode() if isinstance(data, str) else data,
        "PartitionKey": uuid.uuid4().hex if key is None else key,
    }
    if (hash_key := row.get("explicithashkey")) is not None:
        record["ExplicitHashKey"] = hash_key
    return record


def _put_all(stream: Stream, records: list[Json]) -> None:
    # After Runnel rejects a record, it rejects the call's later records for that shard. Sending only
    # the rejected ones again, before any new ones, therefore keeps the order of each key.
    backoff = stream.backoff()
    while records:
        results = zip(records, stream.put(records), strict=True)
        failed = [(record, result) for record, result in results if "ErrorCode" in result]
        if not failed:
            return
        if len(failed) < len(records):
            backoff = stream.backoff()  # the deadline limits the time without progress
        error = failed[0][1]
        if error["ErrorCode"] not in (*THROTTLED, "InternalFailure") or not backoff.wait():
            raise RuntimeError(
                f"stream {stream.name} rejected {len(failed)} records: {error['ErrorCode']}: {error.get('ErrorMessage')}"
            )
        records = [record for record, _ in failed]
