"""boto3's retries are stored once, through lost responses, a reshard and a killed leader. retries/ has the long version."""

import pytest
from retries.driver import producing, started


@pytest.mark.own_nodes
def test_stored_once(tmp_path):
    with started(tmp_path, ["boto3"]) as trial:
        with producing(trial):
            trial.await_calls(20)
            trial.reshard(8)
            trial.kill(next(iter(trial.cluster.leaders().values())), calls=20)
            trial.await_calls(20)
        trial.check_stored_once()
