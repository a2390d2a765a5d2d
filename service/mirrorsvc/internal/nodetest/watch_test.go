package nodetest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func (s *site) watches() []*runnelv1.MirrorWatch {
	s.t.Helper()
	resp, err := s.client.MirrorStreams().ListMirrorWatches(s.ctx, &runnelv1.ListMirrorWatchesRequest{})
	s.check(err)
	return resp.GetWatches()
}

func (s *site) unwatch(name string, streams ...string) error {
	return errOf(s.client.MirrorStreams().DeleteMirrorWatches(s.ctx, &runnelv1.DeleteMirrorWatchesRequest{Name: name, Streams: streams}))
}

// awaitBothWritable waits until exactly these streams have the alarm.
func (s *site) awaitBothWritable(names ...string) {
	s.t.Helper()
	s.await(fmt.Sprint("the alarm names ", names), func() error {
		got := s.alarms(health.MirrorBothWritable)
		ok := strings.Count(got, "\n") == len(names)
		for _, name := range names {
			ok = ok && (strings.Contains(got, "stream "+name+",") || strings.Contains(got, "stream "+name+":"))
		}
		if !ok {
			return fmt.Errorf("the alarms are %q", got)
		}
		return nil
	})
}

func TestASourceThatReturnsAfterAForcedPromotionRaisesAnAlarm(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		for _, name := range []string{"s", "deleted", "kept"} {
			a.createStream(name, 1)
		}
		b.mirror("m", a, "*")
		w.link(a, b, testnet.Rejecting)
		b.promote("m", true)
		w.check(b.tryDeleteMirror("m"))
		b.kill()
		b.start()
		time.Sleep(20 * time.Second)
		if got := b.watches(); len(got) != 3 || got[0].GetProblem() == "" || b.alarms(health.MirrorBothWritable) != "" {
			t.Errorf("while the source is unreachable, the watches are %v", got)
		}
		w.fabric.Heal()
		for _, s := range []*site{b, a} {
			s.awaitBothWritable("s", "deleted", "kept")
			s.put("kept", 1) // nobody's writes are stopped
		}
		a.deleteStream("deleted")
		w.check(errOf(a.reverseFrom(b, &runnelv1.ReverseMirrorRequest{})))
		b.awaitBothWritable("kept")
		w.wantError(b.unwatch("m", "s"), stream.CodeNotFound, "not watched")
		w.check(b.unwatch("m"))
		b.awaitBothWritable()
		a.awaitBothWritable()
		if got := b.watches(); len(got) != 0 {
			t.Errorf("the watches are %v", got)
		}
	})
}

func TestAllowingWritesAfterAPlannedPromotionRaisesAnAlarm(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		b.mirror("m", a, "s")
		b.promote("m", false)
		time.Sleep(20 * time.Second)
		if got := a.alarms(health.MirrorBothWritable) + b.alarms(health.MirrorBothWritable); got != "" {
			t.Errorf("a stopped source raises the alarm %q", got)
		}
		a.restartWrites("s")
		b.awaitBothWritable("s")
		if m := b.status("m"); !strings.Contains(m.GetProblem(), "both sides take puts") {
			t.Errorf("the status is %v", m)
		}
		w.check(a.broker().Mirrors().StopWrites(w.ctx, a.broker().Incarnation("s"), ""))
		b.awaitBothWritable()
	})
}

func TestLateRecordsAtAKinesisSourceRaiseAnAlarm(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.consumerSite(1, blockGRPC, func(cfg *node.Config) {
			cfg.Delivery.OwnBuckets, cfg.Delivery.HTTP = true, &http.Client{Transport: w.transport()}
		})
		names := []string{"late", "resharded", "echoed", "early", "quiet"}
		for _, name := range names {
			a.createStream(name, 1)
			a.put(name, 3)
		}
		w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: a.httpURL(), Streams: names}))
		b.promote("m", false)
		w.check(b.tryDeleteMirror("m"))
		a.put("early", 1) // before its way back exists
		time.Sleep(time.Second)
		for _, name := range []string{"echoed", "early"} {
			w.check(b.client.CreateDeliveryTo(w.ctx, name, name, fmt.Sprintf(`{"StreamDestinationConfiguration": {"Endpoint": %q, "StreamName": %q}}`, a.httpURL(), name)))
			time.Sleep(5 * time.Second) // it delivers only later records
			b.put(name, 5)
		}
		a.rescale("resharded", 2)
		a.put("resharded", 1)
		a.put("late", 1)
		b.awaitBothWritable("late", "resharded", "early")
		if lines, err := a.dump("echoed"); err != nil || len(lines) != 1+3+5 {
			t.Errorf("the way back has delivered %q, %v", lines, err)
		}
		w.check(b.unwatch("m", "late"))
		b.awaitBothWritable("resharded", "early")
		if got := b.watches(); len(got) != 3 {
			t.Errorf("the watches are %v, want those with an alarm and the quiet one", got)
		}
	})
}

func TestTheWatchOfAnyKinesisIsCheapAndFindsALateRecord(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		o := awsmodel.Wild(w.rng.Uint64())
		o.EmptyRun = min(o.EmptyRun, 4)
		m := newMove(w, o, 1)
		m.aws.Ago(time.Hour)
		m.orders.Put("k", nil)
		m.begin(false)
		m.promote("m", false)
		calls := func() (n int) {
			for _, count := range m.aws.Calls() {
				n += count
			}
			return n
		}
		time.Sleep(150 * time.Second)
		before := calls()
		time.Sleep(2 * time.Minute)
		if n, alarms := calls()-before, m.alarms(health.MirrorBothWritable); n > 10 || alarms != "" {
			t.Errorf("two idle minutes took %d calls, and the alarms are %q", n, alarms)
		}
		m.orders.Idle(0, 3)
		m.orders.Put("k", nil)
		m.awaitBothWritable("orders")
	})
}
