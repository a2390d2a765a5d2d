"""Sends each batch to the test as one line, and fails if the test says so."""

import base64
import os
import socket

connection = socket.create_connection(("127.0.0.1", int(os.environ["PORT"]))).makefile("rwb")


def handler(event, context):
    connection.write(b" ".join(base64.b64decode(r["kinesis"]["data"]).strip() for r in event["Records"]) + b"\n")
    connection.flush()
    if connection.readline() != b"true\n":
        raise RuntimeError("the test rejected the batch")
