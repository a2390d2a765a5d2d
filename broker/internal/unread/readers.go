package unread

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/stream"
)

// Readers lists what reads some streams.
type Readers struct {
	// Readers keep checkpoints of their own.
	Readers []caps.Reader `json:"Readers"`
	Groups  []Group       `json:"Groups,omitzero"`
	// Unchecked have an unknown position. They are not in Readers, where older nodes would report a definite loss.
	Unchecked []caps.Reader `json:"Unchecked,omitzero"`
}

// Group describes a consumer group. Its checkpoints are with its shards.
type Group struct {
	shardlog.ConsumerGroup
	CreatedMs int64 `json:"CreatedMs"`
	// Label names the delivery stream or trigger that reads through the group, if any.
	Label string `json:"Label,omitzero"`
	// Unstarted is set for a delivery stream that has yet to create its group.
	Unstarted bool `json:"Unstarted,omitzero"`
}

// Of returns the readers of some streams.
func (r Readers) Of(streams []stream.StreamID) Readers {
	wanted := make(map[stream.StreamID]bool, len(streams))
	for _, id := range streams {
		wanted[id] = true
	}
	unwanted := func(r caps.Reader) bool { return !wanted[r.Stream] }
	return Readers{
		Readers:   slices.DeleteFunc(slices.Clone(r.Readers), unwanted),
		Groups:    slices.DeleteFunc(slices.Clone(r.Groups), func(g Group) bool { return !wanted[g.Stream] }),
		Unchecked: slices.DeleteFunc(slices.Clone(r.Unchecked), unwanted),
	}
}

func (r Readers) empty() bool { return len(r.Readers)+len(r.Groups)+len(r.Unchecked) == 0 }

// AddReaders registers a function that lists a service's readers in the whole cluster, even if the service is
// disabled. It may return some of them together with an error.
func (svc *Service) AddReaders(list func(context.Context) ([]caps.Reader, error)) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.lists = append(svc.lists, list)
}

// List returns the readers that it finds within a second, and an error if some may be missing.
func (svc *Service) List(ctx context.Context) (Readers, error) {
	return svc.list(ctx, urgentTimeout, true)
}

// list always returns the consumer groups. Asking the services too is costly, since it reads every lease table.
func (svc *Service) list(ctx context.Context, timeout time.Duration, askServices bool) (all Readers, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var groups map[shardlog.ConsumerGroup]Group
	var groupsErr error
	var listing sync.WaitGroup
	listing.Go(func() { groups, groupsErr = svc.listGroups(ctx) })

	var listed []caps.Reader
	if askServices {
		listed, err = svc.ListServices(ctx)
	}
	listing.Wait()

	for _, r := range listed {
		if r.Unknown != "" {
			all.Unchecked = append(all.Unchecked, r)
		} else if r.Group == "" {
			all.Readers = append(all.Readers, r)
		} else if g, ok := groups[shardlog.ConsumerGroup{Stream: r.Stream, Name: r.Group}]; ok {
			g.Label = r.Name
			groups[g.ConsumerGroup] = g
		}
	}
	for _, d := range svc.deliveryGroups() {
		if g, ok := groups[d.ConsumerGroup]; ok {
			d.CreatedMs = g.CreatedMs
		} else if d.Unstarted = true; groupsErr != nil {
			continue
		}
		groups[d.ConsumerGroup] = d
	}
	all.Groups = slices.Collect(maps.Values(groups))
	return all, errors.Join(err, groupsErr)
}

// ListServices returns the readers that services have, perhaps together with an error.
func (svc *Service) ListServices(ctx context.Context) (all []caps.Reader, _ error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	svc.mu.Lock()
	lists := svc.lists
	svc.mu.Unlock()
	var mu sync.Mutex
	err := inParallel(lists, func(list func(context.Context) ([]caps.Reader, error)) error {
		some, err := list(ctx)
		mu.Lock()
		defer mu.Unlock()
		all = append(all, some...)
		return err
	})
	return all, err
}

// deliveryGroups returns the groups that the active delivery streams read with, whether or not they exist.
func (svc *Service) deliveryGroups() (all []Group) {
	for _, d := range svc.meta.Deliveries().All() {
		source, ok := svc.meta.Stream(d.Source)
		if !ok || d.Status != metadata.DeliveryActive {
			continue
		}
		g := Group{CreatedMs: d.ActiveMs, Label: "delivery stream " + d.Name}
		if g.Stream, g.Name = source.ID, stream.DeliveryGroup(d.Name, d.ID); stream.IsChannel(d.Name) {
			g.Label = "channel " + d.Name
		}
		all = append(all, g)
	}
	return all
}

// callGroups asks a data group's leader for the consumer groups that it coordinates.
var callGroups = cluster.Call[uint32, []Group]{Name: "unread.groups", Idempotent: true}

// maxGroups bounds the response of callGroups.
const maxGroups = 100_000

func (svc *Service) listGroups(ctx context.Context) (map[shardlog.ConsumerGroup]Group, error) {
	var mu sync.Mutex
	all := map[shardlog.ConsumerGroup]Group{}
	err := inParallel(svc.cluster.Groups(metadata.KindShards), func(group uint32) error {
		some, err := cluster.AtLeader(ctx, svc.cluster, group, callGroups, group)
		mu.Lock()
		defer mu.Unlock()
		for _, g := range some {
			all[g.ConsumerGroup] = g
		}
		return err
	})
	return all, err
}

func (svc *Service) handleGroups(_ context.Context, group uint32) (all []Group, _ error) {
	g := svc.groups.Get(group)
	if g == nil || !g.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	records, err := g.Machine.ConsumerGroups(shardlog.ConsumerGroup{}, maxGroups)
	for _, r := range records {
		all = append(all, Group{ConsumerGroup: r.ConsumerGroup, CreatedMs: r.CreatedMs})
	}
	return all, err
}
