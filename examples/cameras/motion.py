"""Read the fragments of a video stream's last ten minutes in order, and report which of them show motion."""

import argparse
import os
import subprocess
import time

import boto3  # type: ignore[import-untyped]

SIDE = 16  # frames are compared as small gray squares
THRESHOLD = 10  # a smaller change of brightness is noise


def has_motion(fragment: bytes) -> bool:
    """Each fragment is a complete Matroska document, so ffmpeg can decode it alone."""
    command = f"ffmpeg -v error -f matroska -i - -s {SIDE}x{SIDE} -pix_fmt gray -f rawvideo -"
    pixels = subprocess.check_output(command.split(), input=fragment)
    return any(abs(now - later) > THRESHOLD for now, later in zip(pixels, pixels[SIDE * SIDE :], strict=False))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stream")
    name = parser.parse_args().stream
    control = boto3.client("kinesisvideo", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
    endpoint = control.get_data_endpoint(StreamName=name, APIName="LIST_FRAGMENTS")["DataEndpoint"]
    archive = boto3.client("kinesis-video-archived-media", endpoint_url=endpoint)

    period = {"StartTimestamp": time.time() - 600, "EndTimestamp": time.time()}
    selector = {"FragmentSelectorType": "PRODUCER_TIMESTAMP", "TimestampRange": period}
    pages = archive.get_paginator("list_fragments").paginate(StreamName=name, FragmentSelector=selector)
    # The API promises no order, but fragment numbers rise.
    for fragment in sorted(pages.search("Fragments"), key=lambda f: int(f["FragmentNumber"])):
        media = archive.get_media_for_fragment_list(StreamName=name, Fragments=[fragment["FragmentNumber"]])
        print(f"{fragment['ProducerTimestamp']:%H:%M:%S}", "motion" if has_motion(media["Payload"].read()) else "still")


if __name__ == "__main__":
    main()
