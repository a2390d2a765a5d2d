package nodetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// reverseAll makes a former primary follow another site with the mirror "m".
func (s *site) reverseAll(from *site) ([]*runnelv1.ReverseMirrorResponse, error) {
	return s.reverseSome(s.ctx, from, "m", "*")
}

func (s *site) reverseSome(ctx context.Context, from *site, name string, streams ...string) (all []*runnelv1.ReverseMirrorResponse, err error) {
	call, err := s.client.Mirrors().ReverseMirror(ctx, &runnelv1.ReverseMirrorRequest{Name: name, Spec: &runnelv1.MirrorSpec{From: from.grpcAddr(), Streams: streams}})
	for err == nil {
		var resp *runnelv1.ReverseMirrorResponse
		if resp, err = call.Recv(); err == nil {
			all = append(all, resp)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return all, err
}

// rejoin is reverseAll that must keep every stream.
func (s *site) rejoin(from *site) {
	s.t.Helper()
	all, err := s.reverseAll(from)
	s.check(err)
	for _, resp := range all {
		if !resp.GetKept() {
			s.t.Fatalf("a stream was not kept: %v", resp)
		}
	}
}

// takeOver promotes and deletes the mirror "m".
func (s *site) takeOver(force bool) {
	s.t.Helper()
	s.promote("m", force)
	s.check(errOf(s.client.Mirrors().DeleteMirror(s.ctx, &runnelv1.DeleteMirrorRequest{Name: "m"})))
}

func (s *site) wantVerified() {
	s.t.Helper()
	call, err := s.client.Mirrors().VerifyMirror(s.ctx, &runnelv1.VerifyMirrorRequest{Name: "m"})
	for err == nil {
		var resp *runnelv1.VerifyMirrorResponse
		if resp, err = call.Recv(); resp.GetProblem() != "" {
			s.t.Errorf("verify: %v", resp)
		}
	}
	if !errors.Is(err, io.EOF) {
		s.t.Fatal(err)
	}
}

func TestRoundTripsCopyOnlyNewRecordsAndRepeatNothing(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1)
		a.createStream("resharded", 4)
		a.createOrders()
		a.addQueue("jobs")
		a.addQueue("unused")
		a.addTrigger("count", map[string]any{"ParallelizationFactor": 3})
		a.addDelivery("lake")
		w.check(a.broker().CreateConsumerGroup(w.ctx, "orders", "app", stream.From{Kind: stream.TrimHorizon}))
		w.check(a.broker().Undo().Protect(w.ctx, "orders", true))
		time.Sleep(6 * time.Second)
		all := [][]string{a.putLines("first")}
		b.mirror("m", a.site, "*")
		w.awaitEqual(a.site, b.site, "orders")

		unread, old, next := all, a, b
		for round := range 6 {
			id := old.broker().Incarnation("orders")
			next.takeOver(false)
			early := next.putLines(fmt.Sprint("early", round, "-"))
			old.rejoin(next.site)
			next.put("resharded", 5)
			next.rescale("resharded", 2+round%2)
			next.put("resharded", 5*(round%3))
			w.awaitEqual(next.site, old.site, "resharded")
			late := next.putLines(fmt.Sprint("late", round, "-"))
			w.awaitEqual(next.site, old.site, "orders")
			copied := old.servers[0].metric(`runnel_mirror_copied_records_total{mirror="m",stream="orders"}`)
			if old.broker().Incarnation("orders") != id || int(copied) != len(early)+len(late) {
				t.Fatalf("round %d: the stream was replaced, or %v records were copied", round, copied)
			}
			old.wantVerified()
			old.wantQueuePaused("jobs", "standby")

			all = append(all, early, late)
			w.awaitConsumed([]*consumerSite{a, b}, all...)
			handles := next.wantQueue("jobs", append(unread, early, late)...)
			w.check(queue.New(next.client, "jobs").Ack(w.ctx, handles...))
			if round == 2 {
				old.kill()
				old.start()
				time.Sleep(6 * time.Second)
			}
			w.check(next.broker().ResetConsumerGroup(w.ctx, "orders", "app", stream.From{Kind: stream.Latest}, nil))
			w.await("the group follows", func() error {
				if got, want := old.checkpoints("app"), next.checkpoints("app"); !reflect.DeepEqual(got, want) {
					return fmt.Errorf("got %v, want %v", got, want)
				}
				return nil
			})
			if alarms := old.alarms(health.MirrorGap) + old.alarms(health.MirrorStalled); alarms != "" {
				t.Errorf("round %d: %s", round, alarms)
			}
			unread, old, next = nil, next, old
		}
		a.wantQueue("unused", all...)
	})
}

func TestPauseOfAKeptDeliveryStreamFollowsTheNewPrimary(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1)
		a.createOrders()
		a.addDelivery("lake")
		w.check(a.client.PauseDelivery(w.ctx, "lake"))
		first := a.putLines("first")
		b.mirror("m", a.site, "*")
		b.takeOver(false)
		a.rejoin(b.site)
		w.check(b.client.ResumeDelivery(w.ctx, "lake"))
		a.takeOver(false)
		second := a.putLines("second")
		w.await("each record is delivered once", func() error { return sameLines(deliveredAt("lake", a, b), first, second) })
	})
}

func TestReverseKeepsAStreamWhoseLastRecordsHaveExpired(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 2)
		a.put("s", 10)
		w.skip(25 * time.Hour)
		b.mirror("m", a, "*")
		b.takeOver(false)
		b.put("s", 10)
		a.rejoin(b)
		w.awaitEqual(b, a, "s")
		if alarms := a.alarms(health.MirrorGap); alarms != "" {
			t.Error(alarms)
		}
	})
}

func TestReverseAfterAForcedPromotionKeepsOnlyWhatHasNotDiverged(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		for _, name := range []string{"resharded", "same"} {
			a.createStream(name, 1)
			a.put(name, 5)
		}
		b.mirror("m", a, "*")
		w.awaitEqual(a, b, "resharded")
		w.awaitEqual(a, b, "same")
		w.link(a, b, testnet.Rejecting)
		b.takeOver(true)
		w.link(a, b, testnet.Up)
		a.rescale("resharded", 2)
		all, err := a.reverseAll(b)
		if err != nil || len(all) != 2 || all[0].GetKept() || !strings.Contains(all[0].GetReplacedBecause(), "differs") || !all[1].GetKept() {
			t.Fatal(all, err)
		}
		for _, name := range []string{"resharded", "same"} {
			b.put(name, 5)
			w.awaitEqual(b, a, name)
		}
	})
}

func TestReverseSavesWhatAShorterRetentionWouldRemove(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		a.put("s", 7)
		b.mirror("m", a, "s")
		b.takeOver(false)
		w.check(a.client.SetRetention(w.ctx, "s", 48))
		w.check(errOf(a.client.WaitActive(w.ctx, "s")))
		w.skip(25 * time.Hour)
		w.wantError(errOf(a.reverseFrom(b, &runnelv1.ReverseMirrorRequest{})), stream.CodeInvalidArgument, "--export")
		if result, err := a.reverseFrom(b, &runnelv1.ReverseMirrorRequest{Export: t.TempDir()}); err != nil || !result.GetKept() || result.GetRecords() != 7 {
			t.Fatal(result, err)
		}
		w.wantError(errOf(a.reverseAll(b)), stream.CodeInUse, "already the copy of another mirror")
	})
}

func TestResumeRemembersAStreamThatHasYetToRejoin(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		a.put("s", 5)
		b.mirror("m", a, "*")
		b.takeOver(false)
		id := a.broker().Incarnation("s")
		var reversing sync.WaitGroup
		defer reversing.Wait()
		reversing.Go(func() { _, _ = a.reverseAll(b) }) // the checks below show its result
		for errOf(a.client.Mirrors().GetMirror(w.ctx, &runnelv1.GetMirrorRequest{Name: "m"})) != nil {
			time.Sleep(time.Millisecond)
		}
		w.link(a, b, testnet.Rejecting)
		time.Sleep(time.Second)
		if local, err := a.broker().Mirrors().Describe(w.ctx, "s"); err != nil || local.Role.State != mirror.Stopped {
			t.Fatalf("the link was cut too late: %+v, %v", local.Role, err)
		}
		a.resume("m")
		w.check(a.resumeStreams("m", "s"))
		w.link(a, b, testnet.Up)
		a.awaitRole("s", mirror.Copying)
		if w.wantFollowed(b, a, "s"); a.broker().Incarnation("s") != id {
			t.Error("the stream was replaced")
		}
	})
}
