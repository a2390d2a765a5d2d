package capping

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/stream"
)

const (
	// readersTimeout limits how long the key-value store or an object store can delay early expiry.
	readersTimeout = time.Second
	// overtakenShownFor is how long the alarm outlasts the last loss.
	overtakenShownFor = time.Hour
)

// readerOf identifies a consumer group or a caps.Reader.
type readerOf struct {
	stream stream.StreamID
	name   string
}

// overtaking is the last time that a cap expired records ahead of a reader's checkpoint.
type overtaking struct {
	at time.Time
	by limit
}

// AddReaders registers a function that lists a service's checkpoints in the whole cluster. It may
// return some of them together with an error.
func (svc *Service) AddReaders(list func(context.Context) ([]caps.Reader, error)) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.readers = append(svc.readers, list)
}

func (svc *Service) listReaders(ctx context.Context) (all []caps.Reader, err error) {
	ctx, cancel := context.WithTimeout(ctx, readersTimeout)
	defer cancel()
	svc.mu.Lock()
	lists := svc.readers
	svc.mu.Unlock()
	for _, list := range lists {
		readers, listErr := list(ctx)
		all, err = append(all, readers...), errors.Join(err, listErr)
	}
	return all, err
}

// readersBehind returns the readers that a call would take records from. It must run before they
// expire: positions have gaps, so afterwards nothing shows whether a reader has skipped any.
func (g *replica) readersBehind(ctx context.Context, views *shardview.Service, c expireCall, checkpoints []checkpoint) map[readerOf]bool {
	ctx, cancel := context.WithTimeout(ctx, readersTimeout)
	defer cancel()
	behind := map[readerOf]bool{}
	check := func(name string, id stream.ShardID, next stream.Position, sinceMs int64) {
		s, ok := g.Machine.Shard(id)
		who, floorMs := readerOf{id.Stream, name}, max(sinceMs, s.HorizonMs(g.Coalescer.ExpiryMs()))
		if !ok || s.Phase == shardlog.Deleting || behind[who] || next > shardstate.Visible(s).LastPosition || floorMs >= c.BeforeMs {
			return
		}
		view := views.Of(g.Group, &s)
		stored, _, err := view.Stored(ctx, next, sinceMs)
		var lag shardlog.Lag
		if err == nil {
			lag, err = g.Machine.LagContext(ctx, id, stored, floorMs)
		}
		// If the next record cannot be read, the reader is probably stuck at it too.
		if err != nil || lag.Records > 0 && lag.ArrivedMs < c.BeforeMs {
			behind[who] = true
		}
	}
	for _, r := range c.Readers {
		var shards []stream.ShardID
		g.Machine.EachShardOf(r.Stream, func(s shardlog.ShardState) { shards = append(shards, s.ID) })
		for _, id := range shards {
			check(r.Name, id, r.Next[id.Index], r.SinceMs)
		}
	}
	for _, p := range checkpoints {
		check("consumer group "+p.Name, p.Shard, p.Next, 0)
	}
	return behind
}

func (svc *Service) noteOvertaken(readers map[readerOf]bool, by limit) {
	known := svc.recentlyOvertaken()
	for who := range readers {
		if s, ok := svc.meta.StreamByID(who.stream); ok && known[who].by != by {
			svc.cluster.Logger().Warn("a storage cap is expiring unread records", "stream", s.Name, "reader", who.name, "cap", by.target())
		}
		svc.mu.Lock()
		svc.overtaken[who] = overtaking{time.Now(), by}
		svc.mu.Unlock()
	}
}

func (svc *Service) recentlyOvertaken() map[readerOf]overtaking {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	maps.DeleteFunc(svc.overtaken, func(_ readerOf, o overtaking) bool { return time.Since(o.at) >= overtakenShownFor })
	return maps.Clone(svc.overtaken)
}

// unreadConditions reports the overtaken readers, unless the operator has relaxed the cap since.
func (svc *Service) unreadConditions() (all []health.Condition) {
	for who, o := range svc.recentlyOvertaken() {
		s, exists := svc.meta.StreamByID(who.stream)
		if exists && logstore.Is(s.Name) { // these caps are flags, so raising them restarts the node
			all = append(all, health.Condition{
				Kind: health.ExpiredUnread, Subject: who.name, Message: "a cap has expired log events before " + who.name + " had delivered them",
				Remedy: "fix or speed up the filter's destination, or raise --log-group-size and --log-account-size",
			})
			continue
		}
		if now := svc.limitOn(svc.Current(), o.by.subject); !exists || !now.expire || now.bytes > o.by.bytes {
			continue
		}
		all = append(all, health.Condition{
			Kind: health.ExpiredUnread, Subject: who.name + " on " + s.Name,
			Message: fmt.Sprintf("a cap has expired records of stream %s before %s had finished them", s.Name, who.name),
			Remedy:  fmt.Sprintf(`speed up the reader, or raise the cap with "runnel cap %s --size SIZE"`, o.by.target()),
		})
	}
	return all
}
