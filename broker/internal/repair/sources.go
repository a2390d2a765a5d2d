package repair

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/raftlog"
)

const (
	// callTimeout bounds one request for a copy.
	callTimeout = 5 * time.Second
	// hedgeDelay is how long a source may take before the next one is asked as well.
	hedgeDelay = 200 * time.Millisecond
)

// source is another node that may have a copy of a group's rows.
type source struct {
	node string
	// needed is set if records are not lost until this node has answered. That excludes a node that an
	// operator is replacing.
	needed bool
}

// sources returns the group's other replicas, and then all other nodes, which may have a former replica.
func (s *Service) sources(group uint32) []source {
	if s.cluster.Standalone() {
		return nil
	}
	t := s.cluster.Topology()
	replicas := slices.Clone(t.Replicas(group))
	if g := s.cluster.Raft(group); g != nil {
		for _, m := range g.Members() {
			replicas = append(replicas, m.Node)
		}
	}
	var needed, others []source
	for _, n := range t.Nodes {
		switch {
		case n.ID == s.cluster.NodeID() || n.State == metadata.NodeRemoved:
		case n.State == metadata.NodeActive && (group == raftlog.MetadataGroup || slices.Contains(replicas, n.ID)):
			needed = append(needed, source{n.ID, true})
		default:
			others = append(others, source{n.ID, false})
		}
	}
	return append(needed, others...)
}

// alone reports whether this node has the only replica of a group.
func (s *Service) alone(group uint32) bool {
	if s.cluster.Standalone() {
		return true
	}
	if group == raftlog.MetadataGroup {
		return len(s.sources(group)) == 0
	}
	g := s.cluster.Raft(group)
	return slices.Equal(s.cluster.Topology().Replicas(group), []string{s.cluster.NodeID()}) && (g == nil || len(g.Members()) < 2)
}

// answer is the response of one source.
type answer[T any] struct {
	source
	value T
	err   error
}

// ask calls the sources in turn until enough accepts a response, and returns all answers that it has
// received. One copy usually crosses the network, yet a silent node costs only hedgeDelay.
func ask[T any](ctx context.Context, sources []source, call func(ctx context.Context, node string) (T, error), enough func(T) bool) (all []answer[T], found *T) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan answer[T], len(sources))
	for started := 0; len(all) < len(sources); {
		var hedge <-chan time.Time
		if started < len(sources) {
			from := sources[started]
			started, hedge = started+1, time.After(hedgeDelay)
			go func() {
				ctx, cancel := context.WithTimeout(ctx, callTimeout)
				defer cancel()
				value, err := call(ctx, from.node)
				answers <- answer[T]{from, value, err}
			}()
		}
		select {
		case a := <-answers:
			if all = append(all, a); a.err == nil && enough(a.value) {
				return all, &a.value
			}
		case <-hedge:
		}
	}
	return all, nil
}

// unanswered returns the error of a source that has failed and is needed or running. majority reports
// whether the needed sources that have answered, with this node, are one.
func unanswered[T any](ctx context.Context, s *Service, all []answer[T]) (majority bool, err error) {
	balance := 1
	for _, a := range all {
		switch {
		case a.err != nil && (a.needed || s.responds(ctx, a.node)):
			balance, err = balance-1, fmt.Errorf("node %s may have an intact copy, but cannot provide it now: %s", a.node, a.err.Error())
		case a.needed:
			balance++
		}
	}
	return balance > 0 && ctx.Err() == nil, cmp.Or(err, ctx.Err())
}

func (s *Service) responds(ctx context.Context, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, commitDelay)
	defer cancel()
	_, err := cluster.AtNode(ctx, s.cluster, node, callLeaving, cluster.Empty{})
	return err == nil
}
