"""AWS's Java producers write through one node, and its parser library reads through the others."""

import datetime
import time
import uuid

import pytest
from lake import eventually
from video import (
    FRAME_RATE,
    SEGMENT,
    elements,
    encode,
    ffmpeg,
    frames,
    persisted,
    put_media,
    split,
)

START = int(time.time() - 600) * 1000 + 125  # epoch milliseconds
END = START + 3_600_000
UPLOADERS = ["PutMediaClient", "AmazonKinesisVideoPutMedia"]
EARLIEST = {"startSelectorType": "EARLIEST"}


@pytest.fixture
def stream(account):
    name = uuid.uuid4().hex
    account.client("kinesisvideo").create_stream(StreamName=name, DataRetentionInHours=1)
    return name


@pytest.fixture
def upload(account, certificate, stream):
    """Uploads without Java, and returns the fragment numbers."""
    options = {"key": (account.key, account.secret), "region": account.region, "ca": str(certificate)}
    return lambda media: persisted(put_media(account.node.endpoint, stream, media, START / 1000, **options))


@pytest.fixture
def source(tmp_path):
    return tmp_path / "source.mkv"


@pytest.fixture
def merged(tmp_path):
    return tmp_path / "merged.mkv"


def column(fragments, name):
    return [fragment[name] for fragment in fragments]


def assert_same_frames(got, want, audio=False):
    for track in "va" if audio else "v":
        assert frames(got, track) == frames(want, track) != []


def since_start():
    start = datetime.datetime.fromtimestamp(START // 1000, datetime.UTC)
    return {"FragmentSelectorType": "PRODUCER_TIMESTAMP",
            "TimestampRange": {"StartTimestamp": start, "EndTimestamp": start + datetime.timedelta(hours=1)}}


@pytest.mark.parametrize("uploader", UPLOADERS)
@pytest.mark.parametrize(("codec", "audio"), [("h264", False), ("h265", True)])
def test_a_file_comes_back_with_the_same_frames(java, nodes, stream, upload, source, merged, uploader, codec, audio):
    media = encode(4, codec, audio)
    source.write_bytes(media)
    acks = java.call(uploader, nodes[0], stream, source, start=START)
    numbers = persisted(acks)
    assert len(numbers) == 4, acks
    for number in numbers:
        assert [ack["EventType"] for ack in acks if ack.get("FragmentNumber") == number] == ["BUFFERING", "RECEIVED", "PERSISTED"]

    upload(encode(1, b_frames=0))  # The parser looks ahead, and would wait for the end of the response.
    read = java.call("GetMediaWorker", nodes[1], stream, merged, selector=EARLIEST, fragments=4)
    assert column(read, "number") == numbers
    assert column(read, "producerMs") == [START + ack["FragmentTimecode"] for ack in acks if ack["EventType"] == "PERSISTED"]
    assert column(read, "serverMs") == pytest.approx([time.time() * 1000] * 4, abs=120_000)
    assert [kind for kind, *_ in elements(merged.read_bytes())].count(SEGMENT) == 1, "the merger found different headers"
    assert_same_frames(merged.read_bytes(), media, audio)


@pytest.mark.parametrize("uploader", UPLOADERS)
def test_an_error_follows_the_earlier_acknowledgements(java, nodes, stream, source, uploader):
    header, clusters = split(encode())
    source.write_bytes(header + clusters[1] + clusters[2] + clusters[0] + clusters[3] * 30)
    acks = java.call(uploader, nodes[1], stream, source, start=START)
    assert (len(persisted(acks)), acks[-1]["EventType"], acks[-1]["ErrorId"]) == (2, "ERROR", 4004)


@pytest.mark.parametrize(("audio", "options"), [
    pytest.param(False, {"annexB": True}, id="annex-b"),
    pytest.param(True, {"absolute": True}, id="audio"),
    pytest.param(False, {"absolute": True, "endMarkers": True}, id="end-markers"),
    pytest.param(False, {"ticksPerMs": 10}, id="timecode-scale"),
])
def test_native_producer(java, nodes, account, source, merged, audio, options):
    source.write_bytes(encode())
    if audio:  # The producer takes no audio that is earlier than its fragment's key frame, so there are no B-frames.
        source.write_bytes(encode(b_frames=0))
        source.write_bytes(ffmpeg("-i", str(source), "-itsoffset", "0.05", "-f", "lavfi", "-i", "sine=sample_rate=48000:duration=3.84",
                                  "-c:v", "copy", "-c:a", "aac", "-f", "matroska", "-"))
    media, stream = source.read_bytes(), uuid.uuid4().hex
    numbers = java.call("NativeProducer", nodes[2], stream, source, start=START, pauseMs=10, **options)

    control = account.client("kinesisvideo")
    assert control.describe_stream(StreamName=stream)["StreamInfo"]["MediaType"] == "video/h264" + ",audio/aac" * audio
    assert control.list_tags_for_stream(StreamName=stream)["Tags"] == {"site": "depot"}
    read = java.call("GetMediaForFragmentListWorker", nodes[1], stream, merged, start=START, end=END)
    assert column(read, "number") == numbers
    first = read[0]["producerMs"]  # Relative times count from when the producer connects.
    assert first == (START if options.get("absolute") else pytest.approx(read[0]["serverMs"], abs=10_000))
    assert column(read, "producerMs") == [first + 1000 * i for i in range(4)]
    assert column(read, "tags") == [{"place": "door", "index": str(i)} for i in range(4)]
    assert_same_frames(merged.read_bytes(), media, audio)

    archive = account.client("kinesis-video-archived-media")
    assert_same_frames(archive.get_clip(StreamName=stream, ClipFragmentSelector=since_start())["Payload"].read(), media, audio)
    session = archive.get_hls_streaming_session_url(StreamName=stream, PlaybackMode="ON_DEMAND", HLSFragmentSelector=since_start())
    assert_same_frames(session["HLSStreamingSessionURL"], media, audio)


def test_get_media_continues_on_another_node(java, nodes, stream, upload, merged):
    numbers = upload(encode(5))
    second = java.call("GetMediaWorker", nodes[1], stream, merged, selector=EARLIEST, fragments=2)[1]
    for selector in ({"startSelectorType": "CONTINUATION_TOKEN", "continuationToken": second["token"]},
                     {"startSelectorType": "FRAGMENT_NUMBER", "afterFragmentNumber": second["number"]}):
        read = java.call("GetMediaWorker", nodes[2], stream, merged, selector=selector, fragments=2)
        assert column(read, "number") == numbers[2:4]
        assert frames(merged.read_bytes()) == frames(encode(5))[2 * FRAME_RATE:4 * FRAME_RATE]


def test_get_media_ends_before_the_sdk_times_out(java, nodes, stream, upload, merged):
    numbers = upload(encode())
    read = java.call("GetMediaWorker", nodes[1], stream, merged, selector=EARLIEST, fragments=1000)
    assert column(read, "number") == numbers
    assert_same_frames(merged.read_bytes(), encode())


def test_later_pages_keep_the_range(java, nodes, stream, upload, merged):
    """The worker lists 100 fragments, and then sends the token without the selector."""
    numbers = upload(encode(120))
    read = java.call("GetMediaForFragmentListWorker", nodes[2], stream, merged, start=START + 5000, end=START + 114_000)
    assert column(read, "number") == numbers[5:115]
    assert frames(merged.read_bytes()) == frames(encode(120))[5 * FRAME_RATE:115 * FRAME_RATE]


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_the_continuous_worker_survives_a_restart(java, nodes, account, stream, upload, tmp_path, end):
    header, clusters = split(encode(6))
    progress = tmp_path / "progress"
    progress.touch()
    # The worker counts a fragment once the next one begins.
    java.begin("ContinuousGetMediaWorker", nodes[1], stream, progress, selector=EARLIEST, fragments=5)
    numbers = upload(header + b"".join(clusters[:3]))
    eventually("two fragments are read", lambda: len(progress.read_text().split()) >= 2)
    getattr(nodes[1], end)()
    nodes[1].start()
    numbers += upload(header + b"".join(clusters[3:]))
    assert len(numbers) == 6
    eventually("five fragments are read", lambda: len(progress.read_text().split()) >= 5)
    control = account.client("kinesisvideo")
    control.delete_stream(StreamARN=control.describe_stream(StreamName=stream)["StreamInfo"]["StreamARN"])  # ends the response
    assert java.result()[:5] == numbers[:5]


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_the_native_producer_survives_a_restart(java, nodes, account, stream, source, merged, end):
    source.write_bytes(encode(20))
    archive = account.client("kinesis-video-archived-media")
    java.begin("NativeProducer", nodes[2], stream, source, start=START, pauseMs=1000 // FRAME_RATE, absolute=True)
    eventually("a fragment is stored", lambda: archive.list_fragments(StreamName=stream, FragmentSelector=since_start())["Fragments"])
    getattr(nodes[2], end)()
    nodes[2].start()
    numbers = java.result()
    read = java.call("GetMediaForFragmentListWorker", nodes[1], stream, merged, start=START, end=END)
    assert column(read, "producerMs") == [START + 1000 * i for i in range(20)]
    assert set(numbers) <= set(column(read, "number"))
    assert_same_frames(merged.read_bytes(), encode(20))


@pytest.mark.parametrize("options", [
    pytest.param({"rotationMs": 35_000, "pauseMs": 1000 // FRAME_RATE}, id="credentials-rotate"),
    pytest.param({"silenceMs": 35_000, "endMarkers": True}, id="idle-upload-ends"),
])
def test_the_native_producer_changes_connections(java, nodes, stream, source, merged, options):
    source.write_bytes(encode(40))
    numbers = java.call("NativeProducer", nodes[2], stream, source, start=START, absolute=True, **options)
    read = java.call("GetMediaForFragmentListWorker", nodes[1], stream, merged, start=START, end=END)
    assert column(read, "producerMs") == [START + 1000 * i for i in range(40)]
    assert column(read, "number") == numbers
    assert_same_frames(merged.read_bytes(), encode(40))
