package consumer

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// oneLease is a coordinator that gives every member the first shard.
type oneLease struct{ coordinator }

func (oneLease) Heartbeat(context.Context, string, client.Heartbeat) (client.Leases, error) {
	return client.Leases{Leases: []client.Lease{{HeldLease: client.HeldLease{Shard: stream.ShardName(0), Epoch: 1}}}}, nil
}

type assignCounter struct{ atomic.Int32 }

func (a *assignCounter) OnAssign(string) { a.Add(1) }

// A heartbeat can be sent between a failure and the end of Run. Reading the shards that it assigns
// would pass the failed record to the handler again.
func TestFailedMemberReadsNoNewShards(t *testing.T) {
	var assigned assignCounter
	c, err := New(nil, "orders", "group", WithHooks(&assigned)) // only a reader would use the client
	if err != nil {
		t.Fatal(err)
	}
	c.groups = oneLease{}
	errBad := errors.New("bad record")
	c.fail(errBad)
	err = c.Run(t.Context(), func(context.Context, Record) error { return nil })
	if !errors.Is(err, errBad) || assigned.Load() != 0 {
		t.Errorf("Run returned %v after %d assignments, want %v after none", err, assigned.Load(), errBad)
	}
}
