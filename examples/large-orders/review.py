"""A Lambda handler that flags orders for review. It fails on an order without a customer."""

import base64
import json
from typing import Any


def handler(event: dict[str, Any], context: object) -> None:
    orders = [json.loads(base64.b64decode(record["kinesis"]["data"])) for record in event["Records"]]
    print("\n".join(f"review order {o['id']}: {o['customer']} spent {o['total']}" for o in orders))
