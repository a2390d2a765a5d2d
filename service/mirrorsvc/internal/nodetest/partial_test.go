package nodetest

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const stateDropped = runnelv1.MirrorState_MIRROR_STATE_DROPPED

func (s *site) beginPromotionOf(name string, force bool, streams ...string) error {
	return errOf(s.client.MirrorStreams().PromoteMirrorStreams(s.ctx, &runnelv1.PromoteMirrorStreamsRequest{Name: name, Streams: streams, Force: force}))
}

func (s *site) abortPromotionOf(name string, streams ...string) error {
	return errOf(s.client.MirrorStreams().AbortMirrorStreamsPromotion(s.ctx, &runnelv1.AbortMirrorStreamsPromotionRequest{Name: name, Streams: streams}))
}

func (s *site) drop(name string, deleteCopies bool, streams ...string) error {
	return errOf(s.client.MirrorStreams().DropMirrorStreams(s.ctx, &runnelv1.DropMirrorStreamsRequest{Name: name, Streams: streams, DeleteCopies: deleteCopies}))
}

func (s *site) resumeStreams(name string, streams ...string) error {
	return errOf(s.client.MirrorStreams().ResumeMirrorStreams(s.ctx, &runnelv1.ResumeMirrorStreamsRequest{Name: name, Streams: streams}))
}

func (s *site) tryDeleteMirror(name string) error {
	return errOf(s.client.Mirrors().DeleteMirror(s.ctx, &runnelv1.DeleteMirrorRequest{Name: name}))
}

func (s *site) restartWrites(name string) {
	s.t.Helper()
	s.check(errOf(s.client.Mirrors().AllowStreamWrites(s.ctx, &runnelv1.AllowStreamWritesRequest{Stream: name})))
}

func (s *site) awaitStreamState(name, streamName string, want runnelv1.MirrorState) (found *runnelv1.MirrorStream) {
	s.t.Helper()
	s.awaitStatus(name, "stream "+streamName+" is "+want.String(), func(m *runnelv1.Mirror) bool {
		return slices.ContainsFunc(m.GetStreams(), func(st *runnelv1.MirrorStream) bool {
			found = st
			return st.GetName() == streamName && st.GetState() == want
		})
	})
	return found
}

// wantFollowed checks that a stream is writable only at the source, and that its records still reach the target.
func (w *world) wantFollowed(source, target *site, name string) {
	w.t.Helper()
	source.put(name, 3)
	w.wantError(target.tryPut(name, 1), stream.CodeInUse, "read-only copy")
	w.awaitEqual(source, target, name)
}

func TestOneStreamIsPromotedAndReversedAlone(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 2)
		a.createStream("other", 1)
		a.put("s", 10)
		b.mirror("m", a, "*")
		w.wantError(b.beginPromotionOf("m", true), stream.CodeValidation, "name 1 to")
		w.wantError(b.beginPromotionOf("m", true, "s", "typo"), stream.CodeNotFound, "typo")

		w.check(b.beginPromotionOf("m", false, "s"))
		a.awaitRole("s", mirror.Stopped)
		w.link(a, b, testnet.Rejecting)
		a.put("other", 3)
		w.wantError(b.beginPromotion("m", false), stream.CodeInUse, "unfinished promotion of s")
		w.wantError(b.beginPromotionOf("m", true, "other"), stream.CodeInUse, "unfinished promotion of s")
		w.wantError(b.abortPromotionOf("m", "other"), stream.CodeInUse, "unfinished promotion of s")
		w.wantError(b.drop("m", true, "s"), stream.CodeInUse, "abort the promotion")
		w.check(b.abortPromotionOf("m", "s"))
		w.fabric.Heal()
		b.awaitState("m", stateCopying)
		w.wantFollowed(a, b, "s")

		w.check(b.beginPromotionOf("m", false, "s"))
		b.awaitRole("s", mirror.Writable)
		b.kill()
		b.start()
		if st := b.awaitStreamState("m", "s", statePromoted); st.GetProgress().GetCopiedRecords() != 13 {
			t.Errorf("the status is %v", st)
		}
		w.check(b.beginPromotionOf("m", false, "s")) // a repetition
		w.wantError(b.abortPromotionOf("m", "s"), stream.CodeInUse, "cannot be undone")
		w.wantError(b.drop("m", true, "s"), stream.CodeInUse, "has promoted stream s")
		a.rescale("other", 2)
		w.wantFollowed(a, b, "other")

		// Aborting a later promotion must not restart the source of the earlier one.
		w.check(b.beginPromotion("m", false))
		a.awaitRole("other", mirror.Stopped)
		w.wantError(b.abortPromotionOf("m", "other"), stream.CodeInUse, "all its streams")
		w.check(b.abortPromotion("m"))
		b.awaitState("m", stateCopying)
		w.wantError(a.tryPut("s", 1), stream.CodeInUse, "read-only")

		w.check(errOf(a.reverseFrom(b, &runnelv1.ReverseMirrorRequest{})))
		b.resume("m")
		time.Sleep(15 * time.Second) // the pattern is matched again
		w.wantFollowed(b, a, "s")
		w.wantFollowed(a, b, "other")
		m := b.awaitStatus("m", "it has caught up", caughtUp)
		if alarms := b.alarms(health.MirrorStalled) + b.alarms(health.MirrorBothWritable); m.GetProblem() != "" || alarms != "" {
			t.Errorf("the status is %v, and the alarms are %q", m, alarms)
		}
		if lag := b.servers[0].metric(`runnel_mirror_lag_seconds{mirror="m",stream="s"}`); lag != -1 {
			t.Errorf("the promoted stream has the lag %v", lag)
		}
		verification, err := b.client.Mirrors().VerifyMirror(w.ctx, &runnelv1.VerifyMirrorRequest{Name: "m"})
		for err == nil {
			var line *runnelv1.VerifyMirrorResponse
			if line, err = verification.Recv(); err == nil && (line.GetStream() != "other" || line.GetProblem() != "") {
				t.Errorf("the verification reports %v", line)
			}
		}
		if !errors.Is(err, io.EOF) {
			t.Error(err)
		}
		b.promote("m", false)
		b.put("other", 1)
		w.wantFollowed(b, a, "s")
	})
}

func TestAPartialPromotionDoesNotSeparateAnApplicationFromItsOutput(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		for _, name := range []string{"orders", "passed", "other"} {
			a.createStream(name, 1)
		}
		a.addApplication("app", passThrough, sqlStream("orders"), sqlStream("passed"))
		b.mirror("m", a, "*")
		b.awaitApplication("app", "standby")
		for name, obstacle := range map[string]string{"orders": "would not be writable in this cluster", "passed": "would stay at the source"} {
			w.check(b.beginPromotionOf("m", false, name))
			b.awaitPromotionObstacle("m", obstacle)
			w.check(b.abortPromotionOf("m", name))
		}
		w.check(a.tryPutRows(orderRows(0, 10)))
		w.check(b.beginPromotionOf("m", false, "orders", "passed"))
		b.awaitStreamState("m", "orders", statePromoted)
		w.check(b.tryPutRows(orderRows(10, 10)))
		b.wantRows("passed", orderRows(0, 20))
		w.wantFollowed(a, b, "other")
	})
}

func TestForcingOneStreamLeavesTheOthersPaused(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("one", 1)
		a.createStream("two", 1)
		b.mirror("m", a, "one", "two")
		b.pause("m")
		a.put("two", 3)
		w.check(b.beginPromotionOf("m", true, "one"))
		b.awaitStreamState("m", "one", statePromoted)
		b.put("one", 1)
		if m := b.awaitState("m", statePaused); m.GetProgress().GetCopiedRecords() != 0 {
			t.Errorf("the status is %v", m)
		}
		w.wantError(b.tryDeleteMirror("m"), stream.CodeInUse, "the copy two")
		b.resume("m")
		w.wantFollowed(a, b, "two")
		w.check(b.beginPromotionOf("m", false, "two"))
		b.awaitState("m", statePromoted) // nothing is left to copy
	})
}

func TestADroppedStreamStaysOutUntilItIsResumed(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		a.createStream("other", 1)
		a.put("s", 5)
		w.check(a.client.SetProtected(w.ctx, "s", true))
		b.mirror("m", a, "*")
		b.awaitStream("s", func(info client.StreamInfo) bool { return info.Protected })
		w.wantError(b.drop("m", false, "s"), stream.CodeInUse, "confirm its deletion")
		w.wantFollowed(a, b, "s")

		w.wantError(b.drop("m", true, "s"), stream.CodeInvalidArgument, "unprotect")
		if got := b.alarms(health.MirrorStalled); !strings.Contains(got, "its copy still exists") {
			t.Errorf("the alarms are %q", got)
		}
		w.check(a.client.SetProtected(w.ctx, "s", false))
		w.check(b.client.SetProtected(w.ctx, "s", false))
		w.check(b.drop("m", true, "s"))
		b.resume("m")
		time.Sleep(15 * time.Second) // the pattern is matched again
		b.awaitStreamState("m", "s", stateDropped)
		w.wantError(errOf(b.dump("s")), stream.CodeNotFound, "")
		w.wantError(b.beginPromotionOf("m", true, "s"), stream.CodeInUse, "no copy of stream s")
		if m := b.awaitStatus("m", "it has caught up", caughtUp); m.GetState() != stateCopying || b.alarms(health.MirrorStalled) != "" {
			t.Errorf("the status is %v, and the alarms are %q", m, b.alarms(health.MirrorStalled))
		}

		w.check(b.resumeStreams("m", "s"))
		w.awaitEqual(a, b, "s")
		id := b.broker().Incarnation("s")
		w.check(b.drop("m", true, "s"))
		b.promote("m", false)
		a.put("s", 1)
		w.check(b.tryDeleteMirror("m"))

		// Even a copy that returns after its mirror has gone can become writable.
		w.check(errOf(b.client.UndeleteStream(w.ctx, "s", client.UndeleteOptions{ID: id})))
		b.awaitStream("s", func(client.StreamInfo) bool { return true })
		w.wantError(b.tryPut("s", 1), stream.CodeInUse, "read-only copy")
		b.restartWrites("s")
		b.put("s", 1)
	})
}

func TestDroppingAStreamDeletesItsStandbys(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1)
		a.createOrders()
		a.addDelivery("archive")
		b.mirror("m", a.site, "orders")
		b.awaitStatus("m", "the standby exists", func(m *runnelv1.Mirror) bool { return len(m.GetStreams()[0].GetMirrored()) == 1 })
		w.check(b.drop("m", true, "orders"))
		w.await("the standby is gone", func() error {
			if all := b.broker().Cluster().Metadata().Deliveries().All(); len(all) > 0 {
				return errors.New(all[0].Name + " exists")
			}
			return nil
		})
		w.check(errOf(a.broker().LookupDelivery("archive")))
	})
}

func TestAStreamDeletedAtTheSourceDoesNotBlockAPromotion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		for _, name := range []string{"deleted", "live", "undeleted"} {
			a.createStream(name, 1)
			a.put(name, 3)
		}
		b.mirror("m", a, "*")
		b.awaitStatus("m", "it has caught up", caughtUp)
		for _, name := range []string{"deleted", "undeleted"} {
			a.deleteStream(name)
			if st := b.awaitStreamState("m", name, stateStopped); strings.Contains(st.GetProblem(), "--force") {
				t.Errorf("the advice is %q", st.GetProblem())
			}
		}
		w.check(errOf(a.client.UndeleteStream(w.ctx, "undeleted", client.UndeleteOptions{})))
		a.awaitStream("undeleted", func(client.StreamInfo) bool { return true })
		a.put("undeleted", 3)
		m := b.promote("m", false)
		if m.GetProgress().GetCopiedRecords() != 12 || !strings.Contains(m.GetStreams()[0].GetNote(), "deleted at the source") || m.GetProblem() != "" {
			t.Errorf("the status is %v", m)
		}
		b.put("deleted", 1)
		for _, name := range []string{"live", "undeleted"} {
			w.wantError(a.tryPut(name, 1), stream.CodeInUse, "read-only")
		}
	})
}

func TestSingleStreamsNeedFormatVersion7(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1, func(cfg *node.Config) { cfg.Broker.Supports = 6 })
		a.createStream("s", 1)
		b.mirror("m", a, "s")
		w.wantError(b.beginPromotionOf("m", true, "s"), stream.CodeInvalidArgument, "format version 7")
		w.wantError(b.drop("m", true, "s"), stream.CodeInvalidArgument, "format version 7")
		w.wantFollowed(a, b, "s")
		if m := b.promote("m", true); len(b.watches()) != 0 || !strings.Contains(strings.Join(m.GetWarnings(), ""), "no alarm") {
			t.Errorf("the status is %v, and the watches are %v", m, b.watches())
		}
	})
}

func TestTheApplicationOfADeletedStreamNeitherBlocksAPromotionNorRuns(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 1)
		a.createStream("passed", 1)
		a.addApplication("app", passThrough, sqlStream("orders"), sqlStream("passed"))
		b.mirror("m", a, "*")
		b.awaitApplication("app", "standby")
		w.check(a.tryPutRows(orderRows(0, 10)))
		a.wantRows("passed", orderRows(0, 10))
		w.awaitEqual(a, b, "orders")
		a.deleteStream("orders")
		b.awaitStreamState("m", "orders", stateStopped)
		if note := b.promote("m", false).GetStreams()[0].GetNote(); !strings.Contains(note, "SQL applications were deleted") {
			t.Errorf("the note is %q", note)
		}
		w.check(b.tryPutRows(orderRows(10, 1)))
		time.Sleep(10 * time.Second)
		b.wantRows("passed", orderRows(0, 10))
	})
}

func TestAnOutputIsNotPromotedUnderAnApplicationOfAnotherMirror(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 1)
		a.createStream("passed", 1)
		a.addApplication("app", passThrough, sqlStream("orders"), sqlStream("passed"))
		b.mirror("in", a, "orders")
		b.mirror("out", a, "passed")
		b.awaitApplication("app", "standby")
		w.check(b.beginPromotion("out", false))
		b.awaitPromotionObstacle("out", "another mirror copies its input")
		a.stopApplication("app")
		b.awaitState("out", statePromoted)
	})
}
