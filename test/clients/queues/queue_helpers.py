"""Helpers for the tests of queues.

On several nodes the response to a receive can be lost, which hides its records and raises their receive
counts. Tests that depend on either use a single node."""

from conftest import active, already_applied, new_name, until

HOUR = 3600


def on_demand(client):
    """Creates a stream and returns its ARN."""
    name = new_name("queued")
    with already_applied("ResourceInUseException"):
        client.create_stream(StreamName=name, StreamModeDetails={"StreamMode": "ON_DEMAND"})
    return active(client, name)["StreamARN"]


def dead_after(receives):
    return {"DeadLetterConfiguration": {"TargetType": "BUILT_IN", "MaxReceiveCount": receives} if receives else {"TargetType": "NONE"}}


def create(client, stream, *, name=None, start=None, attributes=None, **more):
    """Creates a queue whose visibility timeout outlasts any test, and returns its ARN."""
    name = name or new_name("q")
    with already_applied("ResourceInUseException"):
        client.create_queue(
            QueueName=name, StreamConfigurationList=[{"StreamARN": stream} | ({"StartingPosition": start} if start else {})],
            QueueAttributes={"VisibilityTimeoutSeconds": HOUR} | (attributes or {}), **more)
    return f"{stream.rpartition(':')[0]}:queue/{name}"


def put(client, stream, *data):
    for d in data:
        client.put_record(StreamARN=stream, PartitionKey=d[:20].decode(), Data=d)


def receive(call, queue, count, **more):
    """Receives until it has count records, and returns them ordered by data."""
    records = []

    def enough():
        records.extend(call(QueueARN=queue, WaitTimeSeconds=1, **more)["QueueRecords"])
        return len(records) >= count

    until(enough)
    return sorted(records, key=lambda r: r["Data"])


def data_of(records):
    return [r["Data"] for r in records]


def entries(records, **more):
    return [{"ReceiptHandle": r["ReceiptHandle"], **more} for r in records]


def settle(call, queue, records, **more):
    response = call(QueueARN=queue, Entries=entries(records, **more))
    assert (response["Successful"], response["Failed"]) == (entries(records), [])
