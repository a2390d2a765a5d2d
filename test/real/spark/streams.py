"""A stream of numbered records, for the data source's tests."""

import uuid

KEYS = 7


class Feed:
    def __init__(self, account, shards=2):
        self.name, self.count = f"s-{uuid.uuid4().hex}", 0
        self.connect(account)
        self.create(shards)

    def connect(self, account):
        self.kinesis = account.client("kinesis")
        self.options = {
            "stream": self.name, "endpoint": ",".join(account.node.endpoints), "region": account.region,
            "accessKeyId": account.key, "secretAccessKey": account.secret}

    def create(self, shards):
        self.kinesis.create_stream(StreamName=self.name, ShardCount=shards)
        self.wait("stream_exists")

    def reshard(self, shards):
        self.kinesis.update_shard_count(StreamName=self.name, TargetShardCount=shards, ScalingType="UNIFORM_SCALING")
        self.wait("stream_exists")

    def wait(self, waiter):
        self.kinesis.get_waiter(waiter).wait(StreamName=self.name, WaiterConfig={"Delay": 1, "MaxAttempts": 300})

    def put(self, count):
        """Puts the next numbers and returns them."""
        numbers = list(range(self.count, self.count + count))
        self.count += count
        records = [{"Data": str(n), "PartitionKey": str(n % KEYS)} for n in numbers]
        assert self.kinesis.put_records(StreamName=self.name, Records=records)["FailedRecordCount"] == 0
        return numbers


def numbers(rows):
    """Returns the rows' numbers in the order of their sequence numbers."""
    return [int(row["data"]) for row in sorted(rows, key=lambda row: row["sequenceNumber"])]


def by_key(sequence):
    """Two sequences have the same result if they have the same numbers, in the same order for each key."""
    return sorted(sequence, key=lambda n: n % KEYS)
