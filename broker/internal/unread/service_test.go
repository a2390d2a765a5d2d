package unread

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/internal/coordinator"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/internal/testnode"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

func TestFailedCheckOfALeaseIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var (
			svc   *Service
			group Group
			down  atomic.Bool
			ahead atomic.Int64
		)
		began := time.Now()
		elapsed := func() time.Duration { return time.Since(began) + time.Duration(ahead.Load()) }
		clock := cluster.Config{Now: func() time.Time { return began.Add(elapsed()) }, Elapsed: elapsed}
		n := testnode.Start(t, testnode.Config{Cluster: clock}, func(n *testnode.Node) {
			svc = &Service{
				cluster: n.Cluster, meta: n.Cluster.Metadata(), groups: n.Groups, control: n.Control, views: shardview.New(n.Groups, n.Keys),
				watched: map[uint32]map[readerShard]nextRecord{}, unsaved: map[readerID]loss{},
			}
			// No checkpoint shows the loss, as if the member had moved on at once.
			cluster.Handle(n.Cluster, callCheckpoints, func(context.Context, checkpointsCall) ([]checkpoint, error) { return nil, nil })
			cluster.Handle(n.Cluster, callGroups, func(context.Context, uint32) ([]Group, error) { return []Group{group}, nil })
			cluster.Handle(n.Cluster, callCheck, func(ctx context.Context, c checkCall) (cluster.Empty, error) {
				if down.Load() {
					return cluster.Empty{}, stream.Errorf(stream.CodeInternal, "the check has failed")
				}
				return svc.handleCheck(ctx, c)
			})
		})
		s := n.Create("s", 1)
		group = Group{ConsumerGroup: shardlog.ConsumerGroup{Stream: s.ID, Name: "g"}, CreatedMs: s.CreatedMs}
		n.Append(s.OpenShards()[0], "record")
		ahead.Store(int64(25 * time.Hour))

		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		down.Store(true)
		svc.Leased("g", nil, coordinator.GroupLeases{StreamID: s.ID, Leases: []coordinator.GroupLease{{Unread: true}}})
		running.Go(func() { svc.Run(ctx) })
		time.Sleep(2*tickInterval + time.Second)
		if alarms := svc.conditions(); len(alarms) > 0 {
			t.Fatalf("while checks fail, the alarms are %+v", alarms)
		}
		down.Store(false)
		time.Sleep(tickInterval)
		if alarms := svc.conditions(); len(alarms) != 1 || !strings.Contains(alarms[0].Message, "before consumer group g had finished them") {
			t.Errorf("once checks work again, the alarms are %+v", alarms)
		}
	})
}
