package runnelsource

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/bufpool"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	// readTimeout limits the broker calls for one page, which may wait for tiered storage.
	readTimeout  = 30 * time.Second
	countTimeout = 2 * time.Second
	// sendTimeout frees the memory of a page whose reader does not take it.
	sendTimeout = 2 * time.Minute
	// minReadMemory covers a usual block, which a read returns however little it has asked for.
	minReadMemory = 1 << 20
)

// cursor is the server's side of a Read call.
type cursor struct {
	*server
	first         *mirrorv1.ReadRequest
	at            broker.Place
	unreadSinceMs int64
	// checked says that this process has found the reader's last record. Records can be lost only by a
	// restore or a recovery, and both restart every node.
	checked bool
}

func (s *server) Read(call mirrorv1.SourceService_ReadServer) error {
	return serve(call.Context(), s.env.Stopping, call.Recv, func(ctx context.Context, req *mirrorv1.ReadRequest, later <-chan *mirrorv1.ReadRequest) error {
		id, err := s.resolve(ctx, req)
		start := req.GetStart()
		c := cursor{
			server: s, first: req, unreadSinceMs: start.GetUnreadSinceMs(), checked: start.GetProcess() == s.process,
			at: broker.Place{Shard: stream.ShardID{Stream: id, Index: start.GetShard()}, Next: stream.Position(start.GetNext())},
		}
		for err == nil {
			if err = c.respond(ctx, call, req); err != nil {
				break
			}
			select {
			case req = <-later:
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		return err
	})
}

// respond sends one page, and holds memory for it until gRPC has written it to the connection.
func (c *cursor) respond(ctx context.Context, call grpc.ServerStream, req *mirrorv1.ReadRequest) error {
	credit := int(min(req.GetCreditBytes(), maxCredit))
	held := int64(max(credit, minReadMemory))
	if err := c.memory.Acquire(ctx, held); err != nil {
		return err
	}
	defer func() { c.memory.Release(held) }()
	resp, blocks, err := c.read(ctx, credit, req.GetCount())
	if err != nil && stream.CodeOf(err) == stream.CodeNotFound {
		resp, err = c.explainMissingShard(ctx)
	}
	if err != nil {
		return err
	}
	encoded, err := encodeResponse(resp, blocks)
	if err != nil {
		return err
	}
	size, sent := cap(*encoded), make(chan struct{})
	c.memory.Add(int64(size) - held)
	held = int64(size)
	if err := call.SendMsg(mem.NewBuffer(encoded, notifyingPool{sent: sent})); err != nil || mem.IsBelowBufferPoolingThreshold(size) {
		return err
	}
	select {
	case <-sent:
		return nil
	case <-time.After(sendTimeout):
		return stream.Errorf(stream.CodeUnavailable, "the mirror has not received a page for %v", sendTimeout)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// notifyingPool reports that gRPC has released a buffer.
type notifyingPool struct {
	bufpool.Pool
	sent chan struct{}
}

func (p notifyingPool) Put(b *[]byte) {
	p.Pool.Put(b)
	close(p.sent)
}

func (c *cursor) read(ctx context.Context, credit int, withCount bool) (*mirrorv1.ReadResponse, []stream.ReadBlock, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if !c.checked {
		if err := c.checkLastRecord(ctx); err != nil {
			return nil, nil, err
		}
		c.checked = true
	}
	part, err := c.readPart(ctx, c.at, c.unreadSinceMs, max(1, min(credit, maxPageCredit)*2/3))
	if err != nil {
		return nil, nil, err
	}
	blocks, records, needed := fit(part.Blocks, credit)
	if needed > 0 {
		return &mirrorv1.ReadResponse{NeededBytes: uint32(needed)}, nil, nil
	}
	nowMs := c.broker.Cluster().NowMs()
	resp := &mirrorv1.ReadResponse{Process: c.process, Records: uint32(records), BehindMs: part.MillisBehind, Ended: part.Ended}
	c.at.Next, c.unreadSinceMs = max(c.at.Next, part.Next), part.UnreadSinceMs
	if records < part.Records {
		last := blocks[len(blocks)-1]
		c.at.Next, c.unreadSinceMs = last.Last+1, last.Block.Header().ArrivedMs
		resp.BehindMs, resp.Ended = max(1, nowMs-c.unreadSinceMs), false
	}
	resp.Next, resp.UnreadSinceMs = uint64(c.at.Next), c.unreadSinceMs
	if part.Expired.Next != 0 {
		resp.Expired = &mirrorv1.Expired{Certain: part.Expired.Certain, BeforeMs: nowMs, NowMs: nowMs}
		if len(blocks) == 0 { // the shard's last record is among them, unless another has just arrived
			if last, err := c.broker.Mirrors().Progress(ctx, c.at.Shard.Stream, c.at.Shard.Index); err == nil && len(last) == 1 {
				resp.Expired.BeforeMs = last[0].Last.ArrivedMs + 1
			}
		}
	}
	if withCount && resp.GetBehindMs() > 0 {
		ctx, cancel := context.WithTimeout(ctx, countTimeout)
		defer cancel()
		resp.BehindRecords, _ = c.broker.CountUnread(ctx, c.at) // the records matter more than their number
	}
	return resp, blocks, nil
}

func (c *cursor) readPart(ctx context.Context, at broker.Place, unreadSinceMs int64, maxBytes int) (broker.Part, error) {
	if c.first.GetStart().GetAcceptVector() {
		ctx = compression.AcceptVector(ctx)
	}
	part, err := c.broker.ReadStored(ctx, at, unreadSinceMs, maxBytes)
	switch createdSec := c.first.GetStart().GetCreatedSec(); {
	case err != nil:
	case createdSec != 0 && createdSec != part.Shard.Start.CreatedSec:
		err = c.diverged("is not the shard that was copied")
	case part.Stale && len(part.Blocks) == 0:
		err = stream.Errorf(stream.CodeUnavailable, "%s of stream %s has no leader", stream.ShardName(at.Shard.Index), c.first.GetStream())
	}
	return part, err
}

// fit returns the first blocks that a reader can decode within its credit, and the number of their
// records. If not even one fits, it returns the credit that this one needs.
func fit(blocks []stream.ReadBlock, credit int) (_ []stream.ReadBlock, records, needed int) {
	for i := range blocks {
		b := &blocks[i]
		b.Last = min(b.Last, b.First+stream.Position(mirror.MaxAppendRecords-records-1))
		cost := encodedSize(*b) + decodedSize(b.Block, count(*b))
		switch credit -= cost; {
		case credit < 0 && i == 0:
			return nil, 0, cost
		case credit < 0:
			return blocks[:i], records, 0
		}
		if records += count(*b); records == mirror.MaxAppendRecords {
			return blocks[:i+1], records, 0
		}
	}
	return blocks, records, 0
}

// checkLastRecord returns an error if the shard lacks the reader's last record for any reason but expiry.
func (c *cursor) checkLastRecord(ctx context.Context) error {
	start := c.first.GetStart()
	last := broker.Place{Shard: c.at.Shard, Next: stream.Position(start.GetLastPosition())}
	// A former primary's last record may have expired before this cluster could copy it.
	s, ok := c.broker.Cluster().Metadata().StreamByID(last.Shard.Stream)
	if last.Next == 0 || ok && start.GetLastArrivedMs() >= s.CreatedMs && start.GetLastArrivedMs() < s.HorizonMs(c.broker.Cluster().NowMs()) {
		return nil
	}
	part, err := c.readPart(ctx, last, start.GetLastArrivedMs(), 1)
	if err != nil || part.Expired.Next != 0 {
		return err
	}
	if len(part.Blocks) == 0 {
		// A deposed leader may have served the read.
		progress, err := c.broker.Mirrors().Progress(ctx, last.Shard.Stream, last.Shard.Index)
		if err != nil {
			return err
		}
		if len(progress) == 1 && progress[0].Last.Position >= last.Next {
			return stream.Errorf(stream.CodeUnavailable, "the last copied record of %s cannot be read now", stream.ShardName(last.Shard.Index))
		}
	} else if b := part.Blocks[0]; b.First == last.Next && (len(b.Origins) > 0 || b.Block.Header().ArrivedMs == start.GetLastArrivedMs()) {
		return nil
	}
	return c.diverged(fmt.Sprintf("lacks the copied record at position %d", last.Next))
}

// explainMissingShard tells a deleted stream from a shard that has expired and from one that a restore has undone.
func (c *cursor) explainMissingShard(ctx context.Context) (*mirrorv1.ReadResponse, error) {
	local, err := c.broker.Mirrors().Describe(ctx, c.first.GetStream())
	if err != nil {
		return nil, err
	}
	index := c.at.Shard.Index
	switch {
	case local.ID != c.at.Shard.Stream:
		return nil, errRecreated(c.first)
	case !slices.ContainsFunc(local.Shards, func(s mirror.Shard) bool { return s.Index >= index }):
		return nil, c.diverged("does not exist")
	}
	// Reporting the end makes the mirror skip the shard, so it must really have expired.
	s, ok := c.broker.Cluster().Metadata().StreamByID(local.ID)
	if !ok {
		return nil, errRecreated(c.first)
	}
	nowMs := c.broker.Cluster().NowMs()
	horizonMs := s.HorizonMs(nowMs)
	if shard, known := s.Shard(index); known && (shard.ClosedMs == 0 || shard.ClosedMs >= horizonMs) {
		return nil, stream.Errorf(stream.CodeUnavailable, "%s of stream %s is not ready", stream.ShardName(index), c.first.GetStream())
	}
	return &mirrorv1.ReadResponse{Next: uint64(c.at.Next), Ended: true, Expired: &mirrorv1.Expired{BeforeMs: horizonMs, NowMs: nowMs}}, nil
}

func (c *cursor) diverged(problem string) error {
	return stream.Errorf(stream.CodeForgotten, "%s of source stream %s %s, as after a restore from a backup",
		stream.ShardName(c.at.Shard.Index), c.first.GetStream(), problem)
}
