"""Makes botocore follow AWS_ENDPOINT_URL before 1.31 (boto3 1.28). Otherwise a handler would send its data to AWS."""

from __future__ import annotations

import os
import re
import sys
from importlib.machinery import ModuleSpec, PathFinder
from typing import Any

# The key that the node has provided. One from the function's configuration has no session token.
KEY = os.environ.get("AWS_ACCESS_KEY_ID")
NODE_KEY = KEY if KEY == "function" or os.environ.get("AWS_SESSION_TOKEN") else None


def patch(session: Any) -> None:
    """Redirects only clients with the node's key. Others can work against AWS, and released functions may rely on that."""
    original = session.create_client

    def create_client(*args: Any, **options: Any) -> Any:
        client = original(*args, **options)
        options.update(zip(original.__code__.co_varnames, args))
        credentials = client._request_signer._credentials  # None if requests are unsigned
        if options.get("endpoint_url") or credentials is None or credentials.access_key != NODE_KEY:
            return client
        service = re.sub(r"\W", "_", client.meta.service_model.metadata.get("serviceId", "")).upper()
        options["endpoint_url"] = os.environ.get("AWS_ENDPOINT_URL_" + service) or os.environ.get("AWS_ENDPOINT_URL") or None
        return original(**options)

    session.create_client = create_client


class Finder:
    """Patches botocore when a handler imports it, so that other handlers do not pay for the import."""

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        if name != "botocore.session" or os.environ.get("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "").lower() == "true":
            return None
        version = [int(number) for number in re.findall(r"\d+", sys.modules["botocore"].__version__)]
        spec = PathFinder.find_spec(name, path, target)
        if spec is None or version >= [1, 31] or not hasattr(spec.loader, "exec_module"):
            return None
        loader: Any = spec.loader
        execute = loader.exec_module

        def exec_module(module: Any) -> None:
            execute(module)
            if module.__name__ == name:  # the modules of a zip file share a loader
                patch(module.Session)

        loader.exec_module = exec_module
        return spec
