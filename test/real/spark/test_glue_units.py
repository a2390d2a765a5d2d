"""The parts of connectors/glue that need neither a JVM nor a node."""

import io
import json
import random
import subprocess
import sys

import pytest
from awsglue import bookmarks, text
from awsglue.bookmarks import Bookmark
from awsglue.buckets import Object
from awsglue.job import Job
from awsglue.utils import GlueArgumentError, getResolvedOptions


def test_arguments():
    argv = ["job.py", "--enable-metrics", "--a-b", "--x=1", "--c=d=e", "--empty", "", "--JOB_RUN_ID", "r", "--other", "--c=1"]
    assert getResolvedOptions(argv, ["a-b", "c", "empty"]) == {
        "a_b": "--x=1", "c": "d=e", "empty": "", "JOB_RUN_ID": "r", "job_bookmark_option": "job-bookmark-disable"}
    with pytest.raises(GlueArgumentError, match="required: --oth"):
        getResolvedOptions(argv, ["oth"])
    subprocess.run([sys.executable, "-c", "import sys, awsglue.utils; assert not {'pyspark', 'boto3'} & set(sys.modules)"], check=True)


def test_json_split_anywhere(monkeypatch):
    rng = random.Random(1)
    for _ in range(2000):
        monkeypatch.setattr(text, "_CHUNK", rng.randint(1, 40))
        records = [{"k": rng.choice([1.5e30, None, '}{"\\😀', [{}, True]])} for _ in range(rng.randint(1, 5))]
        content = rng.choice(["", "\r\n", "  "]).join(json.dumps(r, indent=rng.choice([None, 1])) for r in records)
        assert list(text.JsonFormat().records(io.StringIO(content))) == records
        with pytest.raises(ValueError, match="malformed"):
            list(text.JsonFormat().records(io.StringIO(content[:-rng.randint(1, 8)])))


@pytest.mark.parametrize(("content", "problem"), [("a,b\n1,2,3", "3 fields"), ("a,a\n1,2", "repeats"), ('a,b\n1,"2\n3,4', "end of data")])
def test_malformed_csv(content, problem):
    with pytest.raises(Exception, match=problem):
        list(text.CsvFormat(header=True).records(io.StringIO(content)))


def run(path, folders, now):
    bookmark = Bookmark(path, paused=False)
    read = [item for url, objects in folders.items() for item in bookmark.unread("source", url, objects, now)]
    bookmark.commit()
    assert path.stat().st_size <= 256 << 10
    return read


def test_bookmark_reads_each_object_once(tmp_path):
    """Objects share seconds, appear late, and outgrow the state. Runs leave out partitions, as predicates do."""
    path, rng = tmp_path / "state", random.Random(1)
    path.write_text("{}")
    folders, read = {name: [] for name in "abcd"}, []
    for now in range(10_000, 16_000, 600):
        for i in range(5000):
            folders[rng.choice("abcd")].append(Object(f"{now}/{i}", 1, "e", now - rng.randrange(1500)))
        read += run(path, {name: folders[name] for name in rng.sample("abc", 2)}, now)
    read += run(path, folders, 20_000)
    assert sorted(read) == sorted(item for objects in folders.values() for item in objects)
    folders["a"].append(Object("backdated", 1, "e", 5))
    with pytest.raises(ValueError, match="before the job's bookmark"):
        run(path, folders, 21_000)


def test_bookmark_limits(tmp_path):
    path = tmp_path / "state"
    path.write_text("{}")
    folders = {str(i): [Object(str(i), 1, "e", 1)] for i in range(25_000)}
    with pytest.raises(ValueError, match="exceeds 256 KiB"):
        run(path, folders, 10_000)
    assert len(run(path, dict(list(folders.items())[:15_000]), 10_000)) == 15_000


def test_bookmark_of_a_job_that_reads_only_the_latest_partitions(tmp_path):
    path, everything = tmp_path / "state", {}
    path.write_text("{}")
    for now in range(10_000, 50_000, 4000):
        folders = {f"{now}/{i}": [Object(f"{now}/{i}/{j}", 1, "e", now - i / 1000) for j in range(4)] for i in range(1000)}
        assert len(run(path, folders, now)) == 4000
        everything |= folders
    assert run(path, everything, 60_000) == []


def test_bookmark_survives_partial_listings_and_a_new_disk(tmp_path):
    path, a, b = tmp_path / "state", Object("a", 1, '"x-1"', 1), Object("b", 1, '"y"', 1)
    path.write_text("{}")
    bookmark = Bookmark(path, paused=False)
    assert [bookmark.unread("source", "f", [item], 10) for item in (a, b)] == [[a], [b]]
    bookmark.commit()
    assert run(path, {"f": []}, 20) == run(path, {"f": [a._replace(etag='"z-1"'), b]}, 30) == []
    assert len(run(path, {"f": [a, b._replace(etag='"z"')]}, 40)) == 1


def test_bookmark_notices_a_backdated_file_in_place_of_a_deleted_one(tmp_path, monkeypatch):
    path = tmp_path / "state"
    path.write_text("{}")
    folders = {str(i): [Object(f"{i}/{j}", 1, '"x-1"', j) for j in range(3)] for i in range(10_000)}
    assert len(run(path, folders, 10_000)) == 30_000
    assert run(path, folders, 11_000) == []
    del folders["7"][0]
    with pytest.raises(ValueError, match="deleted or replaced"):
        run(path, {"7": [*folders["7"], Object("backdated", 1, '"x-1"', 1)]}, 12_000)

    monkeypatch.setenv("RUNNEL_BOOKMARK_FILE", str(path))
    monkeypatch.setattr(bookmarks, "active", None)
    monkeypatch.setattr(sys, "argv", ["job.py", "--job-bookmark-option", "job-bookmark-enable", "--job-bookmark-trust-times", "true"])
    Job(None).init("job")
    assert bookmarks.active.unread("source", "7", folders["7"], 12_000) == []
    bookmarks.active.commit()
    assert run(path, folders, 13_000) == []
