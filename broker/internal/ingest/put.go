package ingest

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/core/precompressed"
	"github.com/runnel-io/runnel/internal/host/tracing"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// recordCost is the memory overhead of a record in flight.
const recordCost = 128

// Put implements broker.Broker.Put, which documents it.
func (svc *Service) Put(ctx context.Context, name string, records []stream.PutRecord) ([]stream.PutResult, error) {
	return svc.put(ctx, name, nil, records, false)
}

// PutLocal is Broker.Put for records whose groups this node leads.
func (svc *Service) PutLocal(ctx context.Context, name string, records []stream.PutRecord) ([]stream.PutResult, error) {
	return svc.put(ctx, name, nil, records, true)
}

func (svc *Service) put(ctx context.Context, name string, once *stream.Once, records []stream.PutRecord, local bool) ([]stream.PutResult, error) {
	if svc.cluster.Context().Err() != nil {
		return nil, cluster.ErrStopping
	}
	s, err := svc.accept(ctx, name, records)
	if err == nil && once == nil { // only its shard knows whether an idempotent batch was stored before
		err = svc.checkRole(ctx, s)
	}
	if err != nil {
		return nil, err
	}
	results, err := svc.PutInto(ctx, s, once, records, local)
	streamExists := func(r stream.PutResult) bool { return r.Err == nil || stream.CodeOf(r.Err) != stream.CodeNotFound }
	if err != nil || once != nil || slices.ContainsFunc(results, streamExists) { // an idempotent batch belongs to one stream
		return results, err
	}
	switch recreated, err := svc.groups.Recreated(ctx, s); {
	case err != nil:
		return nil, err
	case recreated:
		return svc.put(ctx, name, nil, records, local)
	}
	return results, nil
}

// PutInto stores records that have been checked against s, which may be an outdated state of the
// stream. once may be nil. If local is set, no records are forwarded to other nodes.
func (svc *Service) PutInto(ctx context.Context, s *metadata.Stream, once *stream.Once, records []stream.PutRecord, local bool) ([]stream.PutResult, error) {
	seal, err := svc.keys.SealFor(ctx, s)
	if err != nil {
		return nil, err
	}
	p := svc.newPut(records)
	p.seal, p.once = seal, once
	p.codec, p.precompressed = svc.codecOf(s), precompressed.From(ctx)
	p.local = local || svc.cluster.Standalone()
	if local {
		p.semaphore = svc.forwarded
	}
	p.scattered = s.Settings().ScatterKeys && !local // the forwarding node has already chosen the shards
	if once == nil {
		p.call = svc.callOf(ctx, records, local)
	}
	p.pin(s)
	p.run(ctx, s)
	p.keepUnknown()
	results := p.results
	svc.releasePut(p)
	tracing.Stored(ctx, s.Name, len(results), func(i int) (uint32, stream.Position, bool) {
		return results[i].Sequence.Shard, results[i].Sequence.Position, results[i].Err == nil
	})
	if !slices.ContainsFunc(results, func(r stream.PutResult) bool { return r.Err != error(errBufferFull) }) {
		return nil, errBufferFull
	}
	return results, nil
}

// loosestSettings accept every put that the settings of any stream accept.
var loosestSettings = metadata.Settings{MaxRecordKiB: stream.MaxRecordBytes >> 10, ScatterKeys: true}

// accept finds the stream and validates the records against its settings. Before rejecting them it
// refreshes the metadata, since the settings may have just changed.
func (svc *Service) accept(ctx context.Context, name string, records []stream.PutRecord) (*metadata.Stream, error) {
	s, err := svc.writable(ctx, name)
	if err != nil {
		return nil, err
	}
	err = checkPut(records, s.Settings())
	if err == nil || svc.cluster.Standalone() || checkPut(records, &loosestSettings) != nil {
		return s, err
	}
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return nil, err
	}
	now, ok := svc.meta.StreamByID(s.ID)
	if !ok || now == s {
		return nil, err
	}
	return now, checkPut(records, now.Settings())
}

// checkRole rejects a whole put into a stream that a mirror has made read-only. The shards would reject each
// record, which clients take for a reason to retry.
func (svc *Service) checkRole(ctx context.Context, s *metadata.Stream) error {
	if s.Settings().Mirror.State == mirror.Writable {
		return nil
	}
	if err := svc.cluster.ReadBarrier(ctx); err != nil { // it may have just been promoted
		return err
	}
	if now, ok := svc.meta.StreamByID(s.ID); ok && now.Settings().Mirror.State != mirror.Writable {
		return now.Settings().Mirror.State.ReadOnly("Stream " + svc.account.Realm().Shown(s.Name))
	}
	return nil
}

// writable finds a stream that takes records.
func (svc *Service) writable(ctx context.Context, name string) (*metadata.Stream, error) {
	s, err := svc.groups.StreamNamed(ctx, name)
	if err == nil && s.Status == metadata.Creating {
		return nil, svc.account.NoStream(name)
	}
	return s, err
}

func checkPut(records []stream.PutRecord, set *metadata.Settings) error {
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

// put is the state of one call. It is pooled.
type put struct {
	svc       *Service
	records   []stream.PutRecord
	results   []stream.PutResult
	local     bool            // do not forward to other nodes
	semaphore *writeSemaphore // bounds the bytes in flight
	seal      *stream.Seal    // of the stream, nil if it is not encrypted
	once      *stream.Once    // set for an idempotent batch
	onceTo    *metadata.Shard // its shard, which may be newer than the call's stream state
	awaiting  int64           // bytes charged to Service.awaiting

	call    *invocation.Call // set for the records of an SDK's call
	claims  []groupClaim     // until the sends take them
	unknown []error          // by record: why it may have been stored although it is sent again; nil if none may
	indexes []uint16         // backing array for coalesce.Batch.Indexes

	codec         frames.Codec
	precompressed []precompressed.Records

	attempts  int  // before the current one
	scattered bool // records go to any shard
	pinned    bool // each scattered record keeps the hash key that its call's ID gives it
	unsealed  bool // records were rejected because the encryption changed

	keys    []stream.HashKey
	todo    []int32 // indexes of the records still to be stored, in order
	moved   []int32 // indexes of those that met a closed shard
	again   []int32 // indexes of those that found no leader, need a new key, or whose shard is moving
	places  []int32 // for each element of todo, the index of its batch
	which   []int32 // backing array for shardBatch.which
	batches []shardBatch
	backing []stream.Record
	sends   []groupSend
}

// shardBatch is the records of one shard.
type shardBatch struct {
	id         stream.ShardID
	createdSec int64
	groupID    uint32

	group *shardgroup.Group // the local leader, or nil if node leads
	node  string            // "" if the leader is unknown
	count int32             // of records that were routed to it
	which []int32
	bytes int
}

// groupSend holds the records for one group, local or remote.
type groupSend struct {
	id      uint32
	group   *shardgroup.Group // nil: to node
	node    string
	bytes   int64 // charged to the semaphore
	batches []coalesce.Batch
	from    []int32         // indexes of the batches in put.batches
	claim   *coalesce.Claim // of put.call in group
	results []coalesce.Result
	err     error

	encodedBytes int64 // an estimate for batches, charged to storage caps

	which   []int32 // indexes of the forwarded records, in order
	records []stream.PutRecord
	answers []stream.PutResult
	call    *invocation.Call // of the forwarded records
}

// emptyKeyHash is computed once, because no record of a delivery stream has a partition key.
var emptyKeyHash = stream.HashOf("")

func (svc *Service) newPut(records []stream.PutRecord) *put {
	p, ok := svc.puts.Get().(*put)
	if !ok {
		p = &put{svc: svc}
	}
	p.records, p.semaphore = records, svc.inFlight
	p.results = make([]stream.PutResult, len(records))
	p.keys = p.keys[:0]
	p.todo = p.todo[:0]
	for i := range records {
		switch r := &records[i]; {
		case r.ExplicitHashKey != nil:
			p.keys = append(p.keys, *r.ExplicitHashKey)
		case r.PartitionKey == "":
			p.keys = append(p.keys, emptyKeyHash)
		default:
			p.keys = append(p.keys, stream.HashOf(r.PartitionKey))
		}
		p.todo = append(p.todo, int32(i))
	}
	return p
}

func (svc *Service) releasePut(p *put) {
	p.records, p.results, p.seal, p.once, p.onceTo = nil, nil, nil, nil, nil
	p.precompressed, p.call, p.unknown = nil, nil, nil
	clear(p.backing)
	p.dropBatches()
	svc.puts.Put(p)
}

func (p *put) dropBatches() {
	clear(p.batches)
	p.batches = p.batches[:0]
	for i := range p.sends {
		clear(p.sends[i].batches)
		clear(p.sends[i].records)
		p.sends[i].group, p.sends[i].claim, p.sends[i].call = nil, nil, nil
	}
	p.sends = p.sends[:0]
}

// run stores the records, and retries those that met a closed shard or a deposed leader.
func (p *put) run(ctx context.Context, s *metadata.Stream) {
	var w *rerouting
	var retry *cluster.Retry
	defer func() {
		w.end()
		if retry != nil {
			retry.Stop()
			p.svc.awaiting.release(p.awaiting)
			p.awaiting = 0
		}
	}()
	for p.attempts = 0; ; p.attempts++ {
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
		p.findLeaders(ctx)
		if p.call != nil {
			p.recall(ctx, s)
		}
		p.charge(s, p.attempts > 0)
		p.send(ctx, s)
		if len(p.moved) == 0 && len(p.again) == 0 {
			return
		}
		if len(p.again) > 0 {
			if retry == nil {
				begun := p.svc.cluster.NewRetry(ctx)
				retry = &begun
			}
			p.unpinInOutage()
			s = p.wait(ctx, s, *retry)
		}
		if len(p.moved) > 0 {
			if w == nil {
				w = p.svc.beginRerouting(ctx)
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

// wait pauses before records are sent again, and refreshes their encryption key if necessary.
func (p *put) wait(ctx context.Context, s *metadata.Stream, retry cluster.Retry) *metadata.Stream {
	if !p.pause(ctx, retry) {
		p.again = p.again[:0] // their errors are already set
		return s
	}
	if !p.unsealed {
		if now, ok := p.svc.meta.StreamByID(s.ID); ok { // a shard may have moved
			return now
		}
		return s
	}
	next, err := p.reseal(ctx, s)
	if err != nil {
		p.fail(p.again, err)
		p.again = p.again[:0]
	}
	return next
}

// mayAwaitElection reports whether the records that found no leader should wait for an election. The
// whole request stays in memory meanwhile, so it is charged to a budget: otherwise the puts for one
// leaderless group could take the memory that the APIs have for all puts.
func (p *put) mayAwaitElection() bool {
	electing := func(b shardBatch) bool {
		return len(b.which) > 0 && slices.Contains(p.again, b.which[len(b.which)-1]) && !p.svc.cluster.Outage(b.groupID)
	}
	if !slices.ContainsFunc(p.batches, electing) {
		return false
	}
	if p.awaiting > 0 {
		return true
	}
	var bytes int64
	for i := range p.records {
		bytes += int64(len(p.records[i].Data)+len(p.records[i].PartitionKey)) + recordCost
	}
	if !p.svc.awaiting.take(bytes) {
		return false
	}
	p.awaiting = bytes
	return true
}

// next selects the records to send again: those that met a closed shard or found no leader. If an
// earlier record of the same shard failed permanently or has an unknown outcome, they fail with it.
// Otherwise they would be stored ahead of the client's retry of that record.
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
		p.fail(p.todo, p.svc.account.NoStream(s.Name)) // being deleted before it ever opened
		return
	}
	s.Expect(p.keys)
	var batchOf [2 * stream.MaxPutRecords]uint16 // hash table from shard to batch index plus one, with linear probing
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

func (b *shardBatch) add(i int32, r *stream.PutRecord) {
	b.which = append(b.which, i)
	b.bytes += len(r.Data) + len(r.PartitionKey)
}

// charge charges each shard's quota for its records, in order. Rerouted records are not charged again.
func (p *put) charge(s *metadata.Stream, paid bool) {
	if !p.svc.throttle.Enabled() || paid || stream.Hidden(s.Name) {
		return
	}
	now := p.svc.cluster.Now()
	for i := range p.batches {
		batch := &p.batches[i]
		if batch.group == nil || len(batch.which) == 0 || !batch.group.Coalescer.Serving() {
			continue // its leader charges it
		}
		sh := p.onceTo
		if sh == nil {
			sh, _ = s.Shard(batch.id.Index)
		}
		if sh.MovingTo != 0 {
			if st, _ := batch.group.Machine.Shard(sh.ID); st.Phase == shardlog.Moved {
				continue // the node that forwarded it will send it again
			}
		}
		n := p.svc.throttle.ChargeWrite(now, sh, batch.group, p.records, batch.which, p.once != nil)
		if n < len(batch.which) && !p.isRepeated(batch) {
			p.fail(batch.which[n:], p.svc.account.ShardRateExceeded(batch.id.Index, s.Name))
			for _, r := range batch.which[n:] {
				batch.bytes -= len(p.records[r].Data) + len(p.records[r].PartitionKey)
			}
			batch.which = batch.which[:n]
		}
	}
}

// tooLarge returns the API's error for an oversized record.
func tooLarge(records []stream.PutRecord, i, most int) *stream.Error {
	path := memberPath(records, i, "data")
	n := len(records[i].Data)
	return stream.Errorf(stream.CodeValidation, "1 validation error detected: Value 'java.nio.HeapByteBuffer[pos=0 lim=%d cap=%d]' at '%s' "+
		"failed to satisfy constraint: Member must have length less than or equal to %d", n, n, path, most)
}

func keyMissing(records []stream.PutRecord, i int) *stream.Error {
	return stream.Errorf(stream.CodeValidation, "1 validation error detected: Value null at '%s' failed to satisfy constraint: Member must not be null",
		memberPath(records, i, "partitionKey"))
}

// memberPath names a member of record i as the API does.
func memberPath(records []stream.PutRecord, i int, member string) string {
	if len(records) == 1 {
		return member
	}
	return fmt.Sprintf("records.%d.member.%s", i+1, member)
}

// reseal refreshes the encryption key for records that were rejected because this node's metadata was
// stale.
func (p *put) reseal(ctx context.Context, s *metadata.Stream) (*metadata.Stream, error) {
	if err := p.svc.cluster.ReadBarrier(ctx); err != nil {
		return s, err
	}
	now, ok := p.svc.meta.StreamByID(s.ID)
	if !ok {
		return s, p.svc.account.NoStream(s.Name)
	}
	seal, err := p.svc.keys.SealFor(ctx, now)
	if err == nil {
		p.seal, p.codec = seal, p.svc.codecOf(now)
	}
	return now, err
}
