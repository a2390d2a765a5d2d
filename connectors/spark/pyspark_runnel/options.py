"""Validation of the data source's options."""

import math
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Literal
from urllib.parse import urlsplit

# A place in a stream: one of its ends, or an arrival time in milliseconds since 1970.
Bound = Literal["earliest", "latest"] | int


@dataclass(frozen=True)
class Connection:
    """What the driver and the executors need to reach a stream."""

    stream: str
    endpoints: tuple[str, ...]
    region: str | None
    retry_seconds: float
    access_key: str | None
    secret_key: str | None = field(repr=False)
    session_token: str | None = field(repr=False)


class Options:
    """Reads options by case-insensitive name, and remembers which names were asked for."""

    def __init__(self, values: Mapping[str, str]) -> None:
        self._values = {name.lower(): value for name, value in values.items()}
        self._known: list[str] = []

    def text(self, name: str) -> str | None:
        self._known.append(name)
        return self._values.get(name.lower())

    def flag(self, name: str, default: bool) -> bool:
        text = self.text(name)
        if text is None:
            return default
        if text.lower() not in ("true", "false"):
            raise ValueError(f"option {name} must be true or false, not {text!r}")
        return text.lower() == "true"

    def seconds(self, name: str) -> float | None:
        text = self.text(name)
        if text is None:
            return None
        try:
            value = float(text)
        except ValueError:
            value = math.nan
        if not 0.001 <= value < math.inf:
            raise ValueError(f"option {name} must be a number of seconds, at least 0.001, not {text!r}")
        return value

    def bound(self, name: str, default: Bound) -> Bound:
        text = self.text(name)
        if text is None:
            return default
        if text.lower() in ("earliest", "trim_horizon"):
            return "earliest"
        if text.lower() == "latest":
            return "latest"
        try:
            time = datetime.fromisoformat(text)
        except ValueError:
            raise ValueError(
                f"option {name} must be earliest, latest or a time such as 2026-03-01T10:00:00Z, not {text!r}"
            ) from None
        return max(0, round(time.replace(tzinfo=time.tzinfo or UTC).timestamp() * 1000))

    def connection(self) -> Connection:
        stream = self.text("stream")
        if not stream:
            raise ValueError("option stream is required")
        # Without an endpoint, boto3 would send the records to AWS.
        urls = self.text("endpoint") or os.getenv("AWS_ENDPOINT_URL_KINESIS") or os.getenv("AWS_ENDPOINT_URL")
        if not urls:
            raise ValueError("option endpoint or the variable AWS_ENDPOINT_URL is required")
        endpoints = tuple(url.strip() for url in urls.split(","))
        for url in endpoints:
            if urlsplit(url).scheme not in ("http", "https") or not urlsplit(url).hostname:
                raise ValueError(f"endpoint {url!r} must be a URL such as http://127.0.0.1:4567")
        key, secret = self.text("accessKeyId"), self.text("secretAccessKey")
        if bool(key) != bool(secret):
            raise ValueError("options accessKeyId and secretAccessKey must be set together")
        region = self.text("region") or os.getenv("AWS_REGION") or os.getenv("AWS_DEFAULT_REGION")
        retry_seconds = self.seconds("retrySeconds") or 120
        return Connection(stream, endpoints, region, retry_seconds, key, secret, self.text("sessionToken"))

    def reject_unknown(self, use: str) -> None:
        """Raises ValueError for an option that nothing has asked for. Spark also passes two of its own."""
        known = {name.lower() for name in self._known} | {"checkpointlocation", "queryname"}
        if unknown := sorted(self._values.keys() - known):
            raise ValueError(f"unknown option {unknown[0]!r} for {use}; the options are {', '.join(sorted(self._known))}")
