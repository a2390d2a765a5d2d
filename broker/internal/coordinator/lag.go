package coordinator

import (
	"cmp"
	"context"
	"sync"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/leaderwait"
	"github.com/runnel-io/runnel/stream"
)

// lagQuery selects the records of a shard from a position on that arrived at or after FloorMs.
type lagQuery struct {
	ID      stream.ShardID  `json:"ID"`
	Next    stream.Position `json:"Next"`
	FloorMs int64           `json:"FloorMs"`
}

// lag is an upper bound on the number of such records, and the age of the first.
type lag struct {
	Records uint64 `json:"Records"`
	Ms      int64  `json:"Ms"`
}

func (l *lag) add(other lag) { *l = lag{l.Records + other.Records, max(l.Ms, other.Ms)} }

// lagCount is a shard's lag in one group, and what is needed to add that in the others.
type lagCount struct {
	lag
	query lagQuery
	// earlier has an estimate for each other group with selected records. A group counts all its
	// spans at once, so it appears once however often the shard has returned to it.
	earlier map[uint32]lag
}

// lagIn counts the records that one group holds.
func (svc *Service) lagIn(ctx context.Context, g *shardgroup.Group, q lagQuery) (lagCount, error) {
	s, ok := g.Machine.Shard(q.ID)
	if !ok || s.Phase == shardlog.Deleting {
		return lagCount{}, nil
	}
	q.FloorMs = max(q.FloorMs, shardstate.Visible(s).HorizonMs(g.Coalescer.ExpiryMs()))
	here, err := svc.storedLag(ctx, g, s, q)
	if err != nil {
		return lagCount{}, err
	}
	nowMs := g.Coalescer.NowMs()
	count := lagCount{query: q, earlier: estimateSpans(s, q, nowMs)}
	delete(count.earlier, g.ID)
	if here.Records > 0 {
		count.lag = lag{here.Records, max(0, nowMs-here.ArrivedMs)}
	}
	return count, nil
}

// storedLag falls back to an estimate if the first selected record cannot be read.
func (svc *Service) storedLag(ctx context.Context, g *shardgroup.Group, s shardlog.ShardState, q lagQuery) (shardlog.Lag, error) {
	view := svc.fetch.Views().Of(g, &s)
	next, copiedMs, err := view.Stored(ctx, q.Next, q.FloorMs)
	if err != nil {
		return shardlog.Lag{Records: min(s.Records, uint64(s.Total().LastPosition+1-q.Next)), ArrivedMs: s.Mirror.Last.ArrivedMs}, nil
	}
	here, err := g.Machine.LagContext(ctx, q.ID, next, q.FloorMs)
	if err != nil {
		var ok bool
		if here, ok = svc.estimateEvictedLag(g.ID, s, next, q.FloorMs); !ok {
			return here, err
		}
	}
	here.ArrivedMs = cmp.Or(copiedMs, here.ArrivedMs)
	return here, nil
}

// estimateSpans returns, by group, the lag in a shard's earlier spans as far as its history shows it.
func estimateSpans(s shardlog.ShardState, q lagQuery, nowMs int64) map[uint32]lag {
	if s.History() == nil {
		return nil
	}
	groups, from := map[uint32]lag{}, max(q.Next, s.History().Dropped()+1)
	for _, span := range s.History().Earlier() {
		if span.Last >= from && span.LastMs >= q.FloorMs {
			sum := groups[span.Group]
			sum.add(lag{min(uint64(span.Last-from+1), s.Total().Records), max(0, nowMs-span.LastMs)})
			groups[span.Group] = sum
		}
		from = max(from, span.Last+1)
	}
	return groups
}

// addEarlierSpans completes the counts of shards that have moved, with one call to each group. For a group
// that fails it uses the estimates, so that a consumer's lag is still reported while it cannot read.
func (svc *Service) addEarlierSpans(ctx context.Context, counts []lagCount) {
	parts := map[uint32][]*lagCount{}
	for i := range counts {
		for group := range counts[i].earlier {
			parts[group] = append(parts[group], &counts[i])
		}
	}
	ctx, cancel := context.WithTimeout(leaderwait.Brief(ctx), lagTimeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for group, part := range parts {
		calls.Go(func() {
			c := lagCall{Group: group}
			for _, count := range part {
				c.Shards = append(c.Shards, count.query)
			}
			lags, err := cluster.AtLeader(ctx, svc.cluster, group, callLag, c)
			mu.Lock()
			defer mu.Unlock()
			for i, count := range part {
				if err == nil && len(lags) == len(part) {
					count.add(lags[i])
				} else {
					count.add(count.earlier[group])
				}
			}
		})
	}
	calls.Wait()
}

// lagCall asks a data group's leader for the lag in its own records. Only shards that have moved need it,
// so no node of an earlier release receives it.
type lagCall struct {
	Group  uint32     `json:"Group"`
	Shards []lagQuery `json:"Shards"`
}

func (svc *Service) handleLag(ctx context.Context, c lagCall) ([]lag, error) {
	g := svc.groups.Get(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	ctx, cancel := withHalfDeadline(ctx) // leaves time to return estimates for a slow object store
	defer cancel()
	lags := make([]lag, len(c.Shards))
	for i, q := range c.Shards {
		count, err := svc.lagIn(ctx, g, q)
		if err != nil {
			return nil, err
		}
		lags[i] = count.lag
	}
	return lags, nil
}

// CountUnread implements broker.Broker.CountUnread, which documents it.
func (svc *Service) CountUnread(ctx context.Context, id stream.ShardID, next stream.Position) (uint64, error) {
	l, err := svc.lagByMetadata(ctx, lagQuery{ID: id, Next: next})
	return l.Records, err
}

// lagByMetadata counts a shard's records in all its groups, for a caller that does not lead its head.
func (svc *Service) lagByMetadata(ctx context.Context, q lagQuery) (sum lag, _ error) {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return lag{}, err
	}
	ref, err := svc.groups.ShardByID(ctx, q.ID)
	if err != nil {
		return lag{}, err
	}
	for _, group := range ref.Shard.Groups() {
		lags, err := cluster.AtLeader(ctx, svc.cluster, group, callLag, lagCall{group, []lagQuery{q}})
		if err != nil {
			return lag{}, asRetryable(err)
		}
		for _, l := range lags {
			sum.add(l)
		}
	}
	return sum, nil
}

// estimateEvictedLag uses only the rows of tiered objects, so that a consumer's lag is still reported
// while it cannot read them. ok is false unless records from next on have been evicted.
func (svc *Service) estimateEvictedLag(group uint32, s shardlog.ShardState, next stream.Position, floorMs int64) (lag shardlog.Lag, ok bool) {
	q := tierstate.Range{Shard: s.ID, From: max(next, s.FirstPosition), Last: s.LastPosition, FloorMs: floorMs}
	objects, err := tierstate.Find(svc.cluster.Store(), group, q)
	if err != nil || len(objects) == 0 || q.From > q.Last {
		return lag, false
	}
	lag = shardlog.Lag{Records: min(s.Records, uint64(q.Last-q.From+1)), ArrivedMs: s.LastArrivalMs}
	for _, o := range objects {
		lag.ArrivedMs = min(lag.ArrivedMs, o.LastArrivalMs)
	}
	return lag, true
}
