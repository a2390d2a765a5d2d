package broker

import (
	"context"
	"math"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// Read returns up to limit records (and up to 10 MiB, but at least one record
// if there is one) from the place that token names, and the token of the next
// place. It charges the shard's read quota. Errors: CodeInvalidArgument,
// CodeExpiredIterator, CodeThroughputExceeded, CodeNotFound, CodeCorrupt.
func (b *Broker) Read(ctx context.Context, token string, limit int) (ReadResult, error) {
	return b.ReadUpTo(ctx, token, limit, stream.MaxReadBytes)
}

// ReadUpTo is Read for a caller who has memory for so many bytes only.
func (b *Broker) ReadUpTo(ctx context.Context, token string, limit, maxBytes int) (ReadResult, error) {
	if limit < 1 || limit > stream.MaxReadRecords {
		return ReadResult{}, stream.Errorf(stream.CodeValidation, "the read limit must be 1 to %d records, not %d", stream.MaxReadRecords, limit)
	}
	if b.ctx.Err() != nil || ctx.Err() != nil {
		return ReadResult{}, errStopping
	}
	r, from, err := b.openIterator(ctx, token)
	if err != nil {
		return ReadResult{}, err
	}
	p, err := b.read(ctx, r, ReadRequest{From: from, MaxRecords: limit, MaxBytes: min(maxBytes, stream.MaxReadBytes), Charge: true})
	if err != nil {
		return ReadResult{}, err
	}
	res := ReadResult{
		StreamName: r.stream.Name, Shard: p.Shard, Blocks: p.Blocks,
		MillisBehind: p.MillisBehind, Children: p.Children, Stale: p.Stale, Forwarded: p.Forwarded,
	}
	if !p.Ended {
		res.NextToken = b.seal(r, p.Next)
	}
	return res, nil
}

// IteratorStream is the full name of the stream that a token of Iterator reads. Errors are
// those of Read.
func (b *Broker) IteratorStream(ctx context.Context, token string) (name string, err error) {
	r, _, err := b.openIterator(ctx, token)
	if err != nil {
		return "", err
	}
	return r.stream.Name, nil
}

// LeastRead is for how many bytes a caller of ReadUpTo must have memory: for one record,
// which is returned however large it is.
func (b *Broker) LeastRead(token string) int {
	it, err := b.meta.Keyring().OpenIterator(unquoted(token), b.nowMs())
	if err != nil {
		return stream.DefaultMaxRecordBytes // nothing will be read
	}
	s, ok := b.meta.StreamByID(it.Stream)
	if !ok {
		return stream.DefaultMaxRecordBytes
	}
	return s.Settings().MaxRecordBytes()
}

// ReadRequest asks for a part of a shard.
type ReadRequest struct {
	Shard      stream.ShardID
	From       stream.Position
	MaxRecords int
	MaxBytes   int
	Whole      bool // blocks are not cut, and one is returned however large
	Charge     bool // the shard's read quota
	Wait       bool // until there is something, or the context ends
	Stale      bool // by any replica: the group has no leader
	near       bool // by this replica: who asks knows how far it has come
}

// Part is what one read of a shard gave. Its records alias memory shared with
// other readers and must not be modified.
type Part struct {
	Shard        ShardInfo
	Blocks       []ReadBlock
	Next         stream.Position
	ArrivedMs    int64 // of the last record, 0 without one
	Records      int
	Bytes        int
	MillisBehind int64
	Ended        bool // closed and read to the end
	Children     []ChildShard
	Stale        bool // there may be more that this replica does not know of
	Forwarded    bool // another node was asked, which leads
}

// read reads where the shard's group is led, or, when it has had no leader for a
// while, from a replica.
func (b *Broker) read(ctx context.Context, r reader, req ReadRequest) (p Part, err error) {
	req.Shard = r.shard.ID
	if b.longLeaderless(r.shard.Group) {
		return b.readStale(ctx, r, req, errNoLeader)
	}
	err = b.atLeader(ctx, r.shard.Group, func(ctx context.Context, node string) (err error) {
		if node == "" {
			p, err = b.Local().Read(ctx, req)
		} else {
			p, err = b.deps.Peers.Peer(node).Read(ctx, req)
		}
		p.Forwarded = node != ""
		return err
	})
	if stream.CodeOf(err) != stream.CodeUnavailable || b.alone() || !b.mayBeStale(r.shard.Group) {
		return p, b.readError(r, err) // who was asked knows no name of what is gone
	}
	return b.readStale(ctx, r, req, err)
}

// readStale asks one replica after the other.
func (b *Broker) readStale(ctx context.Context, r reader, req ReadRequest, err error) (Part, error) {
	req.Stale = true
	if g := b.group(r.shard.Group); g != nil && g.raft.Status().Quarantined == nil {
		return b.Local().Read(ctx, req)
	}
	for _, node := range b.meta.Topology().Replicas(r.shard.Group) {
		if node == b.self() {
			continue
		}
		if p, perr := b.deps.Peers.Peer(node).Read(ctx, req); perr == nil {
			return p, nil
		}
	}
	return Part{}, err
}

// Read reads from this node's replica of the shard's group, which must lead
// unless the request takes what is stale.
func (b Local) Read(ctx context.Context, req ReadRequest) (Part, error) {
	r, err := b.readerOf(ctx, req.Shard)
	if err != nil {
		return Part{}, err
	}
	g := b.group(r.shard.Group)
	if g == nil || !b.may(g, req) {
		return Part{}, errNoLeader
	}
	if req.Charge {
		if err := b.chargeRead(r, g); err != nil {
			return Part{}, err
		}
	}
	for {
		p, err := b.readPart(ctx, r, g, req)
		if err != nil {
			return Part{}, err
		}
		if p.Stale = req.Stale; p.Stale { // nobody knows that this is all
			p.MillisBehind = max(p.MillisBehind, 1)
		}
		if p.Records > 0 || p.Ended || !req.Wait {
			if req.Charge {
				b.payRead(r, p.Bytes)
			}
			b.served(r, g, p)
			return p, nil
		}
		if err := b.waitFor(ctx, r, g, p.Next); err != nil {
			return Part{}, err
		}
		if !b.may(g, req) {
			return Part{}, errNoLeader
		}
	}
}

// may tells whether this node's replica serves a read.
func (b *Broker) may(g *dataGroup, req ReadRequest) bool {
	return b.alone() || req.Stale || req.near || g.coalescer.Serving()
}

// readerOf finds a shard by its id.
func (b *Broker) readerOf(ctx context.Context, id stream.ShardID) (reader, error) {
	find := func() (reader, error) {
		s, ok := b.meta.StreamByID(id.Stream)
		if !ok {
			return reader{}, b.account.ShardGone(id.Index, "")
		}
		return b.reader(s, id.Index)
	}
	r, err := find()
	if err == nil || b.alone() {
		return r, err
	}
	if err := b.freshen(ctx); err != nil { // stream and shard may have been made, or opened, a moment ago
		return reader{}, err
	}
	return find()
}

// readPart reads from a position.
func (b *Broker) readPart(ctx context.Context, r reader, g *dataGroup, req ReadRequest) (Part, error) {
	// The state is looked at before the blocks: if the shard is closed then, no
	// record comes after those that the read sees.
	st, err := b.state(r, g)
	if err != nil {
		return Part{}, err
	}
	horizon := st.HorizonMs(g.coalescer.ExpiryMs())
	blocks, next, err := g.machine.Read(r.shard.ID, req.From, horizon, req.MaxRecords, req.MaxBytes)
	if err != nil {
		return Part{}, b.readError(r, err)
	}
	if blocks, err = b.openBlocks(ctx, r, g, blocks); err != nil {
		return Part{}, err
	}
	p := Part{Shard: shardInfo(r.shard), Next: next}
	fill := (*Part).fill
	if req.Whole {
		fill = (*Part).fillWhole
	}
	fill(&p, blocks, req.From, req.MaxRecords, req.MaxBytes)
	b.finishPart(r, &p, st, g.coalescer)
	return p, nil
}

// fill takes the records at and after from, up to the bounds.
func (p *Part) fill(blocks []stream.Block, from stream.Position, maxRecords, maxBytes int) {
	for _, block := range blocks {
		h := block.Header()
		rb := ReadBlock{Block: block, First: max(from, h.First), Last: block.Last()}
		whole := rb.First == h.First && p.Records+int(h.Count) <= maxRecords && p.Bytes+int(h.Bytes) <= maxBytes
		full := false
		if whole {
			p.Records += int(h.Count)
			p.Bytes += int(h.Bytes)
		} else {
			full = p.fillPart(&rb, maxRecords, maxBytes)
		}
		if rb.Last >= rb.First {
			p.Blocks = append(p.Blocks, rb)
			p.Next = rb.Last + 1
			p.ArrivedMs = h.ArrivedMs
		}
		if full {
			return
		}
	}
}

// fillWhole takes whole blocks up to the bounds, and at least one, so that no
// block crosses the wire twice. Only the first may begin before from.
func (p *Part) fillWhole(blocks []stream.Block, from stream.Position, maxRecords, maxBytes int) {
	for i, block := range blocks {
		h := block.Header()
		if i > 0 && (p.Records+int(h.Count) > maxRecords || p.Bytes+int(h.Bytes) > maxBytes) {
			return
		}
		rb := ReadBlock{Block: block, First: max(from, h.First), Last: block.Last()}
		if rb.First == h.First {
			p.Records += int(h.Count)
			p.Bytes += int(h.Bytes)
		} else {
			p.fillPart(&rb, math.MaxInt, math.MaxInt)
		}
		p.Blocks = append(p.Blocks, rb)
		p.Next = rb.Last + 1
		p.ArrivedMs = h.ArrivedMs
	}
}

// fillPart finds the last record of rb that is within the bounds, and tells
// whether they are reached.
func (p *Part) fillPart(rb *ReadBlock, maxRecords, maxBytes int) (full bool) {
	last := rb.First - 1
	for pos, rec := range rb.Block.From(rb.First) {
		if p.Records >= maxRecords || p.Records > 0 && p.Bytes+rec.Size() > maxBytes {
			full = true
			break
		}
		p.Records++
		p.Bytes += rec.Size()
		last = pos
	}
	rb.Last = last
	return full
}

// finishPart tells how far behind the reader is, and whether it has come to
// the end of the shard: only when its children can be named too.
func (b *Broker) finishPart(r reader, p *Part, st shardlog.ShardState, clock interface{ NowMs() int64 }) {
	if p.Next <= st.LastPosition {
		nowMs := clock.NowMs()
		p.MillisBehind = max(1, nowMs-p.ArrivedMs)
		if p.ArrivedMs == 0 {
			p.MillisBehind = max(1, nowMs-st.LastArrivalMs)
		}
		return
	}
	if st.Phase != shardlog.Closed {
		return
	}
	s, ok := b.meta.StreamByID(r.stream.ID)
	if !ok {
		return
	}
	sh, ok := s.Shard(r.shard.ID.Index)
	if !ok || sh.Phase != metadata.Closed {
		return // the map has not flipped yet
	}
	p.Shard = shardInfo(sh)
	p.Children = childShards(s, sh.ID.Index)
	p.Ended = len(p.Children) > 0
}

// served counts what a reader was given and how far behind it is.
func (b *Broker) served(r reader, g *dataGroup, p Part) {
	g.machine.Served(r.shard.ID, p.Records, p.Bytes)
	b.shards.of(r.shard.ID).readBehind(p.MillisBehind, b.cfg.elapsed())
}
