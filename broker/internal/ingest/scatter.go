package ingest

import "github.com/runnel-io/runnel/broker/metadata"

// scatterBytes is how much of a put goes to one shard before moving to the next. It is about the size
// of a log entry, so that batches are not split.
const scatterBytes = 512 << 10

// scatter assigns records to shards round-robin across all puts, ignoring their keys. A retry goes to
// another shard.
func (p *put) scatter(s *metadata.Stream) {
	open := s.OpenShards()
	if len(open) == 0 {
		return // route reports it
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
