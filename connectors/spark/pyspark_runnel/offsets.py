"""Planning on the driver: which positions of which shards form a batch."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, replace
from typing import TypeVar

from .options import Bound
from .reading import ShardRange, report_loss
from .stream import FIRST_POSITION, Json, Shard, Stream, arrival_ms

T = TypeVar("T")

VERSION = 1
# An idle query still moves its offset's time this often, so that idleness is not taken for expiry.
_IDLE_REFRESH_MS = 3_600_000
# Asking for a time that a mirror has not reached takes seconds, so the planner asks rarely, and for a past time.
_COPY_CHECK_SECONDS = 300
_USUAL_LAG_MS = 60_000


@dataclass(frozen=True)
class Offset:
    """A place in a stream. Spark stores it in checkpoints; docs/services/query/spark.md shows the format."""

    incarnation: int
    time_ms: int  # the records after the offset arrived at about this time or later
    retention_ms: int
    positions: dict[str, int]  # the next position in each shard
    copied_ms: int | None = None  # in a copy, the records after the offset can be this old

    def position(self, shard: str) -> int:
        """A shard that was created after the offset is read from its start."""
        return self.positions.get(shard, FIRST_POSITION)

    def encode(self) -> Json:
        return {"version": VERSION} | asdict(self)

    @staticmethod
    def decode(stored: Json) -> "Offset":
        if stored.get("version") != VERSION:
            raise ValueError(f"the checkpoint has offset version {stored.get('version')}, but this pyspark-runnel reads {VERSION}")
        return Offset(stored["incarnation"], stored["time_ms"], stored["retention_ms"], stored["positions"], stored.get("copied_ms"))


def _by_shard(shards: list[Shard], call: Callable[[Shard], T]) -> dict[str, T]:
    with ThreadPoolExecutor(max_workers=8) as pool:
        return dict(zip((shard.id for shard in shards), pool.map(call, shards), strict=True))


class Planner:
    """Holds one view of a stream's shards and of where they end."""

    def __init__(self, stream: Stream) -> None:
        self._stream = stream
        self._final: dict[Shard, int] = {}  # the ends of closed shards, which cannot change
        self._copied_ms: int | None = None
        self._next_copy_check = 0.0
        self.refresh()

    def refresh(self) -> None:
        # The shards are listed first. A parent is closed before its child is listed, so the view has
        # all of a parent's records if it has any of the child's.
        self._shards = self._stream.shards()
        growing = [shard for shard in self._shards if shard not in self._final]
        if growing[0].copied and time.monotonic() >= self._next_copy_check:
            self._check_copy(growing)
        ends = _by_shard(growing, lambda shard: self._stream.locate(shard, "latest"))
        positions = {s.id: ends[s.id].position if s.id in ends else self._final[s] for s in self._shards}
        self._final = {shard: positions[shard.id] for shard in self._shards if shard.closed}
        first = min(ends.values(), key=lambda end: end.issued_ms)
        self.latest = Offset(first.incarnation, first.issued_ms, self._stream.retention_ms(), positions, self._copied_ms)

    def _check_copy(self, shards: list[Shard]) -> None:
        """Learns how far a mirror has come. That holds only for the ends of shards that are located afterwards."""
        until_ms = self._stream.locate(shards[0], "latest").issued_ms - _USUAL_LAG_MS
        self._copied_ms = min(_by_shard(shards, lambda shard: self._stream.copied_ms(shard, until_ms)).values())
        self._next_copy_check = time.monotonic() + _COPY_CHECK_SECONDS

    def at(self, bound: Bound, await_copy: bool = True) -> Offset:
        """Returns the offset of a bound. It is never after self.latest."""
        latest = self.latest
        if bound == "latest":
            return latest
        found = _by_shard(self._shards, lambda shard: self._stream.locate(shard, bound, await_copy).position)
        time_ms = max(0 if bound == "earliest" else bound, latest.time_ms - latest.retention_ms)
        positions = {shard: min(position, latest.position(shard)) for shard, position in found.items()}
        return replace(latest, time_ms=min(time_ms, latest.time_ms), positions=positions)

    def advance(self, start: Offset, span_ms: int | None, read_all: bool) -> Offset:
        """Returns the end of the batch that begins at start, or start if there is nothing to read."""
        self._check_incarnation(start)
        end = self.latest if read_all else self._limit(start, span_ms)
        # A restored stream can end before the checkpoint. Its new records get greater positions.
        positions = {shard: max(position, start.position(shard)) for shard, position in end.positions.items()}
        if positions == start.positions and end.time_ms - start.time_ms < _IDLE_REFRESH_MS:
            return start
        return replace(end, positions=positions)

    def _limit(self, start: Offset, span_ms: int | None) -> Offset:
        """Ends a batch after span_ms of arrival time, and leaves out shards whose parents are not finished.

        Tasks run in parallel and a streaming query cannot sort, so a key keeps its order only if
        each batch has it in one shard.
        """
        waiting = self._waiting_for_parents(start)
        ready = [s for s in self._shards if s.id not in waiting and start.position(s.id) < self.latest.position(s.id)]
        behind = span_ms is not None and start.time_ms + span_ms < self.latest.time_ms
        if not ready or not (waiting or behind):
            return self.latest
        # The span begins at the oldest unread record, so pauses in the stream cost no batches.
        heads = _by_shard(ready, lambda shard: self._stream.get(shard, start.position(shard.id), 1)["Records"])
        oldest_ms = min((arrival_ms(records[0]) for records in heads.values() if records), default=start.time_ms)
        end = self.latest if span_ms is None else self.at(oldest_ms + span_ms, await_copy=False)
        held = {shard: start.position(shard) for shard in waiting if start.position(shard) < end.position(shard)}
        return replace(end, positions=end.positions | held, time_ms=oldest_ms) if held else end

    def _waiting_for_parents(self, offset: Offset) -> set[str]:
        """Returns the shards with an ancestor that has records after the offset."""
        waiting: set[str] = set()
        for shard in self._shards:
            if any(p in waiting or offset.position(p) < self.latest.position(p) for p in shard.parents):
                waiting.add(shard.id)
        return waiting

    def ranges(self, start: Offset, end: Offset, fail_on_loss: bool, expiry_ms: int | None = None) -> list[ShardRange]:
        """Returns one task's work for each shard with positions between two offsets."""
        self._check_incarnation(end)
        shards = {shard.id: shard for shard in self._shards}
        ranges = []
        for name, stop in end.positions.items():
            if stop <= start.position(name):
                continue
            if name in shards:
                ranges.append(ShardRange(shards[name], start.position(name), stop, fail_on_loss, expiry_ms))
            else:
                report_loss(self._stream, name, fail_on_loss)
        return ranges

    def expiry_ms(self, start: Offset) -> int:
        """Returns the time until which retention removes no record after an offset."""
        oldest_ms = start.time_ms
        if start.copied_ms is not None:  # what had expired before it was copied is the mirror's gap to report
            oldest_ms = min(oldest_ms, max(start.copied_ms, start.time_ms - start.retention_ms + 10 * _USUAL_LAG_MS))
        return oldest_ms + min(start.retention_ms, self.latest.retention_ms)

    def check_expiry(self, start: Offset, fail_on_loss: bool) -> None:
        """Reports shards in which records after an offset may have expired.

        Positions have gaps, so they cannot prove a loss. There is none if the offset is younger than
        the retention period, or if the shard still has a record at or before the offset.
        """
        if self.latest.time_ms <= self.expiry_ms(start):
            return
        earliest = self.at("earliest").positions
        for shard in sorted(start.positions.keys() | earliest.keys()):
            if shard not in earliest or earliest[shard] > start.position(shard):
                report_loss(self._stream, shard, fail_on_loss)

    def _check_incarnation(self, offset: Offset) -> None:
        if offset.incarnation != self.latest.incarnation:
            raise ValueError(
                f"the checkpoint belongs to another stream, or {self._stream.name} was deleted and created again; "
                "use a new checkpointLocation"
            )
