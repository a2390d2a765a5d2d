"""Each version of the Kinesis Client Library keeps its leases and metrics in Runnel, and reads through a split."""

import concurrent.futures
import datetime

import pytest
from workers import Application

MODES = {"v1": ["POLLING"], "v2": ["POLLING", "FANOUT"], "v3": ["POLLING", "FANOUT"], "multilang": ["POLLING", "FANOUT"]}


def records_processed(app):
    """Returns the number of records that the worker has reported to CloudWatch."""
    now, hour = datetime.datetime.now(datetime.UTC), datetime.timedelta(hours=1)
    metrics = app.cloudwatch.list_metrics(Namespace=app.name, MetricName="RecordsProcessed", Dimensions=[{"Name": "ShardId"}])["Metrics"]
    return sum(point["Sum"] for metric in metrics for point in app.cloudwatch.get_metric_statistics(
        **metric, StartTime=now - hour, EndTime=now + hour, Period=60, Statistics=["Sum"])["Datapoints"])


def read_through_a_split(endpoint, library, mode, directory):
    with Application(endpoint, f"{library}-{mode.lower()}", directory, shards=1) as app:
        app.put(100)
        worker = app.start(library, "worker", mode)
        app.await_records()
        app.reshard(2)
        app.put(100)
        app.await_records()
        app.await_checkpoints()
        app.check_order()
        app.wait("the metrics", lambda: records_processed(app) >= 200)
        assert active_consumers(app) == (1 if mode == "FANOUT" else 0)
        if library == "v3":  # The graceful shutdown of KCL 2.5.4 waits forever for the processor of a finished shard.
            worker.shut_down()


def active_consumers(app):
    return app.kinesis.describe_stream_summary(StreamName=app.name)["StreamDescriptionSummary"]["ConsumerCount"]


@pytest.mark.parametrize("library", MODES)
def test_split(node, library, tmp_path):
    # The modes run side by side, because a new application sleeps for up to 30 seconds.
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(read_through_a_split, node.endpoints[i % len(node.endpoints)], library, mode, tmp_path)
                for i, mode in enumerate(MODES[library])]
    for run in runs:
        run.result()
