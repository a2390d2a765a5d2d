"""Spark reads and writes buckets through s3a, and streams through connectors/spark."""

import json

import pytest
from lake import DAYS, eventually, orders
from pyspark.errors import StreamingQueryException
from streams import KEYS, Feed, by_key, numbers


def read(spark, feed):
    return spark.read.format("runnel").options(**feed.options).load()


def read_stream(spark, feed, **options):
    return spark.readStream.format("runnel").options(**feed.options, **options).load()


def drain(writer, checkpoint):
    assert writer.option("checkpointLocation", str(checkpoint)).trigger(availableNow=True).start().awaitTermination(600)


def test_buckets(spark, shop):
    def rows(frame):
        return sorted(map(tuple, frame.where(f"day = '{DAYS[1]}'").select("id", "note", "address.city").collect()))

    want = [(o["id"], o["note"], o["address"]["City"]) for o in orders() if o["day"] == DAYS[1]]
    assert rows(spark.read.parquet("s3a://lake/orders/")) == want
    delivered = spark.read.json("s3a://lake/orders_json/")
    assert rows(delivered) == want
    for _ in range(2):
        delivered.write.mode("overwrite").partitionBy("day").parquet("s3a://lake/by_spark/")
    assert rows(spark.read.parquet("s3a://lake/by_spark/")) == want


def test_batch(spark, feed):
    assert read(spark, feed).collect() == []
    rows = spark.range(1200, numPartitions=1).selectExpr("string(id) AS data", f"string(id % {KEYS}) AS partitionKey")
    rows.write.format("runnel").options(**feed.options).mode("append").save()
    got = read(spark, feed).collect()
    assert by_key(numbers(got)) == by_key(range(1200))

    row = got[100]
    iterator = feed.kinesis.get_shard_iterator(
        StreamName=row.streamName, ShardId=row.shardId, ShardIteratorType="AT_SEQUENCE_NUMBER", StartingSequenceNumber=row.sequenceNumber)
    record = feed.kinesis.get_records(ShardIterator=iterator["ShardIterator"], Limit=1)["Records"][0]
    assert (row.data, row.partitionKey, row.approximateArrivalTimestamp.astimezone()) == (
        record["Data"], record["PartitionKey"], record["ApproximateArrivalTimestamp"])


def test_checkpoint_in_a_bucket_across_reshards(spark, shop, feed):
    """Each run of the query is new, and the file sink holds every record once."""
    output = f"s3a://lake/{feed.name}/rows"
    for shards in (4, 2):
        feed.put(50)
        feed.reshard(shards)
        feed.put(50)
        source = read_stream(spark, feed, startingPosition="earliest", maxSecondsPerTrigger=0.01)
        drain(source.writeStream.format("parquet").option("path", output), f"s3a://lake/{feed.name}/checkpoint")
        assert by_key(numbers(spark.read.parquet(output).collect())) == by_key(range(feed.count))


def test_failed_batch_is_repeated_exactly(spark, feed, tmp_path):
    batches = []

    def sink(frame, batch):
        batches.append((batch, sorted(numbers(frame.collect()))))
        if len(batches) in (1, 3):
            raise RuntimeError("the sink is down")

    def run():
        drain(read_stream(spark, feed).writeStream.foreachBatch(sink), tmp_path)

    feed.put(10)  # before "latest"
    with pytest.raises(StreamingQueryException, match="the sink is down"):
        run()
    first = feed.put(10)
    with pytest.raises(StreamingQueryException, match="the sink is down"):
        run()
    feed.reshard(1)
    second = feed.put(10)
    run()
    assert batches == [(0, []), (0, []), (1, first), (1, first), (2, second)]


def test_running_query_from_stream_to_stream(spark, account, feed, tmp_path):
    target = Feed(account)
    source = read_stream(spark, feed, startingPosition="earliest")
    query = (source.select("data", "partitionKey").writeStream.format("runnel").queryName("copy")
             .options(**target.options, checkpointLocation=str(tmp_path)).start())
    try:
        for shards in (3, 2):
            feed.put(100)
            feed.reshard(shards)
            target.reshard(shards)
            feed.put(100)
            eventually("the query has caught up",
                       lambda: query.awaitTermination(1) or sum(p.numInputRows for p in query.recentProgress) >= feed.count)
    finally:
        query.stop()
    assert by_key(numbers(read(spark, target).collect())) == by_key(range(feed.count))


def test_manual(spark, account, tmp_path):
    """The endpoint and the credentials come from the environment."""
    kinesis = account.client("kinesis")
    for name in ("readings", "alerts"):
        kinesis.create_stream(StreamName=name, ShardCount=1)
    for temp in (20.5, 31.5):
        kinesis.put_record(StreamName="readings", PartitionKey="a", Data=json.dumps({"sensor": "a", "temp": temp}))
    names = {"spark": spark}
    exec(account.recipe("spark.md", "python").replace("/var/lib/spark", str(tmp_path)), names)  # noqa: S102
    try:
        names["query"].processAllAvailable()
    finally:
        names["query"].stop()
    alerts = spark.read.format("runnel").option("stream", "alerts").load().collect()
    assert [json.loads(row.data) for row in alerts] == [{"sensor": "a", "temp": 31.5}]
