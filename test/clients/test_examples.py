"""Starts each example that needs no Spark, and checks its dashboard."""

import json
import re
import shlex

import pytest
from conftest import until
from example_runs import started
from video import frames

pytestmark = pytest.mark.own_nodes


def test_shop_metrics():
    with started("shop-metrics") as example:
        assert "the bucket has all 20 reports, with no duplicates" in example.output
        assert len(example.rows("Shop activity")) >= 20
        [totals] = until(lambda: [row for row in example.rows("Shop totals") if row["reports"] > 20])
        assert 100 <= totals["requests"] / totals["reports"] <= 200
        assert "churned_users" in example.inspect("shop-metrics")


def test_heart_rates():
    with started("heart-rates") as example:
        changes = [json.loads(line) for line in example.output.splitlines() if line.startswith("{")]
        assert [(c["awsRegion"], c["tableName"], c["eventName"]) for c in changes] == [("us-west-2", "heart-rates", "INSERT")] * 3
        items = [c["dynamodb"]["NewImage"] for c in changes]
        assert sorted(item["sensor"]["N"] for item in items) == ["1", "2", "3"]
        inspected = example.inspect("heart-rates")
        assert "readings" in inspected.lower() and inspected.count("CREATE_COMPLETE") == 7
        rows = until(lambda: len(found := example.rows("Heart rates")) > 3 and found)
        assert {(f"sensor {i['sensor']['N']}", int(i["rate"]["N"])) for i in items} <= {(r["sensor"], r["rate"]) for r in rows}


def test_sensors():
    with started("sensors") as example:
        def sql(text):
            return example.shell(f"psql -XAtqc {shlex.quote(text)}").splitlines()

        assert " message/manifests/" in example.output
        assert {row["location"] for row in example.rows("Temperatures")} == set(sql("SELECT name FROM sensor.location"))
        until(lambda: [row["readings"] > 10 for row in example.rows("Sensors by position")] == [True] * 6)
        assert "Boiler room" in example.inspect("sensors")

        # The joins count each reading once, and an old reading affects only the average of all time.
        assert sql("SELECT sum(messages) = (SELECT count(*) FROM sensor.message) FROM sensor.message_counts") == ["t"]
        sql("INSERT INTO sensor.message (guid, ts, temp) VALUES ('sensor-2', extract(epoch FROM now()) - 31 * 60, 999)")
        differing = "SELECT guid FROM (TABLE sensor.average_temperatures EXCEPT TABLE sensor.recent_temperatures) AS d"
        assert sql(differing) == ["sensor-2"]

        # A failed load appears in the log group of the second stack.
        sql("ALTER TABLE sensor.message RENAME TO gone")
        until(lambda: "does not exist" in example.shell("aws logs filter-log-events --log-group-name /aws/kinesisfirehose/sensors"))


def test_json_to_parquet():
    with started("json-to-parquet") as example:  # the script checks the converted rows
        assert [example.rows(title) for title in example.charts()]


def test_large_orders():
    with started("large-orders") as example:
        reviewed = {line for line in example.output.splitlines() if line.startswith("review order")}
        assert reviewed == {"review order 1: Ada spent 250", "review order 4: Cy spent 130"}
        assert "RetryAttemptsExhausted" in example.output and '"batchSize": 1,' in example.output
        example.inspect("large-orders")
        until(lambda: "Di spent 700" in example.shell("runnel function logs review"))


def test_cameras():
    with started("cameras") as example:
        assert re.findall(r"^[\d:]{8} (\w+)$", example.output, re.MULTILINE) == ["still", "motion", "still"] * 2
        work = example.env.parent
        assert frames(work / "door.mp4") == frames(work / "door.mkv") * 2
        assert example.inspect("cameras").strip().endswith(".m3u8")
