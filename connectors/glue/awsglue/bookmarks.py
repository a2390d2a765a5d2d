"""Remembers which objects a job has read. docs/internals/formats/bookmarks.md describes the state."""

import base64
import hashlib
import json
import zlib
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from .buckets import Object

_VERSION = 1
_MAX_BYTES = 250 << 10  # the node stores 256 KiB
_SETTLE_SECONDS = 900  # how long after its modification time an object may still appear in listings


class _Folder(NamedTuple):
    """What one source has read of one path or partition. Each has its own, since a crawler can add a partition long after its objects."""

    floor: float = -1  # all objects modified up to this time were read
    below: int = 0  # the number of those objects
    next_floor: float = -1
    settled: Sequence[str] = ()  # digests of the objects between floor and next_floor
    recent: Sequence[str] = ()  # digests of later objects
    newest: float = -1  # the latest modification time of those
    checksum: int | None = None  # of the objects up to floor; None if the folder has no plain file

    def compacted(self, idle_before: float) -> "_Folder":
        """Replaces the settled digests with a floor, and the recent ones too if runs no longer list the folder."""
        if self.recent and self.newest < idle_before:
            return _Folder(below=self.below, checksum=self.checksum).raised(self.newest, [*self.settled, *self.recent])
        return self.raised(max(self.floor, self.next_floor), self.settled)

    def raised(self, floor: float, digests: Sequence[str]) -> "_Folder":
        """Moves the floor over the objects with these digests."""
        checksum = None if self.checksum is None else _checksum(digests, self.checksum)
        return self._replace(floor=floor, next_floor=-1, below=self.below + len(digests), settled=(), checksum=checksum)


def _digest(*values: object) -> str:
    return hashlib.sha256(json.dumps(values).encode()).hexdigest()[:16]


def _checksum(digests: Iterable[str], start: int = 0) -> int:
    return sum((int(digest, 16) for digest in digests), start) % (1 << 32)


def _is_plain_file(item: Object) -> bool:
    """Reports whether an object was written straight into a bucket's directory, where it can have any modification time."""
    return item.etag.endswith('-1"')


def _identity(item: Object) -> str:
    # The ETag of a plain file changes when the bucket moves to another disk.
    return _digest(item.url, item.size, "" if _is_plain_file(item) else item.etag, item.modified)


class Bookmark:
    def __init__(self, path: Path, paused: bool, trust_times: bool = False) -> None:
        self._path, self._paused, self._trust_times = path, paused, trust_times
        stored = json.loads(path.read_text())
        if stored and stored.get("version") != _VERSION:
            raise ValueError(f"the job's bookmark has the unknown version {stored.get('version')}: upgrade Runnel or reset the bookmark")
        folders = json.loads(zlib.decompress(base64.b64decode(stored["folders"]))) if stored else {}
        self._committed = {key: _Folder(*values) for key, values in folders.items()}
        self._listed: dict[str, _Folder] = {}  # by this run
        self._empty: set[str] = set()
        self.join_keys: int = stored.get("join_keys", 0)

    def unread(self, context: str, url: str, objects: list[Object], listed_at: float) -> list[Object]:
        """Returns the objects that no committed run has read, and marks them as read for the next commit."""
        key = _digest(context, url)
        if not objects:
            self._empty.add(key)
            return []
        old = self._committed.get(key, _Folder())
        above = {_identity(item): item for item in objects if item.modified > old.floor}
        below = [item for item in objects if item.modified <= old.floor]
        if len(below) > old.below:
            raise ValueError(f"{url} has new objects with modification times before the job's bookmark: write them again or reset the bookmark")
        checksum = _checksum(map(_identity, below)) if any(map(_is_plain_file, objects)) else None
        if checksum != old.checksum and any(map(_is_plain_file, below)) and not self._trust_times:
            raise ValueError(f"files in {url} from before the job's bookmark were deleted or replaced, or the exclusions differ, "
                             "so some may be unread. If no file arrives with an old modification time, "
                             "pass --job-bookmark-trust-times true. Otherwise reset the bookmark")
        # Whole minutes compress better.
        next_floor = max(old.floor, (listed_at - _SETTLE_SECONDS) // 60 * 60)
        # A run can read a folder twice, with different exclusions.
        earlier = self._listed.get(key, _Folder())
        recent = {digest: item.modified for digest, item in above.items() if item.modified > next_floor}
        settled = (above.keys() - recent) | set(earlier.settled)
        self._listed[key] = _Folder(old.floor, max(len(below), earlier.below), next_floor, sorted(settled),
                                    sorted({*recent, *earlier.recent} - settled), max([earlier.newest, *recent.values()]), checksum)
        seen = {*old.settled, *old.recent}
        return [item for digest, item in above.items() if digest not in seen]

    def _states(self) -> Iterator[dict[str, _Folder]]:
        """Yields ever smaller forms of the next state. The first names every object, which makes it independent of clocks."""
        yield self._committed | self._listed
        folders = {key: folder for key, folder in self._committed.items() if key not in self._empty} | self._listed
        for idle_before in (-1, min((folder.next_floor for folder in self._listed.values()), default=-1)):
            yield {key: folder.compacted(idle_before) for key, folder in folders.items()}

    def encode(self) -> str:
        for folders in self._states():
            packed = base64.b64encode(zlib.compress(json.dumps(folders, separators=(",", ":")).encode())).decode()
            if len(packed) <= _MAX_BYTES:
                return json.dumps({"version": _VERSION, "join_keys": self.join_keys, "folders": packed})
        raise ValueError("the job's bookmark exceeds 256 KiB: its sources have too many partitions, or objects from the last 15 minutes")

    def commit(self) -> None:
        if not self._paused:
            temporary = self._path.with_suffix(".new")
            temporary.write_text(self.encode())
            temporary.replace(self._path)
            self._committed |= self._listed


# Set by Job.init. It is global because a script can have several GlueContexts.
active: Bookmark | None = None
