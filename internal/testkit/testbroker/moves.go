package testbroker

import (
	"context"
	"encoding/json"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/fault"
)

// Move moves a shard to a group, unless it is there.
func (n *Node) Move(name string, index, group uint32) {
	n.t.Helper()
	n.Must(n.Broker.MoveShards(n.t.Context(), n.Broker.Incarnation(name), []spans.Move{{Shard: index, To: group}}))
}

// MovePausing moves a shard, and calls meanwhile when the move has reached a point.
func (n *Node) MovePausing(name string, index, group uint32, at fault.Point, meanwhile func()) {
	n.t.Helper()
	reached, resume, done := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	n.duringMove.Store(new(func(p fault.Point) {
		if p == at {
			n.duringMove.Store(nil)
			close(reached)
			select {
			case <-resume:
			case <-n.t.Context().Done():
			}
		}
	}))
	supervise.Go(n.t.Context(), func() {
		done <- n.Broker.MoveShards(n.t.Context(), n.Broker.Incarnation(name), []spans.Move{{Shard: index, To: group}})
	})
	select {
	case <-reached:
	case err := <-done:
		n.t.Fatalf("the move did not reach %q: %v", at, err)
	}
	meanwhile()
	close(resume)
	n.Must(<-done)
}

func (n *Node) pass(at fault.Point, _ uint32) {
	if f := n.duringMove.Load(); f != nil {
		(*f)(at)
	}
}

// RaisePositions lifts a group's positions as a restore does, so that they jump for shards that move through it.
// The broker must lead the group.
func RaisePositions(ctx context.Context, b *broker.Broker, group uint32) error {
	command := shardlog.Encode(nil, shardlog.Stamp{}, shardlog.Raise{To: 1 << 51})
	request, err := json.Marshal(map[string]any{"Group": group, "Command": command})
	if err == nil {
		_, err = b.Local().Call(ctx, "group.do", request)
	}
	return err
}
