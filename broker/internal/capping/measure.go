package capping

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/internal/meter"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// sizesTime is how long Sizes waits for a replica that has much left to count.
const sizesTime = 3 * time.Second

type measureCall struct {
	Group   uint32        `json:"Group"`
	Request meter.Request `json:"Request"`
}

var callMeasure = cluster.Call[measureCall, []meter.Reading]{Name: "group.measure", Idempotent: true}

// replica is what the service keeps for a local replica.
type replica struct {
	*shardgroup.Group
	meter     *meter.Meter
	followers followers // used only by the goroutine that reclaims
	lastSizes atomic.Pointer[groupSizes]
}

// replica returns nil if this node has no replica of the group.
func (svc *Service) replica(group uint32) *replica {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	switch g, r := svc.groups.Get(group), svc.replicas[group]; {
	case g == nil:
		delete(svc.replicas, group)
	case r == nil || r.Group != g:
		svc.replicas[group] = &replica{Group: g, meter: meter.New(svc.cluster.Store(), g.Machine)}
	}
	return svc.replicas[group]
}

func (svc *Service) handleMeasure(_ context.Context, c measureCall) ([]meter.Reading, error) {
	r := svc.replica(c.Group)
	if r == nil {
		return nil, cluster.ErrNoLeader
	}
	return r.meter.Measure(c.Request, r.Coalescer.ExpiryMs())
}

// part is one stream in one group.
type part struct {
	group  uint32
	stream stream.StreamID
}

// survey is a measurement of streams in all their groups.
type survey struct {
	readings map[part]meter.Reading
	counting bool // a replica ran out of time, and would count more if asked again
}

func (s survey) sizes() map[stream.StreamID]meter.Size {
	sizes := map[stream.StreamID]meter.Size{}
	for p, r := range s.readings {
		sizes[p.stream] = sizes[p.stream].Plus(r.Size)
	}
	return sizes
}

// survey measures streams. If excessBytes is not 0, the readings have steps that resolve as many of
// the oldest bytes. A part that cannot be measured is empty and partial.
func (svc *Service) survey(ctx context.Context, streams []*metadata.Stream, excessBytes int64) survey {
	result := survey{readings: map[part]meter.Reading{}}
	byGroup := map[uint32][]stream.StreamID{}
	for _, s := range streams {
		for _, sh := range s.Shards() {
			for _, group := range sh.Groups() {
				if ids := byGroup[group]; len(ids) == 0 || ids[len(ids)-1] != s.ID {
					byGroup[group] = append(ids, s.ID)
					result.readings[part{group, s.ID}] = meter.Reading{}
				}
			}
		}
	}
	// The first steps of all parts together cover an eighth of the excess.
	stepBytes := excessBytes / int64(8*max(1, len(result.readings)))
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, group := range slices.Sorted(maps.Keys(byGroup)) {
		all.Go(func() {
			req := meter.Request{Streams: byGroup[group], ExcessBytes: excessBytes, StepBytes: stepBytes}
			readings, fromLeader := svc.measureGroup(ctx, measureCall{group, req})
			mu.Lock()
			defer mu.Unlock()
			for _, id := range req.Streams {
				result.readings[part{group, id}] = meter.Reading{Size: meter.Size{Partial: !fromLeader}}
			}
			for _, r := range readings {
				result.counting = result.counting || r.Size.Partial
				r.Size.Partial = r.Size.Partial || !fromLeader
				result.readings[part{group, r.Stream}] = r
			}
		})
	}
	all.Wait()
	return result
}

// measureGroup asks the leader and, if that fails, the other replicas, which may lag.
func (svc *Service) measureGroup(ctx context.Context, call measureCall) (readings []meter.Reading, fromLeader bool) {
	ask := func(node string) bool {
		ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
		defer cancel()
		var err error
		readings, err = cluster.AtNode(ctx, svc.cluster, node, callMeasure, call)
		return err == nil
	}
	self := svc.cluster.NodeID()
	if svc.cluster.Standalone() {
		ok := ask(self)
		return readings, ok
	}
	leader := svc.cluster.Leader(ctx, call.Group)
	if leader != "" && ask(leader) {
		return readings, true
	}
	svc.cluster.ForgetLeader(call.Group, leader)
	for _, node := range slices.Concat([]string{self}, svc.meta.Topology().Replicas(call.Group)) {
		if node != leader && ask(node) {
			return readings, false
		}
	}
	return nil, false
}

// Sizes measures the stored bytes of distinct streams, whether or not they are capped.
func (svc *Service) Sizes(ctx context.Context, streams []*metadata.Stream) map[stream.StreamID]meter.Size {
	for deadline := time.Now().Add(sizesTime); ; {
		if s := svc.survey(ctx, streams, 0); !s.counting || ctx.Err() != nil || time.Now().After(deadline) {
			return s.sizes()
		}
	}
}
