"""Three strict nodes with TLS, and one JVM with AWS's video libraries."""

import json
import os
import pathlib
import select
import subprocess

import pytest
from botocore.exceptions import ClientError
from lake import ROOT, Account, eventually
from nodes import NODES, cluster, host

LIBRARIES = ROOT / "bin/real/video"


@pytest.fixture(scope="session")
def certificate(tmp_path_factory):
    """A certificate for all nodes. Its key and a Java trust store are beside it."""
    directory = tmp_path_factory.mktemp("tls")
    addresses = ",".join(f"IP:{host(n)}" for n in NODES)
    for command in (
        f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=runnel -addext subjectAltName={addresses} -keyout key -out cert",
        "keytool -importcert -noprompt -file cert -keystore trust -storepass changeit",
    ):
        subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("AWS_CA_BUNDLE", str(directory / "cert"))
        yield directory / "cert"


@pytest.fixture(scope="session")
def nodes(certificate):
    with cluster("--auth", "strict", "--http-tls-cert", certificate, "--http-tls-key", certificate.with_name("key")) as members:
        yield members


@pytest.fixture(scope="session")
def account(nodes):
    """A second account, in a second region."""
    account = Account(nodes[0])

    def accepted():
        try:
            return [account.session.client("sts", endpoint_url=node.endpoint).get_caller_identity() for node in nodes]
        except ClientError:
            return None

    eventually("all nodes accept the key", accepted)
    return account


class Java:
    """Runs the calls of Driver.java, one at a time."""

    def __init__(self, command, account):
        self.command, self.account = command, account
        self.launch()

    def launch(self):
        reading, writing = os.pipe()
        self.process = subprocess.Popen([*self.command, f"/dev/fd/{writing}"], stdin=subprocess.PIPE, pass_fds=[writing], text=True)
        os.close(writing)
        self.results, self.busy = os.fdopen(reading), False

    def kill(self):
        self.process.kill()
        self.process.communicate()
        self.results.close()

    def begin(self, name, node, stream, file, **arguments):
        if self.busy:  # an earlier test failed during a call
            self.kill()
            self.launch()
        self.busy = True
        call = {"name": name, "endpoint": node.endpoint, "stream": stream, "file": str(file),
                "region": self.account.region, "key": self.account.key, "secret": self.account.secret}
        print(json.dumps(call | arguments), file=self.process.stdin, flush=True)

    def result(self):
        assert select.select([self.results], [], [], 90)[0], "the call did not end"
        answer = json.loads(self.results.readline())
        self.busy = False
        assert "error" not in answer, answer["error"]
        return answer["result"]

    def call(self, *positional, **arguments):
        self.begin(*positional, **arguments)
        return self.result()


@pytest.fixture(scope="session")
def java(account, certificate, tmp_path_factory):
    classes = tmp_path_factory.mktemp("classes")
    path = f"{classes}:{LIBRARIES}/*"
    sources = pathlib.Path(__file__).parent.glob("*.java")
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", path, "-d", classes, *sources], check=True)
    driver = Java([
        "java", "-XX:TieredStopAtLevel=1", f"-XX:ErrorFile={classes}/crash.log", "-cp", path, f"-Djava.library.path={LIBRARIES}/lib/ubuntu",
        f"-Djavax.net.ssl.trustStore={certificate.with_name('trust')}", "-Djavax.net.ssl.trustStorePassword=changeit", "Driver"], account)
    yield driver
    driver.kill()
