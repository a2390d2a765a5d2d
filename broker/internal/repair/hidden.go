package repair

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// hiddenCall asks for the value of a node's first damage.Store.Hidden row in [Lo, Hi). The response is empty
// if it has none.
type hiddenCall struct {
	Lo []byte `json:"Lo"`
	Hi []byte `json:"Hi"`
}

var callHidden = cluster.Call[hiddenCall, cluster.Raw]{Name: "repair.hidden", Idempotent: true}

func (s *Service) handleHidden(_ context.Context, c hiddenCall) (cluster.Raw, error) {
	k, value, err := s.disk.Hidden(c.Lo, c.Hi)
	if err != nil || !key.IsBlock(k) || !s.Intact(k, value) {
		return nil, err
	}
	return value, nil
}

// hiddenCopies returns the response of each replica, and an error if one has not responded.
func (s *Service) hiddenCopies(ctx context.Context, group uint32, c hiddenCall) (copies [][]byte, err error) {
	replicas := slices.DeleteFunc(s.sources(group), func(from source) bool { return !from.needed })
	answers, _ := ask(ctx, append(replicas, source{s.cluster.NodeID(), true}), func(ctx context.Context, node string) ([]byte, error) {
		return cluster.AtNode(ctx, s.cluster, node, callHidden, c)
	}, func([]byte) bool { return false })
	for _, a := range answers {
		copies = append(copies, a.value)
	}
	_, err = unanswered(ctx, s, answers)
	return copies, err
}

// hiddenValue returns the value of a row that no replica can read only because a damaged table overlaps its
// own, or nil. A majority must agree on it: one replica's version may be the entry of a deposed leader.
func (s *Service) hiddenValue(ctx context.Context, k key.BlockKey) ([]byte, error) {
	copies, err := s.hiddenCopies(ctx, k.Group, hiddenCall{k.Append(nil), after(k.Append(nil))})
	votes := map[string]int{}
	for _, value := range copies {
		if votes[string(value)]++; len(value) > 0 && 2*votes[string(value)] > len(copies) {
			return value, nil
		}
	}
	return nil, err
}

// nextHidden returns the position of the first hidden row between k and end on any replica, or end.First if
// there is none. It applies only to the layout in which each block is a row.
func (s *Service) nextHidden(ctx context.Context, k, end key.BlockKey) (stream.Position, error) {
	copies, err := s.hiddenCopies(ctx, k.Group, hiddenCall{after(k.Append(nil)), end.Append(nil)})
	for _, value := range copies {
		if b, err := stream.ParseStoredBlock(value); err == nil && b.Header().First > k.First {
			end.First = min(end.First, b.Header().First)
		}
	}
	return end.First, err
}
