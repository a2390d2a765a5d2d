"""Checks that reject unsupported options by name."""

from collections.abc import Mapping
from typing import Any

Json = dict[str, Any]

# These affect only speed, or state what the readers detect by themselves.
_HINTS = {
    "compressiontype", "groupfiles", "groupsize", "isfailfast", "maxband", "maxfilesinband", "mergeschema",
    "multiline", "optimizeperformance", "useglueparquetwriter", "uses3listimplementation", "usesparkdatasource",
}


class Unsupported(NotImplementedError):
    """A script uses a part of Glue that this package lacks."""


def unsupported(what: str, advice: str = "see docs/services/jobs/scripts.md") -> Unsupported:
    return Unsupported(f"{what} is not supported by Runnel: {advice}")


class Options:
    """Options with names in any letter case. Each is taken once, and `finish` rejects the rest."""

    def __init__(self, *sources: Mapping[str, Any] | None) -> None:
        self._rest = {name.lower(): (name, value) for source in sources for name, value in (source or {}).items()}

    def take(self, name: str, default: Any = None) -> Any:
        return self._rest.pop(name.lower(), (name, default))[1]

    def flag(self, name: str, default: bool = False) -> bool:
        value = str(self.take(name, default)).lower()
        if value not in ("true", "false"):
            raise ValueError(f"the option {name} must be true or false, not {value}")
        return value == "true"

    def finish(self) -> None:
        if names := [name for key, (name, _) in self._rest.items() if key not in _HINTS]:
            raise unsupported(f"the option {', '.join(names)}")


def listed(value: Any) -> list[Any]:
    """Accepts a single name in place of a list."""
    return [value] if isinstance(value, str) else list(value or ())
