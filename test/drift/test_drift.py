"""The drift check, against the installed botocore with planted additions."""

import copy
from pathlib import Path

import botocore
from drift import DOCS, REFERENCES, Gap, compare, read_model, read_reference

MODEL = read_model(Path(botocore.__file__).parents[1], "kinesis")
SERVED = read_reference("\n".join((DOCS / page).read_text() for page in REFERENCES["kinesis"]))


def test_kinesis_is_complete():
    assert SERVED.keys() == MODEL["operations"].keys()
    assert compare(MODEL, MODEL, SERVED) == (set(), set())


def test_additions_are_reported():
    newer = copy.deepcopy(MODEL)
    newer["operations"]["PurgeQueue"] = {}
    shapes = newer["shapes"]
    shapes["PutRecordsRequestEntry"]["members"]["Label"] = {"shape": "Tag"}
    shapes["PutRecordOutput"]["members"]["Label"] = {"shape": "Tag"}
    shapes["QueueStartingPositionType"]["enum"].append("MIDDLE")
    gaps, new = compare(MODEL, newer, SERVED)
    assert gaps == {
        Gap("PurgeQueue", "operation"),
        Gap("PutRecords", "request member", "Records.Label"),
        Gap("CreateQueue", "value", "StreamConfigurationList.StartingPosition.Type=MIDDLE"),
    }
    assert new == gaps | {Gap("PutRecord", "response member", "Label")}
    assert compare(newer, newer, SERVED) == (gaps, set())
