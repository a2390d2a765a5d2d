# mypy: disable-error-code="import-not-found, import-untyped"
"""Kinesis API calls for one stream, in terms of Runnel's positions.

A position orders the records of a shard. Positions increase but have gaps. Spark must know where a batch
ends before it reads the batch, which the Kinesis API does not say. Runnel's iterators (docs/internals/formats/tokens.md)
and sequence numbers contain the position, so the driver can plan batches without reading their records.

A stream that a mirror has copied may show its source's numbers, which contain no position. Such a stream
accepts a bare position in place of a number, and an iterator gives the position of a number.
"""

import base64
import random
import re
import struct
import time
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

import boto3
from botocore import exceptions
from botocore.config import Config

from .options import Bound, Connection

Json = dict[str, Any]

FIRST_POSITION = 1
_POSITION_SHIFT = 80  # within a sequence number
_ITERATOR = struct.Struct(">B4xQQ4xQ")  # version, time of issue, stream incarnation, position
_NOT_COPIED = "has not yet copied"
THROTTLED = ("ProvisionedThroughputExceededException", "LimitExceededException", "ThrottlingException")


@dataclass(frozen=True)
class Shard:
    id: str
    starting_sequence: int
    parents: tuple[str, ...]
    closed: bool
    copied: bool = False

    def sequence(self, position: int) -> str:
        """Returns a number that stands for a position."""
        index = int(self.id.rpartition("-")[2])
        bare = 2 << 184 | index % 16 << 144 | index << 4 | 2  # the layout's version and the shard, but no times
        return str((bare if self.copied else self.starting_sequence) | position << _POSITION_SHIFT)


@dataclass(frozen=True)
class Location:
    """The content of a shard iterator."""

    issued_ms: int
    incarnation: int  # differs between streams that have had the same name
    position: int


def _location(iterator: str) -> Location:
    content = base64.urlsafe_b64decode(iterator + "==")
    if len(content) < _ITERATOR.size or content[0] != 1:
        raise RuntimeError("unknown shard iterator format: the endpoint is not Runnel, or needs a newer pyspark-runnel")
    return Location(*_ITERATOR.unpack_from(content)[1:])


def issued_ms(iterator: str) -> int:
    """Returns the node's time when it made an iterator."""
    return _location(iterator).issued_ms


def position_of(record: Json) -> int:
    """Returns the position of a record of a stream that is not a copy."""
    return (int(record["SequenceNumber"]) >> _POSITION_SHIFT) & (2**64 - 1)


def arrival_ms(record: Json) -> int:
    seconds: float = record["ApproximateArrivalTimestamp"].timestamp()
    return round(seconds * 1000)


class Backoff:
    """Exponential backoff with jitter, up to a deadline."""

    def __init__(self, seconds: float) -> None:
        self._deadline = time.monotonic() + seconds
        self._delay = 0.1

    def wait(self) -> bool:
        """Sleeps before the next attempt, or returns False if the deadline has passed."""
        if time.monotonic() >= self._deadline:
            return False
        time.sleep(self._delay * random.uniform(0.5, 1))
        self._delay = min(2 * self._delay, 2)
        return True


_clients: dict[tuple[str | None, ...], Any] = {}  # Spark reuses worker processes, and creating a client is slow


def _client(c: Connection, endpoint: str) -> Any:
    key = (endpoint, c.region, c.access_key, c.secret_key, c.session_token)
    if key not in _clients:
        config = Config(retries={"total_max_attempts": 1}, connect_timeout=5, read_timeout=30, parameter_validation=False)
        session = boto3.Session(c.access_key, c.secret_key, c.session_token, c.region)
        _clients[key] = session.client("kinesis", endpoint_url=endpoint, config=config)
    return _clients[key]


class Stream:
    """Calls a random node, and another one after each temporary failure. Safe for concurrent use."""

    def __init__(self, connection: Connection) -> None:
        self.name = connection.stream
        self._connection = connection
        self._address: Json = {"StreamARN" if self.name.startswith("arn:") else "StreamName": self.name}
        self._node = random.randrange(len(connection.endpoints))
        self._copied: bool | None = None

    def backoff(self) -> Backoff:
        return Backoff(self._connection.retry_seconds)

    def _call(self, operation: str, await_copy: bool = True, **request: Any) -> Json:
        backoff, endpoints = self.backoff(), self._connection.endpoints
        while True:
            node = self._node
            try:
                response: Json = getattr(_client(self._connection, endpoints[node]), operation)(**request)
                return response
            except exceptions.ClientError as error:
                status = error.response["ResponseMetadata"]["HTTPStatusCode"]
                temporary = status >= 500 or status == 408 or error.response["Error"]["Code"] in THROTTLED
                if not temporary or (not await_copy and _NOT_COPIED in str(error)) or not backoff.wait():
                    raise
            except (exceptions.ConnectionError, exceptions.HTTPClientError):
                if not backoff.wait():
                    raise
            self._node = (node + 1) % len(endpoints)

    def retention_ms(self) -> int:
        summary = self._call("describe_stream_summary", **self._address)["StreamDescriptionSummary"]
        return int(summary["RetentionPeriodHours"]) * 3_600_000

    def shards(self) -> list[Shard]:
        """Returns the shards that have not expired, with parents before their children."""
        shards, request = [], self._address
        while True:
            page = self._call("list_shards", **request)
            for shard in page["Shards"]:
                numbers = shard["SequenceNumberRange"]
                parents = tuple(shard[name] for name in ("ParentShardId", "AdjacentParentShardId") if name in shard)
                closed = "EndingSequenceNumber" in numbers
                shards.append(Shard(shard["ShardId"], int(numbers["StartingSequenceNumber"]), parents, closed))
            if "NextToken" not in page:
                break
            request = {"NextToken": page["NextToken"]}
        if self._copied is None:
            self._copied = self._accepts_bare_positions(shards[-1])
        return [replace(shard, copied=self._copied) for shard in shards]

    def _accepts_bare_positions(self, shard: Shard) -> bool:
        try:
            self._iterator(shard, "AT_SEQUENCE_NUMBER", StartingSequenceNumber=replace(shard, copied=True).sequence(FIRST_POSITION))
        except exceptions.ClientError as error:
            if error.response["Error"]["Code"] != "InvalidArgumentException":
                raise
            return False
        return True

    def _iterator(self, shard: Shard, kind: str, **place: Any) -> str:
        response = self._call("get_shard_iterator", ShardId=shard.id, ShardIteratorType=kind, **self._address, **place)
        return str(response["ShardIterator"])

    def locate(self, shard: Shard, bound: Bound, await_copy: bool = True) -> Location:
        """Returns the position of the first retained record at or after a bound, or else the shard's end.

        Without await_copy, a time that a mirror has not reached also gives the end.
        """
        if bound == "latest":
            iterator = self._iterator(shard, "LATEST")
        else:
            try:
                seconds = 0 if bound == "earliest" else bound / 1000
                iterator = self._iterator(shard, "AT_TIMESTAMP", await_copy=await_copy, Timestamp=seconds)
            except exceptions.ClientError as error:
                if "currentTimestampInMillis" not in str(error) and (await_copy or _NOT_COPIED not in str(error)):
                    raise
                return self.locate(shard, "latest")  # the time is ahead of the shard's clock
        return _location(iterator)

    def copied_ms(self, shard: Shard, until_ms: int) -> int:
        """Returns a time, at most until_ms, before which a mirror has copied all records of a shard."""
        try:
            self._iterator(shard, "AT_TIMESTAMP", await_copy=False, Timestamp=until_ms / 1000)
        except exceptions.ClientError as error:
            reached = re.search(_NOT_COPIED + r".* only up to (\S+Z)", str(error))
            if not reached:
                raise
            return round(datetime.fromisoformat(reached[1]).timestamp() * 1000)
        return until_ms

    def position_after(self, shard: Shard, page: Json) -> int:
        """Returns the position after the last record of a page that has one."""
        last = page["Records"][-1]
        if not shard.copied:
            return position_of(last) + 1
        iterator = page.get("NextShardIterator") or self._iterator(
            shard, "AFTER_SEQUENCE_NUMBER", StartingSequenceNumber=last["SequenceNumber"]
        )
        return _location(iterator).position

    def get(self, shard: Shard, position: int, limit: int, iterator: str | None = None) -> Json:
        """Returns a page of records from a position. An iterator for that position saves a call."""
        if iterator:
            try:
                return self._call("get_records", ShardIterator=iterator, Limit=limit)
            except exceptions.ClientError as error:
                if error.response["Error"]["Code"] != "ExpiredIteratorException":
                    raise
        iterator = self._iterator(shard, "AT_SEQUENCE_NUMBER", StartingSequenceNumber=shard.sequence(position))
        return self._call("get_records", ShardIterator=iterator, Limit=limit)

    def put(self, records: list[Json]) -> list[Json]:
        """Returns the result of each record."""
        return list(self._call("put_records", Records=records, **self._address)["Records"])
