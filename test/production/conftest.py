"""The stages run in this order. All but the first share one cluster."""

import pytest
from hosts import NODES, STATE

import cluster

# The SDK suites expect to list only their own resources. The last stage destroys hosts, and then the cluster.
STAGES = ("test_deploy_page", "test_store", "test_compose_store", "test_sdks", "test_scenarios", "test_operations", "test_host_loss")


def pytest_collection_modifyitems(items):
    items.sort(key=lambda item: STAGES.index(item.module.__name__))


@pytest.fixture(scope="session", autouse=True)
def running_cluster():
    cluster.ensure()


@pytest.fixture(scope="session")
def app(running_cluster):
    """The environment of an application with the default rights."""
    return cluster.application("shop")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """Adds the nodes' latest messages to a failure, because the hosts end with the run."""
    report = yield
    if report.failed:
        for node in NODES:
            if (STATE / "hosts" / node.name).exists():
                for unit in "runnel", "seaweedfs-master":
                    report.sections.append((f"{unit} on {node.name}", node.run("journalctl", "--unit", unit, "--lines", "20", "--no-pager")))
    return report
