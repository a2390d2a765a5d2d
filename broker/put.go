package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/planted"
	"github.com/runnel-io/runnel/internal/tracing"
	"github.com/runnel-io/runnel/stream"
)

// recordCost is what a record in flight costs beside its own bytes.
const recordCost = 128

// Put stores records and returns when each is durable or refused, one result
// per record in their order. Records of one shard keep their order; once one of
// them is refused, the later ones of that shard are refused too. The error is
// that of the whole call: then nothing was stored.
//
// Neither keys nor data are modified or kept, unless an error is returned by
// the call or for a record: then they may be read for a while yet.
func (b *Broker) Put(ctx context.Context, name string, records []PutRecord) ([]PutResult, error) {
	return b.put(ctx, name, nil, records, false)
}

// Put is Broker.Put of records whose groups this node leads.
func (b Local) Put(ctx context.Context, name string, records []PutRecord) ([]PutResult, error) {
	return b.put(ctx, name, nil, records, true)
}

func (b *Broker) put(ctx context.Context, name string, once *stream.Once, records []PutRecord, local bool) ([]PutResult, error) {
	if b.ctx.Err() != nil {
		return nil, errStopping
	}
	s, err := b.accept(ctx, name, records)
	if err != nil {
		return nil, err
	}
	seal, err := b.sealOf(ctx, s)
	if err != nil {
		return nil, err
	}
	p := b.newPut(records)
	p.seal, p.once = seal, once
	p.local = local || b.alone()
	if local {
		p.room = b.forwarded
	}
	p.scattered = s.Settings().ScatterKeys && !local // who forwards has chosen
	p.run(ctx, s)
	results := p.results
	b.releasePut(p)
	tracing.Stored(ctx, s.Name, len(results), func(i int) (uint32, stream.Position, bool) {
		return results[i].Sequence.Shard, results[i].Sequence.Position, results[i].Err == nil
	})
	if !slices.ContainsFunc(results, func(r PutResult) bool { return r.Err != error(errNoRoom) }) {
		return nil, errNoRoom
	}
	return results, nil
}

var errStopping = stream.Errorf(stream.CodeUnavailable, "the node is shutting down")

// accept finds the stream and holds the records against its settings. What this node would
// refuse may have been allowed a moment ago.
func (b *Broker) accept(ctx context.Context, name string, records []PutRecord) (*metadata.Stream, error) {
	s, err := b.writable(ctx, name)
	if err != nil {
		return nil, err
	}
	err = checkPut(records, s.Settings())
	if err == nil || b.alone() || b.freshen(ctx) != nil {
		return s, err
	}
	now, ok := b.meta.StreamByID(s.ID)
	if !ok || now == s {
		return nil, err
	}
	return now, checkPut(records, now.Settings())
}

// writable finds a stream that takes records.
func (b *Broker) writable(ctx context.Context, name string) (*metadata.Stream, error) {
	s, ok := b.meta.Stream(name)
	if !b.alone() && (!ok || s.Status == metadata.Creating || s.Status == metadata.Deleting) { // it may have been created, or created again
		if err := b.freshen(ctx); err != nil {
			return nil, err
		}
		s, ok = b.meta.Stream(name)
	}
	if !ok || s.Status == metadata.Creating {
		return nil, b.account.NoStream(name)
	}
	return s, nil
}

func checkPut(records []PutRecord, set *metadata.Settings) error {
	var bytes int64
	most := set.MaxRecordBytes()
	if len(records) == 0 || len(records) > stream.MaxPutRecords {
		return stream.Errorf(stream.CodeValidation, "a put must have 1 to %d records, not %d", stream.MaxPutRecords, len(records))
	}
	for i := range records {
		size := len(records[i].Data) + len(records[i].PartitionKey)
		if size > most {
			return tooLarge(records, i, most)
		}
		if records[i].PartitionKey == "" && records[i].ExplicitHashKey == nil && !set.ScatterKeys {
			return keyMissing(records, i)
		}
		if len(records[i].PartitionKey) > 4*stream.MaxPartitionKeyRunes {
			return stream.Errorf(stream.CodeValidation, "a partition key is limited to %d characters", stream.MaxPartitionKeyRunes)
		}
		bytes += int64(size)
	}
	if bytes > stream.MaxPutBytes {
		return stream.Errorf(stream.CodeInvalidArgument, "Records size exceeds %d MB limit", stream.MaxPutBytes>>20)
	}
	return nil
}

// put is one call under way. It is used again by later calls.
type put struct {
	b       *Broker
	records []PutRecord
	results []PutResult
	local   bool            // no other node is asked
	room    *putRoom        // that records need on their way
	seal    *stream.Seal    // of the stream, nil if it is not encrypted
	once    *stream.Once    // the records are one batch for one shard; nil: they are not
	onceTo  *metadata.Shard // that shard, which the stream of the call may not know yet

	scattered bool // records go to any shard
	unsealed  bool // records were refused because the encryption has changed

	keys    []stream.HashKey
	todo    []int32 // places of records still to be stored, in order
	moved   []int32 // of those that met a closed shard
	again   []int32 // of those whose group had no leader to take them, or that are unsealed
	places  []int32 // by place in todo: that of its batch
	which   []int32 // room for those of all batches
	batches []shardBatch
	backing []stream.Record
	sends   []groupSend
}

// shardBatch is the records of one shard.
type shardBatch struct {
	id         stream.ShardID
	createdSec int64
	groupID    uint32

	group *dataGroup // this node's replica, which leads; nil: node does
	node  string     // "" if nobody is known to lead
	count int32      // of records that were routed to it
	which []int32
	bytes int
}

// groupSend is what goes to one group, of this node or of another.
type groupSend struct {
	id      uint32
	group   *dataGroup // nil: to node
	node    string
	bytes   int64 // that are counted while they are on their way
	batches []coalesce.Batch
	from    []int32 // places of the batches in put.batches
	results []coalesce.Result
	err     error

	which   []int32 // of records for another node, in order
	records []PutRecord
	answers []PutResult
}

func (b *Broker) newPut(records []PutRecord) *put {
	p, ok := b.puts.Get().(*put)
	if !ok {
		p = &put{b: b}
	}
	p.records, p.room = records, b.inFlight
	p.results = make([]PutResult, len(records))
	p.keys = p.keys[:0]
	p.todo = p.todo[:0]
	for i := range records {
		if k := records[i].ExplicitHashKey; k != nil {
			p.keys = append(p.keys, *k)
		} else {
			p.keys = append(p.keys, stream.HashOf(records[i].PartitionKey))
		}
		p.todo = append(p.todo, int32(i))
	}
	return p
}

func (b *Broker) releasePut(p *put) {
	p.records, p.results, p.seal, p.once, p.onceTo = nil, nil, nil, nil, nil
	clear(p.backing)
	p.dropBatches()
	b.puts.Put(p)
}

func (p *put) dropBatches() {
	clear(p.batches)
	p.batches = p.batches[:0]
	for i := range p.sends {
		clear(p.sends[i].batches)
		clear(p.sends[i].records)
		p.sends[i].group = nil
	}
	p.sends = p.sends[:0]
}

// run stores what is to be stored, again for records that met a closed shard or a
// node that does not lead any more.
func (p *put) run(ctx context.Context, s *metadata.Stream) {
	var w *rerouting
	var patience *patiently
	defer func() {
		w.end()
		if patience != nil {
			patience.cancel()
		}
	}()
	for first := true; ; first = false {
		p.moved, p.again, p.unsealed = p.moved[:0], p.again[:0], false
		switch {
		case p.once != nil && !planted.On(planted.OnceRerouted):
			p.routeOnce(ctx, s)
		case p.scattered:
			p.scatter(s)
			fallthrough
		default:
			p.route(s)
		}
		p.find(ctx)
		p.charge(s, !first)
		p.send(ctx, s)
		if len(p.moved) == 0 && len(p.again) == 0 {
			return
		}
		if len(p.again) > 0 {
			if patience == nil {
				begun := p.b.patiently(ctx)
				patience = &begun
			}
			s = p.wait(ctx, s, *patience)
		}
		if len(p.moved) > 0 {
			if w == nil {
				w = p.b.beginRerouting(ctx)
			}
			next, err := w.next(s, p)
			if err != nil {
				p.fail(p.moved, err)
				p.moved = p.moved[:0]
			} else {
				s = next
			}
		}
		p.next()
		if len(p.todo) == 0 {
			return
		}
	}
}

// wait gives the records that are to be sent again their time, and the encryption that
// they lack.
func (p *put) wait(ctx context.Context, s *metadata.Stream, patience patiently) *metadata.Stream {
	if !patience.again() {
		p.again = p.again[:0] // they have their errors
		return s
	}
	if !p.unsealed {
		return s
	}
	next, err := p.reseal(ctx, s)
	if err != nil {
		p.fail(p.again, err)
		p.again = p.again[:0]
	}
	return next
}

// next decides which records are sent again: those that moved or found no leader,
// unless an earlier one of their shard has failed for good or may have been stored.
// Then they fail with it: stored, they would come before it when it is put again.
func (p *put) next() {
	waits := make([]bool, len(p.records))
	for _, which := range [][]int32{p.moved, p.again} {
		for _, i := range which {
			waits[i] = true
		}
	}
	p.todo = p.todo[:0]
	for n := range p.batches {
		var failed error
		for _, i := range p.batches[n].which {
			switch {
			case !waits[i]:
				failed = cmp.Or(failed, p.results[i].Err)
			case failed != nil:
				p.results[i].Err = failed
			default:
				p.todo = append(p.todo, i)
			}
		}
	}
	slices.Sort(p.todo)
}

func (p *put) fail(which []int32, err error) {
	for _, i := range which {
		p.results[i].Err = err
	}
}

// route sorts the records into batches by the open shard that holds their key.
func (p *put) route(s *metadata.Stream) {
	p.dropBatches()
	signposts := s.Signposts()
	if len(signposts) == 0 {
		p.fail(p.todo, p.b.account.NoStream(s.Name)) // being deleted before it ever opened
		return
	}
	s.Expect(p.keys)
	var batchOf [2 * stream.MaxPutRecords]uint16 // plus one; by the place of its shard in the map, or behind that
	p.places = p.places[:0]
	for _, i := range p.todo {
		place := s.Route(p.keys[i])
		to, at := &signposts[place], place%len(batchOf)
		for batchOf[at] != 0 && p.batches[batchOf[at]-1].id.Index != to.Index {
			at = (at + 1) % len(batchOf)
		}
		if batchOf[at] == 0 {
			p.batches = append(p.batches, newBatch(s.ID, to))
			batchOf[at] = uint16(len(p.batches))
		}
		p.places = append(p.places, int32(batchOf[at]-1))
		p.batches[batchOf[at]-1].count++
	}
	p.which = slices.Grow(p.which[:0], len(p.todo))
	rest := p.which[:len(p.todo)]
	for i := range p.batches {
		batch := &p.batches[i]
		batch.which, rest = rest[:0:batch.count], rest[batch.count:]
	}
	for n, i := range p.todo {
		p.batches[p.places[n]].add(i, &p.records[i])
	}
}

func newBatch(of stream.StreamID, to *metadata.Signpost) shardBatch {
	return shardBatch{id: stream.ShardID{Stream: of, Index: to.Index}, groupID: to.Group, createdSec: to.CreatedSec}
}

func (b *shardBatch) add(i int32, r *PutRecord) {
	b.which = append(b.which, i)
	b.bytes += len(r.Data) + len(r.PartitionKey)
}

// charge takes each shard's quota for its records in order. What was charged
// once is not charged again when it is routed anew.
func (p *put) charge(s *metadata.Stream, paid bool) {
	if !p.b.cfg.Quotas || paid || stream.BehindDelivery(s.Name) {
		return
	}
	now := p.b.cfg.Now()
	for i := range p.batches {
		batch := &p.batches[i]
		if batch.group == nil {
			continue // who leads it charges
		}
		sh := p.onceTo
		if sh == nil {
			sh, _ = s.Shard(batch.id.Index)
		}
		rt := p.b.shards.of(batch.id)
		n := rt.chargeWrite(now, p.b.fresh(sh, batch.group), p.records, batch.which, p.once != nil)
		if n < len(batch.which) {
			p.fail(batch.which[n:], p.b.writeThrottled(s.Name, batch.id.Index))
			batch.which = batch.which[:n]
		}
	}
}

// tooLarge is how the API refuses a record.
func tooLarge(records []PutRecord, i, most int) *stream.Error {
	path := memberPath(records, i, "data")
	n := len(records[i].Data)
	return stream.Errorf(stream.CodeValidation, "1 validation error detected: Value 'java.nio.HeapByteBuffer[pos=0 lim=%d cap=%d]' at '%s' "+
		"failed to satisfy constraint: Member must have length less than or equal to %d", n, n, path, most)
}

func keyMissing(records []PutRecord, i int) *stream.Error {
	return stream.Errorf(stream.CodeValidation, "1 validation error detected: Value null at '%s' failed to satisfy constraint: Member must not be null",
		memberPath(records, i, "partitionKey"))
}

// memberPath names a member of record i as the API does.
func memberPath(records []PutRecord, i int, member string) string {
	if len(records) == 1 {
		return member
	}
	return fmt.Sprintf("records.%d.member.%s", i+1, member)
}
