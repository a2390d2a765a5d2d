"""Delivery streams whose records a handler for AWS Lambda changes, with Amazon's runtime client for Python."""

import pathlib
import sys

import pytest
from conftest import until
from nodes import running
from test_firehose import bucket, objects, running_stream

FUNCTION = "arn:aws:lambda:us-east-1:000000000000:function:capitals"
HANDLER = pathlib.Path(__file__).parents[2] / "delivery/function/testdata/app.py"


@pytest.mark.own_nodes
def test_python_handler(tmp_path):
    function = tmp_path / "capitals"
    function.mkdir()
    (function / "app.py").write_text(HANDLER.read_text())
    bootstrap = function / "bootstrap"
    bootstrap.write_text(f"#!/bin/sh\nexec {sys.executable} -m awslambdaric app.handler\n")
    bootstrap.chmod(0o755)
    processors = [{"Type": "Lambda", "Parameters": [{"ParameterName": "LambdaArn", "ParameterValue": FUNCTION}]}]
    with running("--quotas", "off", "--functions", str(tmp_path)) as node:
        firehose = node.client("firehose")
        to = bucket("lake", ProcessingConfiguration={"Enabled": True, "Processors": processors})
        firehose.create_delivery_stream(DeliveryStreamName="capitals", ExtendedS3DestinationConfiguration=to)
        running_stream(firehose, "capitals")
        firehose.put_record_batch(DeliveryStreamName="capitals", Records=[{"Data": b"one "}, {"Data": b""}, {"Data": b"two"}])
        until(lambda: b"".join(objects(node, "lake").values()) == b"ONE TWO")
