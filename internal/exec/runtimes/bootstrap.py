"""Runs a Python handler against the Lambda Runtime API, with only the standard library."""

from __future__ import annotations

import builtins
import decimal
import importlib
import json
import logging
import os
import re
import socket
import sys
import time
import traceback
from types import SimpleNamespace
from typing import Any

import runnel_botocore
import runnel_egress

JSON_LOGS = os.environ.get("AWS_LAMBDA_LOG_FORMAT") == "JSON"
TEXT_FORMAT = "[%(levelname)s]\t%(asctime)s.%(msecs)03dZ\t%(aws_request_id)s\t%(message)s\n"
LOG_FD = os.dup(1)  # handlers may redirect the standard output
CLIENT_FIELDS = ("installation_id", "app_title", "app_version_name", "app_version_code", "app_package_name")


class RuntimeFault(Exception):
    """An error that Lambda reports with a type of its own."""

    def __init__(self, kind: str, message: str, *stack: str) -> None:
        super().__init__(message)
        self.kind = "Runtime." + kind
        self.stack = list(stack)


class Client:
    """Speaks just enough HTTP for the node. http.client is slower, and handlers often patch it."""

    def __init__(self) -> None:
        host, port = os.environ["AWS_LAMBDA_RUNTIME_API"].split(":")
        self.socket = socket.socket()
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.connect((host, int(port)))
        self.reader = self.socket.makefile("rb")

    def call(self, method: str, path: str, body: bytes = b"") -> tuple[dict[str, str], bytes]:
        head = f"{method} /2018-06-01/runtime/{path} HTTP/1.1\r\nHost: runtime\r\nContent-Length: {len(body)}\r\n\r\n"
        self.socket.sendall(head.encode() + body)
        if not self.reader.readline().startswith(b"HTTP/1.1 2"):
            os._exit(1)
        headers = {}
        while line := self.reader.readline().strip():
            name, _, value = line.decode(errors="replace").partition(": ")
            headers[name] = value
        return headers, self.reader.read(int(headers["Content-Length"]))


class LambdaContext:
    def __init__(self, headers: dict[str, str]) -> None:
        self.aws_request_id = headers["Lambda-Runtime-Aws-Request-Id"]
        self.invoked_function_arn = headers.get("Lambda-Runtime-Invoked-Function-Arn")
        self.function_name = os.environ.get("AWS_LAMBDA_FUNCTION_NAME")
        self.function_version = os.environ.get("AWS_LAMBDA_FUNCTION_VERSION")
        self.memory_limit_in_mb = os.environ.get("AWS_LAMBDA_FUNCTION_MEMORY_SIZE")
        self.log_group_name = os.environ.get("AWS_LAMBDA_LOG_GROUP_NAME")
        self.log_stream_name = os.environ.get("AWS_LAMBDA_LOG_STREAM_NAME")
        self.identity = SimpleNamespace(cognito_identity_id=None, cognito_identity_pool_id=None)
        self.tenant_id = None
        self.client_context = None
        self._w3c: Any = None
        if text := headers.get("Lambda-Runtime-Client-Context"):
            given = json.loads(text)
            self._w3c, client = given.get("w3c"), given.get("client")
            if client is not None:
                client = SimpleNamespace(**{**dict.fromkeys(CLIENT_FIELDS), **client})
            self.client_context = SimpleNamespace(custom=given.get("custom"), env=given.get("env"), client=client)
        self._deadline_ms = int(headers["Lambda-Runtime-Deadline-Ms"])

    def get_remaining_time_in_millis(self) -> int:
        return max(0, self._deadline_ms - int(time.time() * 1000))

    def log(self, message: object) -> None:
        sys.stdout.write(str(message))

    def w3c(self) -> dict[str, str]:
        given = self._w3c if isinstance(self._w3c, dict) else {}
        return {k: v for k, v in given.items() if k in ("traceparent", "tracestate", "baggage") and isinstance(v, str)}

    def __repr__(self) -> str:
        return "LambdaContext([" + ",".join(f"{k}={v}" for k, v in vars(self).items() if k[0] != "_") + "])"


class RequestFilter(logging.Filter):
    """Adds aws_request_id, which handlers use in their own log formats."""

    request_id = ""

    def filter(self, record: logging.LogRecord) -> bool:
        record.aws_request_id, record.tenant_id = self.request_id, None
        return True


def write_event(text: str) -> None:
    """Writes one log event, however many lines it has. Package procpool describes the frame."""
    message = text.encode(errors="backslashreplace")
    frame = b"\xa5\x5a\x00\x01" + len(message).to_bytes(4, "big") + message
    while frame:
        try:
            frame = frame[os.write(LOG_FD, frame) :]
        except BlockingIOError:  # a child process can make the shared pipe non-blocking
            time.sleep(0.001)


class EventHandler(logging.StreamHandler):  # type: ignore[type-arg]
    def emit(self, record: logging.LogRecord) -> None:
        try:
            write_event(self.format(record))
        except Exception:  # noqa: BLE001 - a faulty log call must not fail the invocation
            self.handleError(record)


def json_event(level: str, fields: dict[str, Any]) -> str:
    head = {"timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()), "level": level}
    return json.dumps({**head, **fields}, ensure_ascii=False, default=str)


class JSONFormatter(logging.Formatter):
    """Writes Lambda's JSON log format, with the fields that a handler passes as `extra`."""

    standard = frozenset([*vars(logging.makeLogRecord({})), "asctime", "aws_request_id", "tenant_id"])

    def format(self, record: logging.LogRecord) -> str:
        message = record.msg if isinstance(record.msg, dict) and not record.args else record.getMessage()
        fields: dict[str, Any] = {"message": message, "logger": record.name, "requestId": getattr(record, "aws_request_id", "")}
        if record.exc_info and (error := record.exc_info[1]):
            fields.update(errorType=type(error).__name__, errorMessage=str(error), stackTrace=traceback.format_tb(error.__traceback__))
            fields["location"] = f"{record.pathname}:{record.funcName}:{record.lineno}"
        fields.update({k: v for k, v in vars(record).items() if k not in self.standard and k not in fields and v is not None})
        # A custom level counts as the next lower standard one, which ApplicationLogLevel knows.
        return json_event(logging.getLevelName(min(max(record.levelno, 0), logging.CRITICAL) // 10 * 10), fields)


def load_handler(name: str) -> Any:
    module_name, _, attribute = name.rpartition(".")
    module_name = module_name.replace("/", ".").lstrip(".")
    if not module_name:
        raise RuntimeFault("MalformedHandlerName", f"Bad handler '{name}': expected FILE.FUNCTION")
    if module_name.partition(".")[0] in sys.builtin_module_names:
        raise RuntimeFault("BuiltInModuleConflict", f"Cannot use built-in module {module_name} as a handler module")
    try:
        module = importlib.import_module(module_name)
    except ImportError as error:
        raise RuntimeFault("ImportModuleError", f"Unable to import module '{module_name}': {error}") from None
    except SyntaxError as error:
        place = f'  File "{error.filename}" Line {error.lineno}\n    {error.text}'
        raise RuntimeFault("UserCodeSyntaxError", f"Syntax error in module '{module_name}': {error}", place) from None
    if not hasattr(module, attribute):
        raise RuntimeFault("HandlerNotFound", f"Handler '{attribute}' missing on module '{module_name}'")
    return getattr(module, attribute)


# Before Python 3.12, Lambda escapes all characters outside ASCII.
ESCAPES = re.fullmatch(r"AWS_Lambda_python3\.(\d|1[01])", os.environ.get("AWS_EXECUTION_ENV", ""))
quote = json.encoder.encode_basestring_ascii if ESCAPES else json.encoder.encode_basestring
DICTS = (dict, getattr(builtins, "frozendict", dict))  # Lambda's runtimes before Python 3.15 have no frozendict


def encode(value: Any, parents: set[int]) -> str:
    """Returns JSON as Lambda writes it. The json module cannot do that for Decimal, named tuples and keys of bytes."""
    if isinstance(value, str):
        return quote(value)
    if isinstance(value, bytes):
        return quote(value.decode())
    if value is None or isinstance(value, (int, float)):
        return json.dumps(value)
    if isinstance(value, decimal.Decimal):
        return "NaN" if value.is_nan() else str(value)
    if id(value) in parents:
        raise ValueError("Circular reference detected")
    parents.add(id(value))
    # Ask the type, because a dict with attribute access may raise KeyError for an unknown name.
    members = value._asdict() if callable(getattr(type(value), "_asdict", None)) else value
    if isinstance(members, DICTS):
        text = "{" + ", ".join([f"{encode_key(k)}: {encode(v, parents)}" for k, v in members.items()]) + "}"
    elif isinstance(value, (list, tuple)):
        text = "[" + ", ".join([encode(item, parents) for item in value]) + "]"
    else:
        raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")
    parents.remove(id(value))
    return text


def encode_key(key: object) -> str:
    if isinstance(key, (str, bytes)):
        return quote(key if isinstance(key, str) else key.decode())
    if key is None or isinstance(key, (int, float)):
        return quote(json.dumps(key))
    raise TypeError(f"keys must be str, int, float, bool or None, not {type(key).__name__}")


def invoke(handler: Any, headers: dict[str, str], body: bytes) -> bytes:
    try:
        event = json.loads(body)
    except ValueError as error:
        raise RuntimeFault("UnmarshalError", f"Unable to unmarshal input: {error}") from None
    result = handler(event, LambdaContext(headers))
    if isinstance(result, bytes):
        return result
    try:
        return encode(result, set()).encode(errors="backslashreplace")
    except Exception as error:  # noqa: BLE001 - the result's own methods run here
        raise RuntimeFault("MarshalError", f"Unable to marshal response: {error}") from None


def report(error: Exception, request_id: str) -> bytes:
    """Logs an error, and returns it in Lambda's format."""
    kind = error.kind if isinstance(error, RuntimeFault) else type(error).__name__
    frames = [f for f in traceback.extract_tb(error.__traceback__) if f.filename != __file__ and "importlib" not in f.filename]
    # As on Lambda, the frames lose their columns, so that no line of markers follows the source.
    stack = traceback.format_list([(f.filename, f.lineno or 0, f.name, f.line) for f in frames])
    if isinstance(error, RuntimeFault):
        stack = error.stack
    fields = {"errorMessage": str(error), "errorType": kind, "requestId": request_id, "stackTrace": stack}
    if JSON_LOGS:
        write_event(json_event("ERROR", fields))
    else:  # Lambda indents with no-break spaces
        trace = re.sub(r"(?m)^ +", lambda spaces: "\xa0" * len(spaces[0]), "".join(stack))
        write_event(f"[ERROR] {kind}{': ' if str(error) else ''}{error}\nTraceback (most recent call last):\n{trace}")
    return json.dumps(fields).encode()


def main() -> None:
    client, current = Client(), RequestFilter()
    output = EventHandler(sys.stdout)
    output.addFilter(current)
    logging.Formatter.converter = time.gmtime
    logging.basicConfig(handlers=[output], format=TEXT_FORMAT, datefmt="%Y-%m-%dT%H:%M:%S")
    if JSON_LOGS:
        output.setFormatter(JSONFormatter())
        logging.root.setLevel(getattr(logging, os.environ.get("AWS_LAMBDA_LOG_LEVEL", "INFO"), logging.DEBUG))  # Python has no TRACE
    sys.meta_path.insert(0, runnel_botocore.Finder())
    runnel_egress.install()
    sys.path.insert(0, os.environ["LAMBDA_TASK_ROOT"])
    try:
        handler = load_handler(os.environ["_HANDLER"])
    except Exception as error:  # noqa: BLE001 - every error of the user's code is reported
        client.call("POST", "init/error", report(error, ""))
        sys.exit(1)
    while True:
        headers, body = client.call("GET", "invocation/next")
        current.request_id = headers["Lambda-Runtime-Aws-Request-Id"]
        os.environ["_X_AMZN_TRACE_ID"] = headers["Lambda-Runtime-Trace-Id"]
        try:
            outcome, body = "response", invoke(handler, headers, body)
        except Exception as error:  # noqa: BLE001
            outcome, body = "error", report(error, current.request_id)
        client.call("POST", f"invocation/{current.request_id}/{outcome}", body)


if __name__ == "__main__":
    main()
