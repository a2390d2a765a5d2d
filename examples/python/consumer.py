"""A member of a consumer group, over nothing but the stubs that protoc makes of proto/runnel/v1:
python -m grpc_tools.protoc -I proto --python_out=. --grpc_python_out=. proto/runnel/v1/*.proto

Usage: consumer.py ADDRESS[,ADDRESS...] STREAM GROUP
It prints each record, and shares the stream with all who do so for the group. docs/streams/consumer-groups.md tells the protocol."""

import queue
import signal
import struct
import sys
import threading
import time
import uuid

import grpc
from runnel.v1 import group_pb2, group_pb2_grpc, record_pb2, record_pb2_grpc


def records(block):
    """Yields position, key and data of a block's records. docs/internals/formats/block.md draws it."""
    version, form, _, count, first, _, _ = struct.unpack_from("<BBHIQQQ", block.encoded)
    if version != 1 or form == 1:
        raise ValueError(f"a block of version {version} and form {form}")
    at = 32 + 6 * count
    for i in range(count):
        key, data = struct.unpack_from("<HI", block.encoded, 32 + 6 * i)
        if block.first <= first + i <= block.last:
            yield first + i, block.encoded[at:at + key].decode(), block.encoded[at + key:at + key + data]
        at += key + data


class Shard(threading.Thread):
    """Reads a shard by one lease, until that is asked back or the shard ends."""

    def __init__(self, member, lease):
        super().__init__(daemon=True)
        self.member, self.lease, self.call = member, lease, None
        self.next, self.stored, self.finished, self.asked = 0, 0, False, threading.Event()

    def give_back(self):
        self.asked.set()
        if self.call:
            self.call.cancel()

    def run(self):
        place = getattr(self.lease, "from")
        while not self.finished and not self.asked.is_set():
            try:
                self.read(place)
            except (grpc.RpcError, StopIteration):  # a node was lost, or the lease was asked back
                self.asked.wait(0.2)
            except Exception as error:  # the handler's: what is done is stored, and the member ends
                self.member.failed = error
                self.asked.set()
            place = record_pb2.From(kind=record_pb2.From.KIND_AT_POSITION, position=self.next) if self.next else place
        while self.next and not self.checkpoint():
            time.sleep(0.2)
        del self.member.shards[self.lease.shard]
        self.member.changed.set()

    def read(self, place):
        start = record_pb2.SubscribeStart(stream=self.member.stream, shard=self.lease.shard, credit=1 << 20, **{"from": place})
        start.stream_id = self.member.stream_id
        requests = queue.SimpleQueue()
        requests.put(record_pb2.SubscribeRequest(start=start))
        self.call = self.member.records.Subscribe(iter(requests.get, None))
        try:
            while not self.finished and not self.asked.is_set():
                if credit := self.take(next(self.call)):
                    requests.put(record_pb2.SubscribeRequest(grant=record_pb2.SubscribeGrant(bytes=credit)))
        finally:
            self.call.cancel()
            requests.put(None)

    def take(self, response):
        """Handles what came, and returns the credit that this frees."""
        kind = response.WhichOneof("response")
        self.finished = kind == "end"
        if kind == "started":
            self.next = response.started.next
        elif kind == "starved":
            return response.starved.needed
        elif kind == "blocks":
            for position, key, data in (r for block in response.blocks.blocks for r in records(block)):
                if time.monotonic() > self.member.owns_until:  # the shard may have a new owner
                    self.asked.set()
                if self.asked.is_set():
                    return 0
                self.member.handle(key, data)
                self.next = position + 1
            self.next = response.blocks.next
            if time.monotonic() - self.stored > 1 and self.checkpoint():
                self.stored = time.monotonic()
        return sum(len(block.encoded) for block in response.blocks.blocks)

    def checkpoint(self):
        """Stores how far the shard is done. False: try again."""
        mark = group_pb2.ShardCheckpoint(shard=self.lease.shard, epoch=self.lease.epoch, next=self.next, finished=self.finished)
        try:
            error, = self.member.call("Checkpoint", group_pb2.CheckpointRequest, checkpoints=[mark]).errors
        except grpc.RpcError:
            return False
        if error.code and not error.retryable:
            self.asked.set()  # another member has the shard
        return not error.retryable


class Member:
    def __init__(self, addresses, stream, group, handle):
        channel = grpc.insecure_channel("ipv4:" + addresses, [("grpc.max_receive_message_length", 32 << 20)])  # the first that answers
        self.groups, self.records = group_pb2_grpc.GroupServiceStub(channel), record_pb2_grpc.RecordServiceStub(channel)
        self.stream, self.group, self.handle, self.id = stream, group, handle, str(uuid.uuid4())
        self.shards, self.changed, self.failed = {}, threading.Event(), None
        self.stream_id, self.sequence, self.owns_until = 0, 0, 0

    def call(self, method, request, **fields):
        return getattr(self.groups, method)(request(stream=self.stream, group=self.group, member=self.id, **fields), timeout=3)

    def run(self):
        try:
            while not self.failed:
                self.changed.wait(self.beat())
                self.changed.clear()
            raise self.failed
        finally:
            for shard in list(self.shards.values()):
                shard.give_back()
            for shard in list(self.shards.values()):
                shard.join(10)
            self.call("Heartbeat", group_pb2.HeartbeatRequest, leave=True)

    def beat(self):
        """Says what the member reads, hears what it is to read, and returns when to do so again."""
        held = [(s.lease.shard, s.lease.epoch) for s in list(self.shards.values())]
        self.sequence, sent = self.sequence + 1, time.monotonic()
        try:
            leases = [group_pb2.HeldLease(shard=s, epoch=e) for s, e in held]
            answer = self.call("Heartbeat", group_pb2.HeartbeatRequest, held=leases, stream_id=self.stream_id, sequence=self.sequence)
        except grpc.RpcError as error:
            if error.code() not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED):
                raise
            return 0.2
        leased = {lease.shard: lease.epoch for lease in answer.leases}
        for shard in list(self.shards.values()):
            if leased.get(shard.lease.shard) != shard.lease.epoch:
                shard.give_back()
        self.stream_id, self.owns_until = answer.stream_id, sent + 9  # a little less than the default session timeout
        for lease in answer.leases:
            if lease.shard not in self.shards and (lease.shard, lease.epoch) not in held:  # else it has just ended
                self.shards[lease.shard] = Shard(self, lease)
                self.shards[lease.shard].start()
        return answer.next_ms / 1000


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    Member(*sys.argv[1:], handle=lambda key, data: print(f"{key} {data.decode(errors='backslashreplace')}\n", end="", flush=True)).run()
