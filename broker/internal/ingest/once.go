package ingest

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// PutOnce implements broker.Broker.PutOnce, which documents it.
func (svc *Service) PutOnce(ctx context.Context, name string, once stream.Once, records []stream.PutRecord) ([]stream.PutResult, error) {
	return svc.putOnce(ctx, name, once, records, false)
}

// PutOnceLocal is Broker.PutOnce for a shard whose group this node leads.
func (svc *Service) PutOnceLocal(ctx context.Context, name string, once stream.Once, records []stream.PutRecord) ([]stream.PutResult, error) {
	return svc.putOnce(ctx, name, once, records, true)
}

func (svc *Service) putOnce(ctx context.Context, name string, once stream.Once, records []stream.PutRecord, local bool) ([]stream.PutResult, error) {
	if err := once.Check(); err != nil {
		return nil, err
	}
	bytes := 0
	for i := range records {
		bytes += len(records[i].Data) + len(records[i].PartitionKey)
	}
	if bytes > stream.MaxOnceBytes && len(records) > 1 {
		return nil, stream.Errorf(stream.CodeValidation, "an idempotent batch is limited to %d bytes or a single record; this one has %d bytes", stream.MaxOnceBytes, bytes)
	}
	results, err := svc.put(ctx, name, &once, records, local)
	if err == nil && results[0].Err != nil && stream.CodeOf(results[0].Err) == stream.CodeNotFound {
		why := svc.whyGone(ctx, name, &once, results[0].Err)
		for i := range results {
			results[i].Err = why
		}
	}
	return results, err
}

// whyGone distinguishes an expired shard from one whose stream was deleted. The group knows neither,
// but the shard map keeps an expired shard a little longer.
func (svc *Service) whyGone(ctx context.Context, name string, once *stream.Once, notFound error) error {
	index := once.Shard
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return err
	}
	s, ok := svc.meta.Stream(name)
	if !ok || s.Status == metadata.Deleting || index >= s.NextShard {
		return notFound
	}
	if sh, ok := s.Shard(index); ok && (sh.Phase != metadata.Closed || otherShard(sh, once)) { // it belongs to a newer stream with that name
		return notFound
	}
	return errExpired(index)
}

func errExpired(index uint32) error {
	return stream.Errorf(stream.CodeForgotten, "shard %s has expired; the batch may have been stored", stream.ShardName(index))
}

// forward sends records to another node.
func forward(ctx context.Context, to Peer, name string, once *stream.Once, records []stream.PutRecord) ([]stream.PutResult, error) {
	if once != nil {
		return to.PutOnce(ctx, name, *once, records)
	}
	return to.Put(ctx, name, records)
}

// routeOnce builds one batch for the shard that the producer named, even if its keys have moved to
// other shards.
func (p *put) routeOnce(ctx context.Context, s *metadata.Stream) {
	p.dropBatches()
	sh, err := p.svc.shardOnce(ctx, s, p.once)
	if err == nil && !s.Settings().ScatterKeys {
		for i := range p.keys {
			if !sh.Range.Contains(p.keys[i]) {
				err = stream.Errorf(stream.CodeInvalidArgument, "the key of record %d is outside the hash key range of shard %s", i+1, sh.ID.Name())
				break
			}
		}
	}
	if err != nil {
		p.fail(p.todo, err)
		return
	}
	to := sh.Signpost()
	p.onceTo, p.batches = sh, append(p.batches, newBatch(s.ID, &to))
	for _, i := range p.todo {
		p.batches[0].add(i, &p.records[i])
	}
}

// shardOnce finds a shard, open or closed.
func (svc *Service) shardOnce(ctx context.Context, s *metadata.Stream, once *stream.Once) (*metadata.Shard, error) {
	index := once.Shard
	find := func() (*metadata.Shard, bool) {
		if now, ok := svc.meta.StreamByID(s.ID); ok {
			s = now
		}
		sh, ok := s.Shard(index)
		return sh, ok && sh.Phase != metadata.Planned && !otherShard(sh, once)
	}
	sh, ok := find()
	if !ok && !svc.cluster.Standalone() { // the local metadata may be stale
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return nil, err
		}
		sh, ok = find()
	}
	switch {
	case ok:
		return sh, nil
	case sh != nil && otherShard(sh, once):
		return nil, svc.groups.Replaced(s.Name)
	case sh != nil:
		return nil, stream.Errorf(stream.CodeUnavailable, "shard %s is not open yet", stream.ShardName(index))
	case index < s.NextShard:
		return nil, errExpired(index)
	}
	return nil, stream.Errorf(stream.CodeNotFound, "shard %s not found", stream.ShardName(index))
}

// isRepeated reports whether a batch is the retry of an idempotent batch that is stored. It adds no
// records, so its producer learns the outcome even if the shard is at its quota.
func (p *put) isRepeated(batch *shardBatch) bool {
	if p.once == nil {
		return false
	}
	_, stored, _ := batch.group.Machine.FindOnce(batch.id, p.once, len(batch.which))
	return stored
}

// otherShard reports whether a batch is for the shard with the same index in another stream.
func otherShard(sh *metadata.Shard, once *stream.Once) bool {
	return once.CreatedSec != 0 && sh.CreatedSec != once.CreatedSec
}

func errShardClosed(id stream.ShardID) error {
	return stream.Errorf(stream.CodeShardClosed, "shard %s is closed; nothing was stored; write to its child shards", id.Name())
}
