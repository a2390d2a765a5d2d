"""The cluster, set up with the commands of docs/operations/deploy.md."""

import filecmp
import glob
import json
import os
import pathlib
import secrets
import shutil
from concurrent.futures import ThreadPoolExecutor

import boto3
import store
from botocore.config import Config
from hosts import (
    DOWNLOADS,
    NODES,
    SERVICES,
    STATE,
    Host,
    create_network,
    eventually,
    run,
)

PACKAGE = pathlib.Path(os.environ["PRODUCTION_PACKAGE"])
INSTALLED = STATE / "installed.deb"  # exists once the cluster is up
FOLDER = STATE / "runnel-cluster"
CA = FOLDER / "ca.crt"
BALANCER = f"https://{SERVICES.address}:4567"
URLS = [f"https://{node.address}:4567" for node in NODES]
OTHER_ACCOUNT = "111122223333"
MIRROR = f"http://{SERVICES.address}:8000"
OFFLINE_PIP = ("env", "PIP_NO_INDEX=1", f"PIP_FIND_LINKS={MIRROR}/wheels/", f"PIP_TRUSTED_HOST={SERVICES.address}")


def runnel(*arguments: object, **options) -> str:
    """Runs the operator's CLI."""
    return run("runnel", *arguments, env={"RUNNEL_CONFIG": str(FOLDER / "runnel.conf")}, **options)


def application(name: str, *flags: object) -> dict[str, str]:
    """Creates an application's key, and returns its environment."""
    return json.loads(runnel("env", "create", name, "--syntax", "json", *flags))


def client(env: dict[str, str], service: str, url: str | None = None, **config):
    session = boto3.Session(env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"], region_name=env["AWS_REGION"])
    return session.client(service, endpoint_url=url or env["AWS_ENDPOINT_URL"], verify=env["AWS_CA_BUNDLE"], config=Config(**config))


def start_warehouse() -> str:
    """Starts PostgreSQL for the examples, and returns its URL."""
    password, programs = secrets.token_hex(16), max(glob.glob("/usr/lib/postgresql/*/bin"))
    (STATE / "warehouse-password").write_text(password)
    SERVICES.run("install", "-d", "-o", "postgres", "/srv/warehouse")
    SERVICES.path("/srv/password").write_text(password)
    SERVICES.run("runuser", "-u", "postgres", "--", f"{programs}/initdb", "-D/srv/warehouse", "--pwfile=/srv/password", "-Ascram-sha-256", "-EUTF8", "--no-sync")
    SERVICES.path("/srv/warehouse/pg_hba.conf").write_text("host all all 10.0.0.0/24 scram-sha-256\n")
    SERVICES.run("systemd-run", "--uid=postgres", f"{programs}/postgres", "-D/srv/warehouse", "-h", SERVICES.address, "-k", "", "-ctrack_commit_timestamp=on")
    sql = f"CREATE USER sensors PASSWORD '{password}'; GRANT CREATE ON DATABASE postgres TO sensors; GRANT CREATE ON SCHEMA public TO sensors"
    eventually(lambda: run("psql", "-X", "-h", SERVICES.address, "-U", "postgres", "-c", sql, env={"PGPASSWORD": password}))
    return f"postgres://sensors:{password}@{SERVICES.address}:5432/postgres?sslmode=disable"


def start_mirror() -> None:
    """Serves the Python packages and jars that the hosts would download."""
    # The folder may be on a file system that the host does not see, so only the server's network and lifetime are the host's.
    run("sh", "-c", 'nsenter --pid --target "$1" /usr/bin/python3 -m http.server 8000 --directory "$2" >mirror.log 2>&1 &',
        "sh", SERVICES.pid, DOWNLOADS / "mirror")


def install_package(host: Host) -> None:
    host.run("dpkg", "--force-confold", "--install", host.copy(PACKAGE))


def install_bundle(host: Host, *flags: str) -> None:
    host.run("runnel", "cluster", "install", *flags, host.copy(FOLDER / "bundles" / f"{host.address}.tar"))


def set_up_node(host: Host) -> None:
    """Turns a new machine into a node. It returns before the cluster has formed."""
    host.boot()
    host.run("sh", "-c", "rm -f /usr/bin/node /usr/bin/mvn /usr/local/bin/node /usr/local/bin/duckdb")  # a bare machine has none
    store.install(host)
    install_package(host)
    install_bundle(host)
    host.run(*OFFLINE_PIP, "runnel", "install", "duckdb")
    host.run(*OFFLINE_PIP, "runnel", "function", "install-sdk")


def install_node_js(host: Host) -> None:
    host.run("install", host.copy(pathlib.Path(shutil.which("node"))), "/usr/bin/node")
    cache = host.copy(DOWNLOADS / "npm-cache")
    host.run(*OFFLINE_PIP, "npm_config_offline=true", f"npm_config_cache={cache}", "runnel", "function", "install-sdk")


def install_spark(host: Host) -> None:
    host.run(*OFFLINE_PIP, "runnel", "install", "pyspark", "pg8000", "--allow-java", "--maven-repository", f"{MIRROR}/maven", timeout=900)
    await_ready(host)


def await_ready(host: Host) -> None:
    store.await_ready(host)
    eventually(lambda: host.run("runnel", "health") is not None)


def set_up() -> None:
    create_network()
    start_mirror()
    addresses = [node.address for node in NODES]
    run(STATE / "package/usr/share/runnel/seaweedfs/init", "store", *addresses)
    # The destinations of delivery streams have a CA of their own.
    run("runnel", "cert", "ca")
    run("runnel", "cert", "server", "destination", "--hosts", SERVICES.address)
    settings = (
        "delivery-to=s3://runnel/buckets?endpoint=http://127.0.0.1:8333&region=us-east-1", "serve-buckets=on",
        "accept-unkept=all", "function-uploads=on", f"function-accounts=000000000000,222222222222,{OTHER_ACCOUNT}",
        f"warehouses=default={start_warehouse()}", "delivery-ca=certs/ca.crt",
        "quotas=off",  # the SDK suites poll without pauses
    )
    run("runnel", "cluster", "init", *addresses, "--balancer", SERVICES.address, "--environment", "store/runnel.env",
        *(f"--set={setting}" for setting in settings))
    with ThreadPoolExecutor() as threads:
        list(threads.map(set_up_node, NODES))

    SERVICES.install("haproxy")
    shutil.copy(FOLDER / "haproxy.cfg", SERVICES.path("/etc/haproxy"))
    SERVICES.run("systemctl", "reload-or-restart", "haproxy")
    for node in NODES:
        await_ready(node)


def ensure() -> None:
    """Sets up the cluster, or brings the one of an earlier run to this run's package."""
    if not INSTALLED.exists():
        set_up()
    elif not filecmp.cmp(PACKAGE, INSTALLED, shallow=False):
        for node in NODES:
            install_package(node)
            await_ready(node)
    shutil.copy(PACKAGE, INSTALLED)
