"""`runnel video` records what ffmpeg writes with its default options, on a strict node with unusual ports."""

import functools
import json
import os
import subprocess

import pytest
from conftest import new_name, until
from nodes import TRUST, shared
from test_bucket_settings import REGION, World
from video import encode, ffmpeg, frames, split

START = "2026-11-26T08:00:00.000Z"


@pytest.fixture(scope="module")
def w():
    with shared("--auth", "strict", "--quotas", "off") as node:
        yield World(node)


def begin(w, *arguments):
    environment = {"AWS_ACCESS_KEY_ID": w.key["id"], "AWS_SECRET_ACCESS_KEY": w.key["secret"],
                   "RUNNEL_ENDPOINT": w.node.grpc, "RUNNEL_REGION": REGION, "RUNNEL_CONFIG": os.devnull}
    return subprocess.Popen([os.environ["RUNNEL"], *arguments], env=environment | TRUST, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def finish(process, media=b"", code=0):
    out, err = process.communicate(media, timeout=120)
    assert process.returncode == code, err
    return (err if code else out).decode().strip()


def video(w, *arguments, media=b"", code=0):
    return finish(begin(w, "video", *arguments), media, code)


def periods(w, name):
    return [(p["from"], round(p["seconds"])) for p in json.loads(video(w, "list", name, "--output", "json"))]


@functools.cache
def still(seconds, key_interval):
    return ffmpeg("-f", "lavfi", "-i", f"color=size=16x16:rate=1:duration={seconds}", "-c:v", "libx264", "-preset", "ultrafast",
                  "-g", str(key_interval), "-f", "matroska", "-")


@pytest.fixture
def name(w):
    video(w, "create", name := new_name("camera"))
    return name


@pytest.mark.own_nodes
def test_job_finds_the_aws_port(w):
    assert "No jobs" in finish(begin(w, "job", "list"))


@pytest.mark.parametrize("command", ["video", "job"])
def test_missing_key_is_named(w, command):
    result = subprocess.run([os.environ["RUNNEL"], command, "list", "--endpoint", w.node.grpc], env={"RUNNEL_CONFIG": os.devnull} | TRUST,
                            capture_output=True, timeout=120, check=False)
    assert result.returncode == 1 and b"requires an access key" in result.stderr


def test_create_and_delete(w, name):
    video(w, "create", name, code=10)
    assert name in video(w, "list")
    video(w, "delete", name)
    assert "runnel video create" in video(w, "put", name, code=9)


def test_pipe_to_clip_and_url(w, name, tmp_path):
    (source := tmp_path / "in.mkv").write_bytes(encode(audio=True))
    piped = ffmpeg("-i", str(source), "-c", "copy", "-f", "matroska", "-")
    assert len(split(piped)[1]) > 4, "ffmpeg should cut between key frames"
    assert "stored 4 fragments" in video(w, "put", name, "--start", START, media=piped)
    assert [seconds for _, seconds in periods(w, name)] == [4]

    pictures, clip = frames(piped), str(tmp_path / "clip.mp4")
    video(w, "clip", name, clip)
    assert frames(clip) == pictures and frames(clip, "a") == frames(piped, "a")
    assert frames(video(w, "url", name, "--from", "2026-11-26T08:00:01.5Z", "--to", "2026-11-26T08:00:02.5Z")) == pictures[10:30]


def test_bad_input_keeps_earlier_frames(w, name):
    assert "Nothing was stored" in video(w, "put", name, media=b"\0\0\0\x18ftypmp42", code=1)
    assert "no frames" in video(w, "put", name, code=1)
    header, clusters = split(encode(audio=True))
    assert "truncated" in video(w, "put", name, media=header + clusters[0] + clusters[1][:100], code=1)
    assert [seconds for _, seconds in periods(w, name)] == [1]


def test_older_upload_gives_way(w, name):
    header, clusters = split(encode(audio=True))
    with begin(w, "video", "put", name, "--start", START) as older:
        older.stdin.write(header + clusters[0] + clusters[1])
        older.stdin.flush()
        until(lambda: periods(w, name))
        video(w, "put", name, media=header + clusters[0])
        assert "newer upload" in finish(older, clusters[2], code=10)


def test_clip_is_whole_or_absent(w, name, tmp_path):
    clip = tmp_path / "clip.mp4"
    video(w, "clip", name, clip, code=9)
    video(w, "put", name, "--start", START, media=still(60, 30))
    video(w, "put", name, "--start", "2026-11-26T09:00", media=still(200, 1))
    assert periods(w, name) == [(START, 60), ("2026-11-26T09:00:00.000Z", 200)]
    assert "200 fragments" in video(w, "clip", name, clip, code=2)
    assert not list(tmp_path.iterdir())
    video(w, "clip", name, clip, "--from", "2026-11-26T08:00:21", "--to", "2026-11-26T08:00:25")
    assert len(frames(str(clip))) == 30, "it begins at the previous key frame"

    header, clusters = split(still(60, 30))
    video(w, "put", name, "--start", "2026-11-26T08:30", media=header + b"".join(clusters[1:]))
    assert "key frame" in video(w, "clip", name, clip, "--to", "2026-11-26T08:45", code=1)
    video(w, "clip", name, clip, "--to", "2026-11-26T08:45", "--partial")
    assert len(frames(str(clip))) == 90
    keyless = begin(w, "video", "url", name, "--from", "2026-11-26T08:30", "--to", "2026-11-26T08:45")
    url, warning = keyless.communicate(timeout=120)
    assert b"begins without a key frame" in warning
    assert len(frames(url.decode().strip())) == 30


@pytest.mark.parametrize(("rate", "seconds"), [(20, 8), (20, 15), (5, 3)])
@pytest.mark.parametrize("frame", [42, 44, 59, 60])
def test_dropout_among_b_frames_is_a_gap(w, name, tmp_path, frame, rate, seconds):
    media = ffmpeg("-f", "lavfi", "-i", f"testsrc2=size=96x64:rate={rate}:duration={100 / rate},setpts='PTS+gte(N,{frame})*{seconds}/TB'",
                   "-fps_mode", "passthrough", "-c:v", "libx264", "-x264-params", "keyint=60:open-gop=1:scenecut=0:bframes=3:b-adapt=0",
                   "-f", "matroska", "-")
    video(w, "put", name, "--start", START, media=media)
    lengths = [period["seconds"] for period in json.loads(video(w, "list", name, "--output", "json"))]
    # Up to three B-frames from before the dropout are stored after it.
    assert lengths == [pytest.approx((frame - 1.5) / rate, abs=1.6 / rate), pytest.approx((100 - frame) / rate, abs=0.01)]
    video(w, "clip", name, tmp_path / "clip.mp4")
    assert frames(str(tmp_path / "clip.mp4")) == frames(media)


def test_overlapping_uploads_are_reported(w, name):
    video(w, "put", name, media=still(60, 30))
    assert b"may overlap" in begin(w, "video", "put", name).communicate(still(60, 30), timeout=120)[1]
    assert b"uploads overlap" in begin(w, "video", "url", name, "--from", "1h").communicate(timeout=120)[1]
