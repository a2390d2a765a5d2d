"""Prints what botocore's models have and Runnel's AWS APIs lack.

Runnel's operations, request members and enum values come from the generated references in docs/, which
Go tests keep current. Those list no responses, so response members are compared between two versions
of botocore. The exit code is 1 if Runnel lacks an operation, request member or enum value of Kinesis.
"""

import argparse
import gzip
import json
import re
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

DOCS = Path(__file__).parents[2] / "docs/reference/api"
REFERENCES = {
    "kinesis": ["kinesis.md", "queues.md"],
    "firehose": ["firehose.md"],
    "kinesisanalytics": ["analytics-v1.md"],
    "kinesisanalyticsv2": ["analytics-v2.md"],
    "athena": ["athena.md"],
    "cloudwatch": ["cloudwatch.md"],
    "dynamodb": ["dynamodb.md"],
    "glue": ["glue.md"],
    "lambda": ["lambda.md"],
}
ITEM = re.compile(r"^- (.*)\n((?:  .*\n)*)", re.MULTILINE)  # a list item and the items below it
MEMBER = re.compile(r"`(\w+)`(?:\\\*)? \((.*?)\)(?:: .*)?")

Model = dict[str, Any]
Members = dict[str, set[str]]  # enum values by member path; empty if any value is accepted


class Gap(NamedTuple):
    operation: str
    kind: str
    name: str = ""


def read_sections(page: str) -> dict[str, str]:
    """Returns the text below each heading of a page. A shared structure's heading keeps one #."""
    sections = (section.partition("\n") for section in page.split("\n##")[1:])
    return {heading.strip(): body + "\n" for heading, _, body in sections}


def read_members(sections: dict[str, str], text: str, outer: tuple[str, ...] = ()) -> Iterator[tuple[str, set[str]]]:
    """Yields the path and enum values of each member in a list, and follows the links to what is shared."""
    for line, below in ITEM.findall(text):
        names = re.findall(r"`(\w+)`", line)
        if line.startswith("Not supported"):
            yield from ((name, set()) for name in names)
        elif line.startswith("[Common]"):
            common = [item for item in ITEM.finditer(sections["Common members"]) if item[1].split("`")[1] in names]
            yield from read_members(sections, "".join(item[0] for item in common), outer)
        elif member := MEMBER.fullmatch(line):
            name, kind = member.groups()
            enum, link = re.search(r"\benum (.*)", kind), re.search(r"\[([\w-]+)\]\(#(?!long-patterns)", kind)
            yield name, set(enum[1].split(", ")) if enum else set()
            if not link:
                inner = read_members(sections, textwrap.dedent(below), outer)
            elif link[1] in outer:
                continue
            else:
                inner = read_members(sections, sections["# " + link[1]], (*outer, link[1]))
            yield from ((f"{name}.{path}", values) for path, values in inner)
        else:
            raise ValueError(f"cannot read the member {line!r}")


def read_reference(text: str) -> dict[str, Members]:
    """Returns the request members of each operation in one or more generated references."""
    return {
        heading: dict(read_members(sections, body))
        for sections in map(read_sections, text.split("\n# "))
        for heading, body in sections.items() if " " not in heading
    }


def read_model(packages: Path, service: str) -> Model:
    path = max((packages / "botocore/data" / service).glob("*/service-2.json*"))
    model: Model = json.loads(gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes())
    return model


def version(packages: Path) -> str:
    return next(packages.glob("botocore-*.dist-info")).stem


def walk(model: Model, name: str, prefix: str = "", outer: tuple[str, ...] = ()) -> Iterator[tuple[str, set[str]]]:
    """Yields the path and enum values of each member of a structure, at any depth."""
    if not name or name in outer:
        return
    for member, target in model["shapes"][name].get("members", {}).items():
        while (shape := model["shapes"][target["shape"]])["type"] == "list":
            target = shape["member"]
        yield prefix + member, set(shape.get("enum", ()))
        yield from walk(model, target["shape"], f"{prefix}{member}.", (*outer, name))


def request_gaps(model: Model, served: dict[str, Members]) -> Iterator[Gap]:
    for name, operation in model["operations"].items():
        if name not in served:
            yield Gap(name, "operation")
            continue
        ours = served[name]
        for path, values in walk(model, operation.get("input", {}).get("shape", "")):
            parent = path.rpartition(".")[0]
            if ours.get(path):
                yield from (Gap(name, "value", f"{path}={value}") for value in values - ours[path])
            elif path not in ours and (not parent or parent in ours):
                yield Gap(name, "request member", path)


def response_members(model: Model, served: dict[str, Members]) -> set[Gap]:
    return {
        Gap(name, "response member", path)
        for name, operation in model["operations"].items() if name in served
        for path, _ in walk(model, operation.get("output", {}).get("shape", ""))
    }


def compare(reviewed: Model, newest: Model, served: dict[str, Members]) -> tuple[set[Gap], set[Gap]]:
    """Returns all gaps in requests, and the gaps and response members that the reviewed model lacks."""
    gaps = set(request_gaps(newest, served))
    responses = response_members(newest, served) - response_members(reviewed, served)
    outermost = {g for g in responses if g._replace(name=g.name.rpartition(".")[0]) not in responses}
    return gaps, (gaps - set(request_gaps(reviewed, served))) | outermost


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reviewed", type=Path, help="directory in which the last reviewed botocore is installed")
    parser.add_argument("newest", type=Path, help="directory in which the newest botocore is installed")
    parser.add_argument("--all", action="store_true", help="also list the gaps that the reviewed version had")
    args = parser.parse_args()

    print(f"Comparing with {version(args.newest)}; new means added since {version(args.reviewed)}.")
    status = 0
    for service, pages in REFERENCES.items():
        served = read_reference("\n".join((DOCS / page).read_text() for page in pages))
        newest = read_model(args.newest, service)
        gaps, new = compare(read_model(args.reviewed, service), newest, served)
        operations = newest["operations"].keys()
        print(f"{service}: {len(operations & served.keys())} of {len(operations)} operations, {len(gaps - new)} known gaps, {len(new)} new")
        failed = service == "kinesis" and bool(gaps)
        for gap in sorted(gaps | new if args.all or failed else new):
            print(f"  {'new' if gap in new else 'missing'} {gap.kind}: {gap.operation} {gap.name}".rstrip())
        status |= failed
    return status


if __name__ == "__main__":
    sys.exit(main())
