"""The retries of four AWS SDKs are stored once, while responses are lost, leaders are killed and the stream is resharded.

Every acknowledged record must be stored, in a stream at the shard and sequence number that the SDK returned. No record may be in
the stream or the bucket more often than the producer sent it. Every tenth call repeats the records of the previous one, and must
store them again. The test also fails if an SDK omits its retry headers, or never retries a call that had succeeded.
A control run with --dedup-retries=off must find duplicates from all four operations.
"""

from retries.driver import OPERATIONS, producing, started


def test_stored_once(tmp_path):
    with started(tmp_path, ["boto3", "java", "go", "js"]) as trial:
        with producing(trial):
            trial.await_calls(30)
            trial.kill_every_leader(calls=15)
            trial.reshard(8)
            trial.kill_every_leader(calls=15)
        trial.check_stored_once()


def test_stored_once_if_keys_do_not_choose_the_shard(tmp_path):
    stream = {"StreamModeDetails": {"StreamMode": "ON_DEMAND"}, "RecordDistributionStrategy": "AUTO"}
    with started(tmp_path, ["boto3"], stream=stream) as trial:
        with producing(trial):
            trial.await_calls(30)
            trial.kill_every_leader(calls=15)
        trial.check_stored_once()


def test_stored_twice_if_switched_off(tmp_path):
    """The control: without deduplication, the same proxy causes duplicates in every operation."""
    with started(tmp_path, ["boto3"], "--dedup-retries=off") as trial:
        with producing(trial):
            trial.await_calls(100)
        trial.check_faults()
        trial.check_acknowledged()
        assert {name.split(":")[1] for name in trial.duplicates()} == set(OPERATIONS)
        assert trial.cluster.duplicates_avoided() == 0
