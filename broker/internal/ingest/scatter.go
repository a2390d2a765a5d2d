package ingest

import (
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// scatterBytes is how much of a put goes to one shard before moving to the next. It is about the size
// of a log entry, so that batches are not split.
const scatterBytes = 512 << 10

// scatter assigns records to shards round-robin across all puts, ignoring their keys. A retry goes to
// another shard. The records of an SDK's call are pinned instead.
func (p *put) scatter(s *metadata.Stream) {
	open := s.OpenShards()
	if len(open) == 0 || p.pinned {
		return // route reports a stream without shards
	}
	at, bytes := p.svc.nextShard.Add(1), 0
	for _, i := range p.todo {
		size := len(p.records[i].Data) + len(p.records[i].PartitionKey)
		if bytes > 0 && bytes+size > scatterBytes {
			at, bytes = p.svc.nextShard.Add(1), 0
		}
		bytes += size
		p.keys[i] = open[at%uint64(len(open))].Range.Start
	}
}

// pinBytes and pinRecords are a sixteenth of a shard's quota for one second. Shards that are chosen by a hash get
// less even turns than round-robin gives them, and larger turns would be throttled well below the stream's capacity.
const pinBytes, pinRecords = 64 << 10, 64

// pin derives the hash keys of scattered records from their call's ID, so that every attempt sends a record to the
// same shard, or to its children.
func (p *put) pin(s *metadata.Stream) {
	if p.pinned = p.scattered && p.call != nil && !planted.On(planted.RetryScattered); !p.pinned {
		return
	}
	maxBytes, maxRecords := pinBytes, pinRecords
	if stream.Hidden(s.Name) { // its shards have no quota
		maxBytes, maxRecords = scatterBytes, stream.MaxPutRecords
	}
	const golden = 0x9e3779b97f4a7c15 // steps of this size spread any number of turns evenly
	key, bytes, records := stream.HashKey{Hi: p.call.ID.Hi, Lo: p.call.ID.Lo}, 0, 0
	for i := range p.records {
		size := len(p.records[i].Data) + len(p.records[i].PartitionKey)
		if records == maxRecords || records > 0 && bytes+size > maxBytes {
			key.Hi, bytes, records = key.Hi+golden, 0, 0
		}
		p.keys[i], bytes, records = key, bytes+size, records+1
	}
}

// unpinInOutage lets pinned records go to any shard if their group has had no leader for long, unless this request
// may have stored some of them. A later attempt may then store them again, which is better than failing every put.
func (p *put) unpinInOutage() {
	stranded := func(b shardBatch) bool {
		return len(b.which) > 0 && slices.Contains(p.again, b.which[0]) && p.svc.cluster.Outage(b.groupID)
	}
	if p.pinned && p.unknown == nil && slices.ContainsFunc(p.batches, stranded) {
		p.pinned = false
		p.svc.retries.unchecked.Add(1)
	}
}
