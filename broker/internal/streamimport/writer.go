package streamimport

import (
	"context"
	"sync"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// maxBatchRecords bounds the memory for a batch of tiny records.
const maxBatchRecords = 2000

var (
	// producer makes an append conditional on the shard's count: the count is the batch's sequence, so
	// of two calls that have read the same count, only one appends.
	producer = stream.ProducerID([]byte("runnel.restore.1"))
	// member holds a lease just long enough to save a checkpoint.
	member = shardlog.Owner{ID: "runnel stream restore"}
)

// writer stores the parts of one write on their group's leader.
type writer struct {
	stream   *metadata.Stream
	group    *shardgroup.Group
	parents  map[uint32]shardProgress
	original stream.StreamID
	keys     map[uint32]*stream.DataKey // of the original
	seal     *stream.Seal
	codec    frames.Codec

	commands sync.Mutex
}

// do runs one command at a time, because the puts of live streams wait for the commands ahead of them.
func (w *writer) do(ctx context.Context, c shardlog.Command) (shardlog.Answer, error) {
	w.commands.Lock()
	defer w.commands.Unlock()
	return w.group.Coalescer.Do(ctx, c)
}

// write takes the steps that remain for a part. Each follows from the shard's state alone.
//
// A checkpoint is saved while the shard has exactly the processed records, which gives its new position.
// No later record is appended before that, so a shard that has more records also has the checkpoint.
func (w *writer) write(ctx context.Context, p *parsedPart) error {
	err := w.decode(p)
	for err == nil {
		st, ok := w.group.Machine.Shard(p.shard.ID)
		switch {
		case !ok || st.Phase == shardlog.Deleting:
			return errDeleted
		case st.Records < p.Offset:
			return invalid("%s has %d records, so it cannot continue after record %d", st.ID.Name(), st.Records, p.Offset)
		case st.Phase == shardlog.Prepared:
			err = w.open(ctx, p.shard)
		case st.Phase == shardlog.Open && st.Records == p.end && p.Close:
			_, err = w.do(ctx, shardlog.CloseShards{Shards: []stream.ShardID{st.ID}})
		default:
			if err := w.saveCheckpoints(ctx, p, st); err != nil || st.Records >= p.end {
				return err
			}
			err = w.append(ctx, p, st.Records)
		}
	}
	return err
}

// decode decrypts and expands the blocks of a part.
func (w *writer) decode(p *parsedPart) (err error) {
	for i, block := range p.blocks {
		if block.Sealed() {
			key := w.keys[block.KeyNumber()]
			if key == nil {
				return stream.Errorf(stream.CodeKeyInvalidState, "the backup does not have data key %d", block.KeyNumber())
			}
			if block, err = key.Open(block, stream.ShardID{Stream: w.original, Index: p.Shard}); err != nil {
				return invalid("cannot decrypt a block of %s: %v", p.shard.ID.Name(), err)
			}
		}
		if p.blocks[i], err = block.Expand(frames.Expand); err != nil {
			return invalid("cannot expand a block of %s: %v", p.shard.ID.Name(), err)
		}
	}
	return w.decodeCopies(p)
}

func (w *writer) open(ctx context.Context, sh *metadata.Shard) error {
	ms, err := openingMs(w.stream, sh, w.parents)
	if err == nil {
		_, err = w.do(ctx, shardlog.OpenShards{Shards: []shardlog.Opening{{ID: sh.ID, ArrivalFloorMs: ms}}})
	}
	return err
}

// append stores the next batch of a shard that has the given number of records.
func (w *writer) append(ctx context.Context, p *parsedPart, stored uint64) error {
	records := p.batch(stored)
	if size := records[0].Size(); size > stream.MaxRecordBytes { // such a record is alone in its batch
		return invalid("a record of %s has %d bytes; the limit is %d", p.shard.ID.Name(), size, stream.MaxRecordBytes)
	}
	results, err := w.group.Coalescer.Append(ctx, []coalesce.Batch{{
		Shard: p.shard.ID, Records: records, Seal: w.seal, Codec: w.codec,
		Once: &stream.Once{Shard: p.Shard, Producer: producer, Sequence: stored + 1},
	}})
	if err != nil {
		return err
	}
	if st, _ := w.group.Machine.Shard(p.shard.ID); st.Records > stored {
		return nil // by this call, or by a concurrent one that made it fail
	}
	return results[0].Spans[0].Err
}

// batch returns the records after the shard's first from, up to the next checkpoint or a full batch.
func (p *parsedPart) batch(from uint64) (records []stream.Record) {
	limit := uint64(maxBatchRecords)
	for _, c := range p.Checkpoints {
		if c.Processed > from {
			limit = min(limit, c.Processed-from)
		}
	}
	skip, bytes := from-p.Offset, 0
	for _, block := range p.blocks {
		h := block.Header()
		if skip >= uint64(h.Count) {
			skip -= uint64(h.Count)
			continue
		}
		for _, r := range block.From(h.First + stream.Position(skip)) {
			bytes += r.Size() + stream.BlockRecordOverhead
			if uint64(len(records)) == limit || len(records) > 0 && bytes > stream.MaxOnceBytes {
				return records
			}
			records = append(records, r)
		}
		skip = 0
	}
	return records
}

func (w *writer) saveCheckpoints(ctx context.Context, p *parsedPart, st shardlog.ShardState) error {
	for _, c := range p.Checkpoints {
		if c.Processed != st.Records {
			continue
		}
		if err := w.save(ctx, p.Shard, c, st.LastPosition+1); err != nil {
			return err
		}
	}
	return nil
}

// save leases a shard, saves a checkpoint and ends the lease. Only a shard that the consumer group has
// never had can be leased, so a late call cannot undo a consumer's progress.
func (w *writer) save(ctx context.Context, shard uint32, c Checkpoint, next stream.Position) error {
	of := shardlog.ConsumerGroup{Stream: w.stream.ID, Name: c.Group}
	a, err := w.do(ctx, shardlog.LeaseShards{Of: of, Owner: member, Shards: []shardlog.ExpectedLease{{Shard: shard}}})
	if err != nil || a.Checkpoints[0].Owner != member {
		return err
	}
	lease := shardlog.ExpectedLease{Shard: shard, Epoch: a.Checkpoints[0].Epoch}
	save := shardlog.Save{ExpectedLease: lease, Next: next, Finished: c.Finished, Note: c.Note}
	if a, err = w.do(ctx, shardlog.SaveCheckpoints{Of: of, Member: member.ID, Saves: []shardlog.Save{save}}); err != nil {
		return err
	}
	if refused := a.Checkpoints[0].Refused; refused != nil && refused.Code != stream.CodeFenced { // fenced: a concurrent call has saved it
		return refused
	}
	_, err = w.do(ctx, shardlog.LeaseShards{Of: of, Shards: []shardlog.ExpectedLease{lease}})
	return err
}
