"""The suites of test/clients and test/deploy, against the cluster.

They use boto3, the AWS CLI and the SDKs for Go, JavaScript and Java, and deploy with SAM and the CDK. Tests with the marker
own_nodes are skipped. A fixture that can use either kind of cluster calls nodes.shared."""

import json
import shutil

import pytest
from hosts import NODES, ROOT, STATE, run_suite

from cluster import BALANCER, CA, FOLDER, OTHER_ACCOUNT, URLS, install_node_js, runnel


def new_key(policy, *flags):
    return runnel("key", "create", "--policy", policy, "--output", "json", *flags)


@pytest.mark.parametrize("suite", ["go", "js", "python", "java"])
def test_sdk(suite):
    policy = STATE / "everything.json"
    policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}))
    key = json.loads(new_key(policy))
    run_suite("test/clients/run.sh", shutil.which("runnel"), suite, env={
        "RUNNEL_EXTERNAL": "1",
        "RUNNEL_ENDPOINTS": ",".join([BALANCER, *URLS]), "RUNNEL_ENDPOINT": ",".join(f"{node.address}:7070" for node in NODES),
        "AWS_CA_BUNDLE": CA, "RUNNEL_TLS_CA": CA, "RUNNEL_TLS_CERT": FOLDER / "operator.crt", "RUNNEL_TLS_KEY": FOLDER / "operator.key",
        "AWS_ACCESS_KEY_ID": key["id"], "AWS_SECRET_ACCESS_KEY": key["secret"],
    })


@pytest.mark.parametrize("tool", ["sam", "cdk"])
def test_deployment(tool):
    if tool == "cdk":  # its custom resources are in JavaScript
        for node in NODES:
            install_node_js(node)
    tools, key = ROOT / "bin/deploy", STATE / "deployer.json"
    key.write_text(new_key(ROOT / "test/deploy/deployer-policy.json", "--for-account", OTHER_ACCOUNT))
    target = ["--http", BALANCER, "--tls-ca", str(CA), "--key", str(key), "--region", "eu-north-1"]
    run_suite(
        "python", "-m", "pytest", "--tb=short", "-p", "no:cacheprovider", f"test/deploy/test_tools.py::test_{tool}",
        path=[tools / "bin", tools / "python/bin"], env={"TOOLS": tools, "RUNNEL_DEPLOY_TARGETS": json.dumps([target])})
