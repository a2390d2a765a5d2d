package nodetest

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// awaitRole returns within a millisecond of the change, so that a fault can hit the middle of a promotion.
func (s *site) awaitRole(name string, want mirror.State) {
	s.t.Helper()
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(time.Millisecond) {
		if found, ok := s.broker().Cluster().Metadata().Stream(name); ok && found.Settings().Mirror.State == want {
			return
		} else if time.Now().After(deadline) {
			s.t.Fatalf("stream %s has not reached state %d", name, want)
		}
	}
}

func (s *site) awaitPromotionObstacle(name, text string) {
	s.t.Helper()
	s.awaitStatus(name, "the promotion shows: "+text, func(m *runnelv1.Mirror) bool { return strings.Contains(m.GetPromotion().GetWaitingFor(), text) })
}

func TestPlannedPromotionSurvivesAbortsAndCrashes(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 2)
		b.mirror("m", a, "orders")
		w.check(b.tryMirror("second", &runnelv1.MirrorSpec{From: a.grpcAddr(), Streams: []string{"orders"}, Region: "eu-west-1"}))
		w.check(b.beginPromotion("m", false))
		a.awaitRole("orders", mirror.Stopped)
		w.link(a, b, testnet.Rejecting)
		w.wantError(a.tryPut("orders", 1), stream.CodeInUse, "read-only")
		w.check(b.abortPromotion("m"))
		b.kill()
		b.start()
		w.wantError(b.beginPromotion("m", false), stream.CodeInUse, "still aborting")
		w.fabric.Heal()
		b.awaitState("m", stateCopying)
		a.put("orders", 20)

		// The source does without a standby that is down. When that returns, it must not stop the source again.
		w.check(b.beginPromotion("m", false))
		a.awaitRole("orders", mirror.Stopped)
		b.kill()
		allow := &runnelv1.AllowStreamWritesRequest{Stream: "orders"}
		w.check(errOf(a.client.Mirrors().AllowStreamWrites(w.ctx, allow)))
		a.rescale("orders", 4)
		a.put("orders", 20)
		b.start()
		w.wantError(errOf(b.client.Mirrors().AllowStreamWrites(w.ctx, allow)), stream.CodeInvalidArgument, "promote its mirror")
		b.awaitState("m", stateCopying)
		w.check(b.beginPromotion("m", false))
		b.awaitRole("orders", mirror.Writable)
		b.kill()
		b.start()
		if m := b.awaitState("m", statePromoted); m.GetProgress().GetCopiedRecords() != 40 {
			t.Errorf("the status is %v", m)
		}
		w.check(differences(a, "orders", b, "orders"))
		b.put("orders", 1)
		w.wantError(b.abortPromotion("m"), stream.CodeInUse, "cannot be undone")

		w.check(b.beginPromotion("second", false))
		b.awaitPromotionObstacle("second", "another promotion has stopped the source")
		w.check(b.abortPromotion("second"))
		b.awaitState("second", stateCopying)
		w.wantError(a.tryPut("orders", 1), stream.CodeInUse, "read-only")
	})
}

func TestAStreamRestartedAfterItsDrainAbortsThePromotion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1, func(cfg *node.Config) { cfg.Broker.LifecycleDelay = 10 * time.Second })
		a.createStream("fast", 1)
		a.createStream("slow", 1)
		b.mirror("m", a, "*")
		w.check(b.beginPromotion("m", false))
		a.awaitRole("slow", mirror.Stopped)
		// This change keeps the copy UPDATING, so the promotion must wait to undo it.
		w.check(b.client.SetMaxRecord(w.ctx, "slow", 2048))
		b.awaitPromotionObstacle("m", "maximum record size")
		w.check(errOf(a.client.Mirrors().AllowStreamWrites(w.ctx, &runnelv1.AllowStreamWritesRequest{Stream: "fast"})))
		b.awaitState("m", stateCopying)
		a.put("fast", 5)
		a.put("slow", 5)
		w.awaitEqual(a, b, "fast")
	})
}

func TestOnlyOneOfTwoStandbysIsPromoted(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b, c := w.site(1), w.site(1), w.site(1)
		a.createStream("orders", 1)
		b.mirror("m", a, "orders")
		c.mirror("m", a, "orders")
		w.check(c.beginPromotion("m", false))
		a.awaitRole("orders", mirror.Stopped)
		c.kill()
		w.check(errOf(a.client.Mirrors().AllowStreamWrites(w.ctx, &runnelv1.AllowStreamWritesRequest{Stream: "orders"})))
		b.promote("m", false)
		c.start()
		c.awaitState("m", stateCopying)
		w.wantError(a.tryPut("orders", 1), stream.CodeInUse, "read-only")
		w.wantError(c.tryPut("orders", 1), stream.CodeInUse, "read-only")
	})
}

func TestForcedPromotionReportsTheLastCopiedRecord(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		put := func(s *site) stream.Sequence {
			sequence, err := s.client.Put(w.ctx, "orders", client.Record{PartitionKey: "k", Data: []byte("v")})
			w.check(err)
			return sequence
		}
		a.createStream("orders", 1)
		copied := put(a)
		b.mirror("m", a, "orders")
		w.awaitEqual(a, b, "orders")
		w.link(a, b, testnet.Silent)
		lost := put(a)
		w.check(b.beginPromotion("m", false))
		b.awaitPromotionObstacle("m", "orders")
		began := time.Now()
		if b.promote("m", true); time.Since(began) > 2*time.Second {
			t.Errorf("the promotion took %v, so it has waited for the source", time.Since(began))
		}
		w.fabric.Heal()
		if next := put(b); next.Position <= lost.Position {
			t.Errorf("the copy has issued %v after the source's %v", next, lost)
		}
		b.kill()
		b.start()
		m := b.status("m")
		if m.GetStreams()[0].GetShards()[0].GetLastCopied().GetSequenceNumber() != copied.String() || m.GetProgress().GetCopiedRecords() != 1 || caughtUp(m) {
			t.Errorf("the last copied record is %v, but the status is %v", copied, m)
		}
	})
}

// blockGRPC makes a node read other clusters through their Kinesis API.
func blockGRPC(cfg *node.Config) {
	dial := cfg.Dial
	cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if netip.MustParseAddrPort(addr).Port() == grpcPort {
			return nil, net.ErrClosed
		}
		return dial(ctx, addr)
	}
}

func TestKinesisSourceMustBeQuiet(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1, blockGRPC)
		a.createStream("orders", 1)
		for range 40 {
			a.put("orders", 500)
			time.Sleep(time.Second)
		}
		w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: a.httpURL(), Streams: []string{"orders"}, ReadShare: 0.05}))
		m := b.awaitStatus("m", "the backlog has an estimate", func(m *runnelv1.Mirror) bool { return m.GetProgress().GetLagRecords() > 0 })
		p := m.GetProgress()
		if total := int64(p.GetCopiedRecords()) + p.GetLagRecords(); m.GetStandby() || !p.GetEstimated() || total < 10_000 || total > 50_000 || p.GetBacklogDone() >= 1 {
			t.Errorf("of 20,000 records, the progress is %v", p)
		}
		w.check(errOf(b.client.Mirrors().UpdateMirror(w.ctx, &runnelv1.UpdateMirrorRequest{Name: "m", ReadShare: new(1.0)})))
		w.check(b.beginPromotion("m", false))
		a.rescale("orders", 2)
		for range 5 {
			time.Sleep(6 * time.Second)
			a.put("orders", 1)
		}
		b.awaitPromotionObstacle("m", "no new record for 10s")

		w.link(a, b, testnet.Silent) // which must not pass for quiet
		a.put("orders", 1)
		time.Sleep(20 * time.Second)
		w.fabric.Heal()
		b.awaitState("m", statePromoted)
		w.check(differences(a, "orders", b, "orders"))
	})
}
