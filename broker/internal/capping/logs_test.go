package capping

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/testnode"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/logstore"
)

func createWithRetention(n *testnode.Node, name string, shards, hours int) *metadata.Stream {
	if err := n.Control.CreateStream(n.T.Context(), control.StreamSpec{Name: name, Shards: shards, RetentionHours: hours}); err != nil {
		n.T.Fatal(err)
	}
	return n.Active(name)
}

func TestLogsDoNotCountTowardAnAccountsCap(t *testing.T) {
	withCap(t, caps.Cap{}, func(t *testing.T, n *testnode.Node, svc *Service, s *metadata.Stream) {
		if _, err := svc.SetAccount(t.Context(), svc.home.Account, func(c *caps.Cap) { c.Bytes = 1 << 20 }); err != nil {
			t.Fatal(err)
		}
		overfill(n, svc, createWithRetention(n, logstore.Name(svc.home, "id"), 1, logstore.ForeverHours))
		if _, err := svc.Admit(t.Context(), s, 1); err != nil {
			t.Error(err)
		}
	})
}

func TestLogsDoNotPinExpiredRecords(t *testing.T) {
	withCap(t, caps.Cap{}, func(t *testing.T, n *testnode.Node, svc *Service, _ *metadata.Stream) {
		svc.SetLogCaps(logstore.Caps{GroupBytes: 1 << 20})
		log := createWithRetention(n, logstore.Name(svc.home, "id"), 1, logstore.ForeverHours).OpenShards()[0]
		s := createWithRetention(n, "monthly", 8, 30*24)
		neighbor := s.OpenShards()[slices.IndexFunc(s.OpenShards(), func(sh *metadata.Shard) bool { return sh.Group == log.Group })]
		n.Append(log, "line")
		for range closeWasteBytes>>19 + 1 {
			n.Append(neighbor, strings.Repeat("x", 1<<19))
		}
		time.Sleep(time.Second)
		g := svc.replica(log.Group)
		if _, err := g.Coalescer.Do(t.Context(), shardlog.Expire{Stream: s.ID, BeforeMs: time.Now().UnixMilli()}); err != nil { // instead of a month
			t.Fatal(err)
		}
		if g.measureAll(t.Context()); len(g.meter.Waste(s.ID)) == 0 {
			t.Fatal("no records have expired")
		}
		n.Cluster.Go(func() { svc.Run(t.Context()) })
		time.Sleep(3 * unpinEvery)
		if sizes := g.measureAll(t.Context()).sizes; len(g.meter.Waste(s.ID)) > 0 || sizes[log.ID.Stream].Bytes == 0 {
			t.Errorf("expired records: %+v; sizes: %+v", g.meter.Waste(s.ID), sizes)
		}
	})
}
