"""Prints how Runnel's expansions differ from aws-sam-translator's, and fails if they do.

Standard input is a JSON list of objects with the members name, template, parameters and expanded.
"""

import difflib
import json
import re
import sys

import boto3
from samtranslator.parser.parser import Parser
from samtranslator.translator.translator import Translator

UNORDERED = {"Action", "Resource", "Statement", "Tags", "Policies", "ManagedPolicyArns", "DependsOn"}


def normalize(template, parameters):
    """Returns the lines of a form that is equal for templates with the same meaning."""
    conditions = template.get("Conditions") or {}

    def function(name, arguments):
        match name, arguments:
            case "Ref", str():
                return parameters.get(arguments, f"<{arguments}>")
            case "Fn::GetAtt", str():
                return f"<{arguments}>"
            case "Fn::GetAtt", [str(), str()]:
                return f"<{'.'.join(arguments)}>"
            case "Fn::Sub", str():
                return function(name, [arguments, {}])
            case "Fn::Sub", [str(text), variables]:
                return re.sub(r"\$\{(.*?)\}", lambda m: str(variables.get(m[1], function("Ref", m[1]))), text)
            case "Fn::Join", [str(separator), list(parts)]:
                return separator.join(map(str, parts))
            case "Condition", _:
                return arguments
        return {name: arguments}

    def walk(value, key=None):
        if key in UNORDERED:
            items = walk(value if isinstance(value, list) else [value])
            return sorted((str(item).lower() if key == "Action" else item for item in items), key=json.dumps)
        if key == "Condition" and isinstance(value, str) and value in conditions:
            return walk(conditions[value])
        if isinstance(value, list):
            return [walk(item) for item in value]
        if isinstance(value, dict):
            members = {name: walk(value[name], name) for name in sorted(value) if name != "Metadata"}
            return function(*members.popitem()) if len(members) == 1 else members
        return value

    text = json.dumps({section: template.get(section) for section in ("Resources", "Outputs")})
    for name, resource in template["Resources"].items():
        if resource["Type"] in ("AWS::Lambda::Version", "AWS::Lambda::LayerVersion"):
            text = text.replace(name, re.sub("[0-9a-f]{10}$", "HASH", name))
    return json.dumps(walk(json.loads(text)), indent=1).splitlines()


def translate(case):
    session = boto3.Session("unused", "unused", region_name=case["parameters"]["AWS::Region"])
    return Translator({}, Parser(), boto_session=session).translate(case["template"], {})


def main():
    status = 0
    for case in json.load(sys.stdin):
        theirs, ours = (normalize(template, case["parameters"]) for template in (translate(case), case["expanded"]))
        for line in difflib.unified_diff(theirs, ours, "AWS", case["name"], lineterm=""):
            print(line)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
