package broker_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/raftlog"
)

// The controller moves leaders on a healthy cluster, for example after the key-value groups are created.
func TestLeadershipTransferFailsNoWrite(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		moving, stop := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		repeat := func(what string, write func() error) {
			writers.Go(func() {
				for moving.Err() == nil {
					if err := write(); err != nil {
						t.Errorf("%s: %v", what, err)
					}
				}
			})
		}
		for i := range c.Nodes {
			b := c.At(i).Broker
			repeat("put", func() error { return putBytes(t.Context(), b, "s", 1) })
			repeat("tag", func() error { return b.ChangeStreamTags(t.Context(), "s", []broker.Tag{{Key: "k"}}, nil) })
		}
		for range 5 {
			for _, group := range []uint32{raftlog.MetadataGroup, 1} {
				time.Sleep(300 * time.Millisecond)
				if leader, _ := c.roles(group); leader != nil { // nil while the controller moves it too
					_ = leader.Cluster().Raft(group).Transfer(t.Context(), "")
				}
			}
		}
		stop()
		writers.Wait()
	})
}
