package ingest

import "github.com/runnel-io/runnel/broker/metadata"

// scatterBytes is how much of a put goes to one shard before the next has its turn: about
// what an entry of the log takes, so that batches stay whole.
const scatterBytes = 512 << 10

// scatter chooses a shard for each record that is to be stored, whatever its key: the
// shards of all puts take turns. What was refused by one is tried at another.
func (p *put) scatter(s *metadata.Stream) {
	open := s.OpenShards()
	if len(open) == 0 {
		return // route says so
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
