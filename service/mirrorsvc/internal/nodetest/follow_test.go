package nodetest

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func caughtUp(m *runnelv1.Mirror) bool { return m.GetProgress().GetCaughtUp() }

func TestFollowsRecordsReshardsAndSettings(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 2)
		a.createStream("other", 1)
		a.put("orders", 50)
		a.rescale("orders", 3)
		a.put("orders", 50)
		w.check(a.broker().ChangeStreamTags(w.ctx, "orders", []broker.Tag{{Key: "old", Value: "1"}}, nil))
		w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: a.httpURL(), Streams: []string{"orders*"}}))
		if b.tryPut("orders", 1) == nil || !b.broker().Exists("orders") {
			t.Fatal("the copy must exist at once, and reject puts")
		}
		w.awaitEqual(a, b, "orders")

		a.rescale("orders", 2)
		a.put("orders", 50)
		a.createStream("orders-eu", 1)
		a.put("orders-eu", 5)
		changed := func(err error) {
			t.Helper()
			w.check(err)
			w.check(errOf(a.client.WaitActive(w.ctx, "orders")))
		}
		changed(a.client.SetRetention(w.ctx, "orders", 48))
		changed(a.client.SetMaxRecord(w.ctx, "orders", 2048))
		changed(a.client.SetMode(w.ctx, "orders", client.OnDemand))
		changed(a.client.SetAutoKeys(w.ctx, "orders", true))
		changed(a.client.SetCompression(w.ctx, "orders", client.CompressionSmall))
		changed(a.broker().ChangeStreamTags(w.ctx, "orders", []broker.Tag{{Key: "new", Value: "2"}}, []string{"old"}))
		changed(errOf(a.broker().RegisterConsumer(w.ctx, "orders", "app", nil)))
		changed(a.broker().SetPolicy(w.ctx, broker.Resource{Stream: "orders"}, `{"Version":"2012-10-17","Statement":[{"Effect":"Deny",`+
			`"Principal":"*","Action":"kinesis:DeleteStream","Resource":"`+a.broker().StreamARN("orders")+`"}]}`))
		_, _, err := a.broker().SetMonitoring(w.ctx, "orders", true, []string{"IncomingBytes"})
		changed(err)
		w.awaitEqual(a, b, "orders-eu")
		w.awaitEqual(a, b, "orders")
		w.await("the settings are equal", func() error {
			want, _ := a.broker().Mirrors().Describe(w.ctx, "orders")
			got, err := b.broker().Mirrors().Describe(w.ctx, "orders")
			if got.Identity, got.Shards, want.Shards = want.Identity, nil, nil; !reflect.DeepEqual(got.Stream, want.Stream) {
				return fmt.Errorf("got %+v, want %+v", got.Stream, want.Stream)
			}
			return err
		})
		m := b.awaitStatus("m", "it has caught up", caughtUp)
		if p := m.GetProgress(); !m.GetStandby() || m.GetStreamCount() != 2 || m.GetProblem() != "" || len(m.GetNotMirrored()) == 0 ||
			p.GetCopiedRecords() != 155 || p.GetLagRecords() != 0 || p.GetEstimated() || p.GetBacklogDone() != 1 || p.GetLagMs() > 1500 {
			t.Errorf("the status is %v", m)
		}
	})
}

func TestLagGrowsWhileTheSourceIsUnreachable(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 2)
		a.put("orders", 10)
		w.skip(time.Hour) // which an idle stream must not count as lag
		b.mirror("m", a, "orders")
		time.Sleep(7 * time.Second)
		w.link(a, b, testnet.Silent)
		cut := time.Now()
		wantLag := func() {
			t.Helper()
			m, want := b.status("m"), time.Since(cut).Milliseconds()
			if p := m.GetProgress(); p.GetLagMs() < want-2000 || p.GetLagMs() > want+7000 || p.GetCaughtUp() || p.GetLagRecords() != -1 || len(m.GetNotMirrored()) == 0 {
				t.Fatalf("after %d ms the status is %v", want, m)
			}
		}
		time.Sleep(20 * time.Second)
		wantLag()
		b.kill()
		b.start()
		wantLag()
		time.Sleep(100 * time.Second)
		wantLag()
		if lag := b.servers[0].metric(`runnel_mirror_lag_seconds{mirror="m",stream="orders"}`); lag < 110 || lag > 140 {
			t.Errorf("the metric shows a lag of %v s, want about 120", lag)
		}
		if got := b.alarms(health.MirrorStalled); !strings.Contains(got, "mirror m keeps failing") {
			t.Errorf("the alarms are %q", got)
		}

		a.put("orders", 7)
		w.fabric.Heal()
		w.awaitEqual(a, b, "orders")
		b.awaitStatus("m", "the alarm has ended", func(m *runnelv1.Mirror) bool { return caughtUp(m) && b.alarms(health.MirrorStalled) == "" })
		if n := b.servers[0].metric(`runnel_mirror_copied_records_total{mirror="m",stream="orders"}`); n != 7 {
			t.Errorf("the node has counted %v records since its start, want 7", n)
		}
	})
}

func TestExpiredRecordsRaiseALastingAlarm(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		put := func() string {
			sequence, err := a.client.Put(w.ctx, "orders", client.Record{PartitionKey: "k", Data: []byte("v")})
			w.check(err)
			return sequence.String()
		}
		a.createStream("orders", 1)
		a.createStream("idle", 1)
		a.put("idle", 1)
		after := put()
		b.mirror("m", a, "orders", "idle")
		b.awaitStatus("m", "it has caught up", caughtUp)
		b.pause("m")
		put()
		time.Sleep(2 * time.Second)
		w.skip(25 * time.Hour)
		time.Sleep(5 * time.Second)
		before := put()
		b.resume("m")
		w.awaitEqual(a, b, "orders")
		b.kill()
		b.start()
		m := b.awaitStatus("m", "it has caught up", caughtUp)
		if gaps := m.GetStreams()[1].GetGaps(); m.GetUnacknowledgedGaps() != 1 || len(gaps) != 1 ||
			gaps[0].GetAfter().GetSequenceNumber() != after || gaps[0].GetBefore().GetSequenceNumber() != before {
			t.Fatalf("want one gap between %s and %s; the status is %v", after, before, m)
		}
		if got := b.alarms(health.MirrorGap); !strings.Contains(got, "between 2000-01-01T00:00") {
			t.Errorf("the alarms are %q", got)
		}
		w.check(errOf(b.client.Mirrors().AcknowledgeMirrorGaps(w.ctx, &runnelv1.AcknowledgeMirrorGapsRequest{Name: "m"})))
		if got := b.alarms(health.MirrorGap); got != "" || len(b.status("m").GetStreams()[1].GetGaps()) != 1 {
			t.Errorf("an acknowledged gap must be listed without an alarm; the alarms are %q", got)
		}
	})
}

func TestShardsThatExpireUnread(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("once", 1)
		a.createStream("twice", 1)
		b.mirror("m", a, "once", "twice")
		b.pause("m")
		a.put("once", 5)
		a.rescale("once", 2)
		a.rescale("twice", 2)
		a.rescale("twice", 4)
		w.skip(25 * time.Hour)
		time.Sleep(2 * time.Minute)
		a.put("once", 5)
		a.put("twice", 7)
		b.resume("m")
		w.awaitEqual(a, b, "once")
		m := b.awaitStatus("m", "the records after a lost generation are copied", func(m *runnelv1.Mirror) bool { return m.GetProgress().GetCopiedRecords() == 12 })
		if len(m.GetStreams()[0].GetGaps()) != 1 || len(m.GetStreams()[1].GetGaps()) == 0 || m.GetProblem() != "" {
			t.Errorf("the status is %v", m)
		}
	})
}

func TestStopsAndKeepsTheCopy(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		for _, name := range []string{"deleted", "dropped", "recreated"} {
			a.createStream(name, 1)
			a.put(name, 3)
		}
		b.mirror("m", a, "*")
		b.awaitStatus("m", "it has caught up", caughtUp)
		b.createStream("taken", 1)
		b.put("taken", 3)
		w.link(a, b, testnet.Rejecting)
		a.deleteStream("recreated")
		for _, name := range []string{"recreated", "taken"} {
			a.createStream(name, 1)
			a.put(name, 9)
		}
		w.fabric.Heal()
		a.deleteStream("deleted")
		b.deleteStream("dropped")
		m := b.awaitStatus("m", "all four have stopped", func(m *runnelv1.Mirror) bool { return m.GetStreamCount() == 4 && m.GetState() == stateStopped })
		for i, want := range []string{"deleted at the source", "copy has been deleted", "recreated at the source", "never overwrites"} {
			if got := m.GetStreams()[i].GetProblem(); !strings.Contains(got, want) || !strings.Contains(b.alarms(health.MirrorStalled), want) {
				t.Errorf("the problem is %q, want %q there and in an alarm", got, want)
			}
		}
		remove := func() error {
			return errOf(b.client.Mirrors().DeleteMirror(w.ctx, &runnelv1.DeleteMirrorRequest{Name: "m"}))
		}
		w.wantError(remove(), stream.CodeInUse, "could never become writable")

		b.resume("m")
		w.awaitEqual(a, b, "dropped")
		b.awaitStreamState("m", "deleted", stateStopped)
		b.awaitStreamState("m", "recreated", stateStopped)
		w.wantError(b.beginPromotion("m", false), stream.CodeInUse, "promote m --stream recreated --force")
		b.promote("m", true)
		w.check(remove())
		for _, name := range []string{"deleted", "dropped", "recreated", "taken"} {
			if lines, err := b.dump(name); err != nil || len(lines) != 1+3 {
				t.Errorf("stream %s has %q, %v; want its 3 records", name, lines, err)
			}
			b.put(name, 1)
		}
		w.wantError(remove(), stream.CodeNotFound, "mirror m not found")
	})
}

func TestAStreamDeletedOnBothSidesRaisesNoAlarm(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 1)
		b.mirror("m", a, "orders")
		a.deleteStream("orders")
		b.deleteStream("orders")
		b.resume("m")
		if m := b.awaitState("m", stateStopped); m.GetProgress().GetLagMs() != 0 || b.alarms(health.MirrorStalled) != "" {
			t.Errorf("the status is %v, and the alarms are %q", m, b.alarms(health.MirrorStalled))
		}
	})
}
