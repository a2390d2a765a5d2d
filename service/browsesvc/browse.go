package browsesvc

import (
	"cmp"
	"context"
	"math"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/browsesvc/internal/match"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/stream"
)

const (
	defaultLimit = 100
	maxLimit     = 10_000

	searchTime  = 30 * time.Second
	backlogTime = 2 * time.Second        // replaces searchTime before a tail
	pageTime    = 250 * time.Millisecond // a search then reports progress and lets other calls scan

	tailEvery     = 250 * time.Millisecond
	tailRate      = 100     // records sent each second
	tailBurst     = 500     // so that one PutRecords call is shown whole
	tailWork      = 8 << 20 // for each round; see recordWork
	tailTime      = 5 * time.Second
	tailKeepalive = 5 * time.Second
	// After a costly round, a tail rests tailRestFactor times as long, up to tailTime.
	tailRestFactor = 20
)

var (
	errStopping = stream.Errorf(stream.CodeUnavailable, "the node is stopping; continue with the last token")
	errBusy     = stream.Errorf(stream.CodeLimitExceeded, "this node is already browsing records for %d callers; close a console or try again later", maxCalls)
)

// browse is one call of BrowseRecords.
type browse struct {
	*server
	filter *match.Filter
	send   func(*runnelv1.BrowseRecordsResponse) error
}

// BrowseRecords implements runnel.v1.BrowseService.
func (s *server) BrowseRecords(req *runnelv1.BrowseRecordsRequest, out runnelv1.BrowseService_BrowseRecordsServer) error {
	if !s.calls.TryAcquire(1) {
		return wire.Status(errBusy)
	}
	defer s.calls.Release(1)
	ctx, cancel := context.WithCancelCause(out.Context())
	defer cancel(nil)
	supervise.Go(ctx, func() {
		select {
		case <-s.env.Stopping:
			cancel(errStopping)
		case <-ctx.Done():
		}
	})
	b := &browse{server: s, send: out.Send}
	if err := b.run(ctx, req); err != nil {
		return wire.Status(cmp.Or(context.Cause(ctx), err))
	}
	return nil
}

func (b *browse) run(ctx context.Context, req *runnelv1.BrowseRecordsRequest) (err error) {
	if req.GetLimit() > maxLimit {
		return stream.Errorf(stream.CodeValidation, "the limit must be at most %d records, not %d", maxLimit, req.GetLimit())
	}
	limit, f := int(cmp.Or(req.GetLimit(), defaultLimit)), req.GetFilter()
	if b.filter, err = match.Compile(f.GetPartitionKey(), f.GetText(), f.GetJq()); err != nil {
		return err
	}
	meta, err := shardscan.Find(ctx, b.env.Broker, req.GetStream())
	if err != nil {
		return err
	}
	from, err := b.startOf(ctx, meta, req)
	if err != nil {
		return err
	}
	warning, err := shardscan.Behind(ctx, b.env.Broker, meta, from, 0)
	if err != nil {
		return err
	}
	if warning != "" {
		_ = grpc.SetHeader(ctx, map[string][]string{wire.Warning: {warning}}) // fails only if the call has ended
	}
	if req.GetFollow() && req.GetStart() != nil {
		if req.GetToken() == nil || from.Backward {
			return stream.Errorf(stream.CodeInvalidArgument, "follow starts at the newest record or at a follow_token; remove the other start")
		}
		return b.tail(ctx, from)
	}
	snapshot, err := shardscan.Take(ctx, b.env.Broker, shardscan.Cursor{Stream: from.Stream, Shard: from.Shard})
	if err != nil {
		return err
	}
	end := snapshot.End()
	if req.GetStart() == nil {
		from = end.Reversed()
	}
	if !req.GetFollow() {
		return b.search(ctx, snapshot, from, limit, searchTime, nil)
	}
	if err := b.search(ctx, snapshot, from, limit, backlogTime, end.Token()); err != nil {
		return err
	}
	return b.tail(ctx, end)
}

// startOf returns the cursor that a request names. Without a start, only its stream and shard are set.
func (s *server) startOf(ctx context.Context, meta *metadata.Stream, req *runnelv1.BrowseRecordsRequest) (c shardscan.Cursor, err error) {
	shard := int64(shardscan.AllShards)
	if req.GetShard() != "" {
		index, err := stream.ParseShardName(req.GetShard())
		if _, ok := meta.Shard(index); err != nil || !ok {
			return c, stream.Errorf(stream.CodeNotFound, "stream %s has no shard %.80q", meta.Name, req.GetShard())
		}
		shard = int64(index)
	}
	switch start := req.GetStart().(type) {
	case *runnelv1.BrowseRecordsRequest_Sequence:
		c, err = s.cursorInAny(ctx, meta, shard, start.Sequence)
	case *runnelv1.BrowseRecordsRequest_Token:
		c, err = shardscan.ParseToken(start.Token)
	default:
		c = shardscan.Cursor{Stream: meta.ID, Shard: shard, SinceMs: req.GetTimestampMs()}
	}
	switch {
	case err != nil:
	case c.Stream != meta.ID: // the caller is authorized only for the stream that the request names
		err = stream.Errorf(stream.CodeInvalidArgument, "the token is from another stream, or %s was deleted and created again; start over", meta.Name)
	case shard != shardscan.AllShards && c.Shard != shard:
		err = stream.Errorf(stream.CodeInvalidArgument, "the starting position is not in %s; leave the shard empty", req.GetShard())
	}
	return c, err
}

// search sends up to limit matching records, and skips none.
func (b *browse) search(ctx context.Context, snapshot *shardscan.Snapshot, from shardscan.Cursor, limit int, timeout time.Duration, followToken []byte) error {
	for began := time.Now(); ; {
		p, err := b.readPage(ctx, snapshot, from, b.filter, budget{records: limit, work: math.MaxInt, time: pageTime})
		if err != nil {
			return err
		}
		from, limit, p.FollowToken = p.next, limit-len(p.Records), followToken
		if !p.End || !from.Backward {
			p.PageToken = from.Token()
		}
		if err := b.send(p.BrowseRecordsResponse); err != nil || p.End || limit == 0 || time.Since(began) > timeout {
			return err
		}
	}
}

// tail sends the records that arrive after a cursor. Each round scans backward from the newest record
// to where the round before began, and skips what exceeds its budget. Therefore a tail never falls
// behind, and its cost does not grow with the stream's throughput.
func (b *browse) tail(ctx context.Context, from shardscan.Cursor) error {
	var sent time.Time
	for credit := tailBurst; ; {
		began := time.Now()
		snapshot, err := shardscan.Take(ctx, b.env.Broker, from)
		if err != nil {
			return err
		}
		from = snapshot.End()
		p, err := b.readPage(ctx, snapshot, from.Reversed(), b.filter, budget{records: credit, work: tailWork, time: tailTime})
		if err != nil {
			return err
		}
		rest := min(max(tailEvery, tailRestFactor*time.Since(began)), tailTime)
		if !p.End {
			p.Skipped = max(snapshot.Records(), p.stored+1) - p.stored
		}
		if p.Scanned > 0 || time.Since(sent) >= tailKeepalive {
			p.Live, p.End, p.PageToken, p.FollowToken = true, false, p.next.Token(), from.Token()
			if err := b.send(p.BrowseRecordsResponse); err != nil {
				return err
			}
			sent = time.Now()
		}
		credit = min(credit-len(p.Records)+int(tailRate*rest.Seconds()), tailBurst)
		if !retry.Sleep(ctx, rest) {
			return ctx.Err()
		}
	}
}
