"""Lambda handlers for the tests of SQL applications. They append each event to the file $EVENTS."""

import base64
import json
import os


def note(event):
    with open(os.environ["EVENTS"], "ab", buffering=0) as events:
        events.write(json.dumps(event).encode() + b"\n")


def parse(event, _):
    """A pre-processor that turns "tea=2" into JSON, drops comments, and responds in reverse order."""
    note(event)
    return {"records": [{"recordId": r["recordId"], **parse_one(base64.b64decode(r["data"]).decode())} for r in reversed(event["records"])]}


def parse_one(text):
    if text.startswith("#"):
        return {"result": "Dropped"}
    if "=" not in text:
        return {"result": "ProcessingFailed"}
    item, n = text.split("=")
    return {"result": "Ok", "data": base64.b64encode(json.dumps({"item": item, "n": int(n)}).encode()).decode()}


def collect(event, _):
    """An output that fails the first delivery of a row with the word "retry"."""
    note(event)

    def result(r):
        first = r["lambdaDeliveryRecordMetadata"]["retryHint"] == 0
        return "DeliveryFailed" if first and b"retry" in base64.b64decode(r["data"]) else "Ok"

    return {"records": [{"recordId": r["recordId"], "result": result(r)} for r in event["records"]]}
