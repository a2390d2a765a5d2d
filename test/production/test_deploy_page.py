"""Types the first steps of docs/operations/deploy.md as an ordinary user, who has only ssh and sudo.

The shared cluster has the page's addresses too, so these four hosts have a network of their own."""

import runpy
import shutil

import pytest
from hosts import DOWNLOADS, ROOT, STATE, Host, create_network, run

from cluster import PACKAGE

walkthrough = runpy.run_path(str(ROOT / "test/clients/walkthrough.py"))
script = walkthrough["script"]

DESK = Host("desk", "10.0.0.10")  # the user's machine, which is also the load balancer
MACHINES = [Host(f"machine{n}", f"10.0.0.{n}") for n in (1, 2, 3)]
KEY = STATE / "ann-key"

ADD_USER = """
useradd --create-home --shell /bin/bash ann
echo 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ann
install -d -o ann -m 0700 /home/ann/.ssh
install -o ann -m 0600 "$1" /home/ann/.ssh/id_ed25519
install -o ann -m 0600 "$2" /home/ann/.ssh/authorized_keys
echo 'StrictHostKeyChecking accept-new' >/home/ann/.ssh/config
systemctl start systemd-user-sessions ssh
"""


@pytest.fixture(scope="session")
def running_cluster():
    """Replaces the fixture that sets up the shared cluster, which this stage does not use."""


@pytest.fixture
def machines():
    try:
        DESK.control("start")
        create_network(DESK)
        DESK.name_itself()
        for host in MACHINES:
            host.boot(switch=DESK)
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", KEY)
        for host in DESK, *MACHINES:
            # The hosts reach no archive. Without sources, apt-get accepts the packages that are installed already.
            host.run("sh", "-c", "rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/*")
            host.install("sudo", "openssh-server")
            host.run("sh", "-ec", ADD_USER, "sh", host.copy(KEY), host.copy(KEY.with_suffix(".pub")))
        DESK.install("haproxy")
        yield
    finally:
        for host in *MACHINES, DESK:
            host.control("destroy")
        KEY.unlink(missing_ok=True)


def test_first_steps(machines):
    steps = script("docs/operations/deploy.md", end="\n## ")
    build = "make dist PLATFORMS=linux/amd64\n"
    assert build in steps and "prints orders " in steps
    # "make test-production" has built the package with the script that "make dist" runs.
    steps = steps.replace(build, "mkdir bin/dist && cp /srv/given/runnel.deb bin/dist/runnel_0_amd64.deb\n")
    shell = script("docs/start/getting-started.md", start="## Set up a shell", end="## Put and read with the CLI")
    offline = "export BINARY=/srv/given/runnel PIP_NO_INDEX=1 PIP_FIND_LINKS=/srv/given/wheels AWS_EC2_METADATA_DISABLED=true\n"

    given = DESK.path("/srv/given")
    shutil.copytree(DOWNLOADS / "aws-wheels", given / "wheels")
    shutil.copy(PACKAGE, given / "runnel.deb")
    shutil.copy(STATE / "package/usr/bin/runnel", given)
    (given / "steps.sh").write_text(walkthrough["PRELUDE"] + offline + "mkdir checkout && cd checkout\n" + shell + steps)
    DESK.run("chmod", "-R", "a+rX", "/srv/given")

    printed = DESK.run("runuser", "--login", "ann", "--command", "bash /srv/given/steps.sh", timeout=600)
    assert "all 3 nodes respond" in printed, printed
    for host in MACHINES:
        assert not list(host.path("/home/ann").glob("*.tar")), f"the bundle was left on {host.name}"
