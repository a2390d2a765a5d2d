"""A record processor of the KCL for Python. It appends the events that ../workers.py describes to the file in argv[1]."""

import sys
import uuid

from amazon_kclpy import kcl
from amazon_kclpy.v3.processor import RecordProcessorBase


class Processor(RecordProcessorBase):
    def __init__(self, events):
        self.events, self.id = events, uuid.uuid4()

    def initialize(self, start):
        self.events.write(f"start {self.id} {start.shard_id} {start.sequence_number}\n")

    def process_records(self, batch):
        for record in batch.records:
            self.events.write(f"record {self.id} {record.binary_data.decode()}\n")
        batch.checkpointer.checkpoint()

    def shard_ended(self, end):
        end.checkpointer.checkpoint()

    def lease_lost(self, _):
        pass

    def shutdown_requested(self, _):
        pass


if __name__ == "__main__":
    with open(sys.argv[1], "a", buffering=1) as file:
        kcl.KCLProcess(Processor(file)).run()
