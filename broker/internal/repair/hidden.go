package repair

import (
	"bytes"
	"context"
	"slices"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/storage/key"
)

// callHidden asks for a node's damage.Store.Hidden value of a key. The response is empty if it has none.
var callHidden = cluster.Call[[]byte, cluster.Raw]{Name: "repair.hidden", Idempotent: true}

func (s *Service) handleHidden(_ context.Context, k []byte) (cluster.Raw, error) {
	_, value, err := s.disk.Hidden(k, after(k))
	if err != nil || !key.IsBlock(k) || !s.Intact(k, value) {
		return nil, err
	}
	return value, nil
}

// hiddenValue returns the value of a row that no replica can read only because a damaged table overlaps its
// own, or nil. A majority must agree on it: one replica's version may be the entry of a deposed leader.
func (s *Service) hiddenValue(ctx context.Context, k key.BlockKey) ([]byte, error) {
	own, err := s.handleHidden(ctx, k.Append(nil))
	if err != nil {
		return nil, err
	}
	replicas := slices.DeleteFunc(s.sources(k.Group), func(from source) bool { return !from.needed })
	copies := [][]byte{}
	agreed := func(value []byte) bool {
		copies = append(copies, value)
		same := slices.DeleteFunc(slices.Clone(copies), func(other []byte) bool { return !bytes.Equal(other, value) })
		return len(value) > 0 && 2*len(same) > len(replicas)+1
	}
	if agreed(own) {
		return own, nil
	}
	answers, found := ask(ctx, replicas, func(ctx context.Context, node string) ([]byte, error) {
		return cluster.AtNode(ctx, s.cluster, node, callHidden, k.Append(nil))
	}, agreed)
	if found != nil {
		return *found, nil
	}
	_, silent := unanswered(ctx, s, answers)
	return nil, silent
}
