package capping

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker/internal/meter"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

// ledSizesWait is how long LedSizes waits for a refresh. A scrape that times out loses all metrics.
const ledSizesWait = 250 * time.Millisecond

// LedSize is the part of a stream that is in the groups which this node leads.
type LedSize struct {
	Stream string
	meter.Size
}

// groupSizes is an immutable measurement of one group. None of its sizes is partial.
type groupSizes struct {
	ledSinceMs int64 // identifies the period of leadership in which it was taken
	sizes      map[stream.StreamID]meter.Size
}

// LedSizes measures the groups that this node leads, so the results of all nodes add up to Sizes. It
// calls no other node. After ledSizesWait, counting continues in the background and LedSizes uses each
// group's previous measurement. It omits a stream unless all of its parts here have been counted.
func (svc *Service) LedSizes(ctx context.Context) []LedSize {
	select {
	case <-svc.refreshLedSizes():
	case <-time.After(ledSizesWait):
	case <-ctx.Done():
	}
	totals := map[stream.StreamID]meter.Size{}
	for _, r := range svc.ledReplicas() {
		var sizes map[stream.StreamID]meter.Size
		if last := r.lastSizes.Load(); last != nil && last.ledSinceMs == r.Coalescer.SinceMs() {
			sizes = last.sizes
		}
		for _, id := range r.streams() {
			size, counted := sizes[id]
			size.Partial = !counted
			totals[id] = totals[id].Plus(size)
		}
	}
	var all []LedSize
	for s := range svc.meta.All {
		if size, ok := totals[s.ID]; ok && !size.Partial && !logstore.Is(s.Name) {
			all = append(all, LedSize{logstore.Shown(svc.home, s.Name), size})
		}
	}
	// A deleted video stream can briefly exist beside its successor, and metrics need distinct labels.
	sorting.Stable(all, func(a, b LedSize) int { return strings.Compare(a.Stream, b.Stream) })
	return slices.CompactFunc(all, func(a, b LedSize) bool { return a.Stream == b.Stream })
}

// refreshLedSizes starts a refresh unless one is running. The channel is closed when it ends.
func (svc *Service) refreshLedSizes() <-chan struct{} {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if svc.refreshed == nil {
		svc.refreshed = make(chan struct{})
		svc.cluster.Go(func() {
			for _, r := range svc.ledReplicas() {
				r.lastSizes.Store(r.measureAll(svc.cluster.Context()))
			}
			svc.mu.Lock()
			defer svc.mu.Unlock()
			close(svc.refreshed)
			svc.refreshed = nil
		})
	}
	return svc.refreshed
}

func (svc *Service) ledReplicas() (led []*replica) {
	for _, g := range svc.groups.All() {
		if r := svc.replica(g.Machine.Group()); r != nil && r.Coalescer.Serving() {
			led = append(led, r)
		}
	}
	return led
}

// streams returns the streams that have shards in the group, in ascending order.
func (r *replica) streams() (ids []stream.StreamID) {
	for _, s := range r.Machine.Shards() {
		if s.Phase != shardlog.Deleting {
			ids = append(ids, s.ID.Stream)
		}
	}
	return slices.Compact(ids)
}

// measureAll counts the group's streams in short turns, between which caps can use the meter. It
// stops early if the group cannot be read or this node no longer leads it.
func (r *replica) measureAll(ctx context.Context) *groupSizes {
	result := &groupSizes{r.Coalescer.SinceMs(), map[stream.StreamID]meter.Size{}}
	for left := r.streams(); len(left) > 0 && ctx.Err() == nil && r.Coalescer.Serving(); {
		readings, err := r.meter.Measure(meter.Request{Streams: left, Yield: true}, r.Coalescer.ExpiryMs())
		if err != nil || len(readings) == 0 {
			break
		}
		for _, reading := range readings {
			if !reading.Size.Partial {
				result.sizes[reading.Stream] = reading.Size
			}
		}
		left = slices.DeleteFunc(left, func(id stream.StreamID) bool {
			_, counted := result.sizes[id]
			return counted
		})
	}
	return result
}
