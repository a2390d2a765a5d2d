"""The machines of the test. run.sh starts the one called "services", and runs the tests in its network."""

import ctypes
import os
import pathlib
import shlex
import shutil
import subprocess
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

ROOT = pathlib.Path(__file__).resolve().parents[2]
STATE = pathlib.Path(os.environ["PRODUCTION_STATE"])
DOWNLOADS = ROOT / "bin/production"

T = TypeVar("T")


def run(*command: object, input: str = "", env: dict[str, str] | None = None, timeout: float = 300) -> str:
    """Runs a command in the operator's folder, and returns its standard output."""
    words = [str(word) for word in command]
    done = subprocess.run(
        words, input=input, cwd=STATE, env=os.environ | (env or {}), text=True, capture_output=True, timeout=timeout, check=False)
    assert done.returncode == 0, f"{shlex.join(words)} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout


def run_suite(*command: object, env: dict[str, object], path: Sequence[pathlib.Path] = ()) -> None:
    """Runs tests of another folder. Their output becomes that of the calling test."""
    variables = {
        "PATH": ":".join([*map(str, path), os.environ["PATH"]]), "PYTHONPATH": f"{ROOT}/test/clients:{ROOT}/test/real",
        "RUNNEL": shutil.which("runnel"), "RUNNEL_CONFIG": os.devnull,
        "PYTEST_ADDOPTS": os.environ.get("SUITE_ADDOPTS", ""), "TZ": "UTC", "LANG": "C.UTF-8",
    } | {name: str(value) for name, value in env.items()}
    code = subprocess.call([str(word) for word in command], cwd=ROOT, env=os.environ | variables, timeout=3600)
    assert code == 0, "the suite failed; see its output"


def eventually(check: Callable[[], T], timeout: float = 120) -> T:
    """Repeats check until it returns a true value. A failed command or assertion counts as false."""
    deadline = time.monotonic() + timeout
    while True:
        try:
            result = check()
            assert result, f"still {result!r} after {timeout} s"
        except AssertionError:
            if time.monotonic() > deadline:
                raise
        else:
            return result
        time.sleep(0.5)


class Host:
    """A machine with systemd and a disk of its own."""

    def __init__(self, name: str, address: str):
        self.name, self.address = name, address

    def control(self, verb: str, *arguments: object, **options) -> str:
        return run(ROOT / "deploy/package/host.sh", verb, STATE / "hosts" / self.name, *arguments, **options)

    def run(self, *command: object, **options) -> str:
        return self.control("run", *command, **options)

    @property
    def pid(self) -> str:
        return self.control("pid").strip()

    def path(self, name: str) -> pathlib.Path:
        """Returns the path at which the test finds a file of the host."""
        return pathlib.Path(f"/proc/{self.pid}/root{name}")

    def threads(self, count: int = 1) -> ThreadPoolExecutor:
        """Returns threads whose connections start on the host."""
        path = f"/proc/{self.pid}/ns/net"

        def enter() -> None:
            with open(path) as namespace:
                assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0

        return ThreadPoolExecutor(count, initializer=enter)

    def copy(self, source: pathlib.Path) -> str:
        """Copies a file or a folder to the host, and returns its path there."""
        run("cp", "-RL", "--preserve=mode", source, self.path("/root"))
        return f"/root/{source.name}"

    def install(self, *packages: str) -> None:
        """Installs Debian packages that install.sh has downloaded."""
        files = [self.copy(file) for name in packages for file in (DOWNLOADS / "debs" / name).glob("*.deb")]
        self.run("env", "DEBIAN_FRONTEND=noninteractive", "dpkg", "--install", *files)

    def ip(self, *arguments: object) -> None:
        """Runs ip in the host's network. Process IDs in the arguments are those that the test sees."""
        run("nsenter", "--net", "--target", self.pid, "ip", *arguments)

    def name_itself(self) -> None:
        self.path("/etc/hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {self.name}\n")  # as Debian's installer writes it
        self.run("hostname", self.name)

    def boot(self, switch: "Host | None" = None) -> None:
        """Starts the host, and connects it to the network of switch, by default that of SERVICES."""
        self.control("start")
        (switch or SERVICES).ip("link", "add", self.name, "master", "lan", "up", "type", "veth", "peer", "eth0", "netns", self.pid)
        self.name_itself()
        self.run("sh", "-ec", f"ip address add {self.address}/24 dev eth0; ip link set eth0 up")

    def destroy(self) -> None:
        """Ends the host and deletes its disk. Its link goes first, so that no peer is told of a closed connection."""
        run("ip", "link", "delete", self.name)
        self.control("destroy")


NODES = [Host(f"node{n}", f"10.0.0.{n}") for n in (1, 2, 3)]
SERVICES = Host("services", "10.0.0.10")


def create_network(switch: Host = SERVICES) -> None:
    switch.ip("link", "add", "lan", "up", "type", "bridge")
    # Without an address of its own, a bridge takes that of a port, and changes it when that host is destroyed.
    switch.ip("link", "set", "lan", "address", "02:00:00:00:00:10")
    switch.ip("address", "add", f"{switch.address}/24", "dev", "lan")
