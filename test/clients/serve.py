"""Runs a command beside nodes that it can use, and ends as it ends.

Usage: serve.py [flags of runnel dev] -- command [arguments]

The command finds in RUNNEL_ENDPOINTS where the nodes serve the AWS API, and in RUNNEL_GRPC where gRPC, by commas.
With `--auth strict`, its AWS credentials are those of a new key.
"""

import json
import os
import pathlib
import signal
import subprocess
import sys

from nodes import running


def new_credentials(node):
    policy = pathlib.Path(node.directory, "policy.json")
    services = ["athena", "cloudformation", "cloudwatch", "dynamodb", "firehose", "glue", "kinesis", "kinesisvideo", "lambda", "logs", "s3", "ssm"]
    allow = {"Effect": "Allow", "Action": [f"{service}:*" for service in services], "Resource": "*"}
    policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": [allow]}))
    command = [os.environ["RUNNEL"], "key", "create", "--policy", policy, "--output", "json", "--endpoint", node.grpc]
    key = json.loads(subprocess.check_output(command))
    return {"AWS_ACCESS_KEY_ID": key["id"], "AWS_SECRET_ACCESS_KEY": key["secret"]}


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # the nodes end with it
    at = sys.argv.index("--")
    with running(*sys.argv[1:at]) as node:
        served = {"RUNNEL_ENDPOINTS": ",".join(node.endpoints), "RUNNEL_GRPC": ",".join(node.grpcs)}
        if "strict" in node.flags:
            served |= new_credentials(node)
        code = subprocess.run(sys.argv[at + 1:], env={**os.environ, **served}).returncode
        if code:
            print(node.said()[-4000:], file=sys.stderr)
    sys.exit(code)


if __name__ == "__main__":
    main()
