package nodetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// verifiedConsumers returns what VerifyMirror says about consumers, as lines.
func (s *site) verifiedConsumers(ask bool) (text string) {
	s.t.Helper()
	call, err := s.client.Mirrors().VerifyMirror(s.ctx, &runnelv1.VerifyMirrorRequest{Name: "m", Checkpoints: ask})
	for _, r := range receiveAll(s.world, call, err) {
		if r.GetConsumer() != "" || r.GetProblem() != "" {
			text += fmt.Sprintf("%s %d+%d %s %s\n", r.GetConsumer(), r.GetCheckpoints(), r.GetPendingCheckpoints(), r.GetShardId(), r.GetProblem())
		}
	}
	return text
}

func (s *site) wantConsumers(want ...string) {
	s.t.Helper()
	got := s.verifiedConsumers(true)
	for _, part := range want {
		if !strings.Contains(got, part) {
			s.t.Fatalf("want %q, got\n%s", part, got)
		}
	}
}

func (s *site) awaitBlocked(by string) {
	s.t.Helper()
	blocked := func(m *runnelv1.Mirror) bool { return strings.Contains(m.GetPromotion().GetWaitingFor(), by) }
	s.awaitStatus("m", "the promotion names "+by, blocked)
	time.Sleep(30 * time.Second)
	s.awaitStatus("m", "the promotion is still blocked", blocked)
}

func TestOpaqueCheckpointsResolve(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b, aws := w.site(1), w.modelSource(awsmodel.Options{Seed: w.rng.Uint64()}, 3)
		for _, r := range aws.fill(30, 10, time.Hour, 30*time.Hour) {
			aws.lease(r.Shard, r.Number)
		}
		// Of the shards with an expired checkpoint, one has no record, and one has later ones.
		aws.stream.Put("a", nil)
		live := aws.stream.Put("b", nil)
		aws.stream.Put("b", nil)
		aws.lease(live.Shard, live.Number)
		w.check(b.tryMirror("m", aws.spec))
		b.awaitStatus("m", "no lease is held back", func(m *runnelv1.Mirror) bool {
			return m.GetLeaseTables()[0].GetLeases() == 3 && m.GetLeaseTables()[0].GetHeldBack() == 0
		})
		b.wantConsumers("lease table app 3+0  \n", "lease table app in this cluster 3+0  \n")
		if got := b.verifiedConsumers(false); got != "" {
			t.Errorf("an older client gets %s", got)
		}

		b.pause("m")
		time.Sleep(time.Second)
		ahead := aws.stream.Put("b", nil)
		aws.lease(ahead.Shard, ahead.Number)
		b.wantConsumers("lease table app 1+2  \n") // a paused copy cannot tell that the idle shard's record has expired
		b.resume("m")
		b.promote("m", false)
		if table := b.onAppTable("Scan", ""); !strings.Contains(table, ahead.Number) {
			t.Errorf("the promotion has left the table at %s", table)
		}
		b.wantConsumers("lease table app 3+0  \n", "lease table app in this cluster 3+0  \n")
	})
}

func TestACheckpointThatDoesNotResolveBlocksThePromotion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b, aws := w.site(1), w.modelSource(awsmodel.Options{Numbers: awsmodel.Published}, 1)
		records := aws.fill(10, 10, time.Hour, 0)
		between := aws.stream.Shards()[0].Continuations[3]
		aws.lease(0, between)
		w.check(b.tryMirror("m", aws.spec))
		w.check(b.beginPromotion("m", false))
		b.awaitBlocked(between + `" of lease "shardId-000000000000" is not the number of a record`)
		if got := b.verifiedConsumers(false); strings.Count(got, "shardId-000000000000 lease table app") != 2 {
			t.Errorf("an older client gets %s", got)
		}

		aws.lease(0, "SHARD_END")
		b.awaitBlocked(`"SHARD_END" of lease "shardId-000000000000" is ahead of the copy`)
		aws.lease(0, aws.stream.Shards()[0].Continuations[9])
		b.awaitBlocked("another stream")
		aws.lease(0, records[4].Number)
		b.awaitState("m", statePromoted)
	})
}

func TestOnlyThePromotedStreamsCheckpointsMustResolve(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b, aws := w.site(1), w.modelSource(awsmodel.Options{}, 1)
		aws.CreateStream("other", 1)
		aws.CreateStream("third", 1)
		number := aws.fill(3, 10, time.Hour, 0)[1].Number
		for name, checkpoint := range map[string]string{"s": number, "other": "SHARD_END", "third": "LATEST"} {
			aws.PutItems("app", awsmodel.Lease("111122223333:"+name+":1:"+awsmodel.ShardID(0), checkpoint))
		}
		aws.spec.Streams, aws.spec.LeaseTables = []string{"s", "other", "third"}, []string{"app"}
		w.check(b.tryMirror("m", aws.spec))
		w.check(errOf(b.client.MirrorStreams().DropMirrorStreams(w.ctx, &runnelv1.DropMirrorStreamsRequest{Name: "m", Streams: []string{"third"}, DeleteCopies: true})))
		w.check(errOf(b.client.MirrorStreams().PromoteMirrorStreams(w.ctx, &runnelv1.PromoteMirrorStreamsRequest{Name: "m", Streams: []string{"s"}})))
		b.awaitStatus("m", "the stream is promoted", func(m *runnelv1.Mirror) bool { return m.GetStreams()[1].GetState() == statePromoted })
		if got := b.verifiedConsumers(false); got != "" {
			t.Errorf("verify reports %s", got)
		}
		w.check(b.beginPromotion("m", false))
		b.awaitBlocked(":other:")
	})
}

func TestVerifyComparesTheCheckpointsOfAStandby(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 2)
		a.put("s", 40)
		w.check(a.broker().CreateConsumerGroup(w.ctx, "s", "g", stream.From{Kind: stream.TrimHorizon}))
		b.mirror("m", a, "s")
		w.awaitEqual(a, b, "s")
		b.awaitStatus("m", "the group is mirrored", func(m *runnelv1.Mirror) bool { return len(m.GetStreams()[0].GetMirrored()) > 0 })
		b.wantConsumers("consumer group g 2+0  \n")

		b.pause("m")
		time.Sleep(time.Second)
		progress, err := b.broker().Mirrors().Progress(w.ctx, b.broker().Incarnation("s"), 1)
		w.check(err)
		end := mirror.Checkpoint{Shard: 1, Next: progress[0].Last.Position + 1}
		w.check(b.broker().GroupCopier().Write(w.ctx, "s", b.broker().Incarnation("s"), "g", []mirror.Checkpoint{end}))
		b.wantConsumers("consumer group g 1+0 shardId-000000000001", "would skip")
		w.check(a.broker().ResetConsumerGroup(w.ctx, "s", "g", stream.From{Kind: stream.Latest}, nil))
		b.wantConsumers("consumer group g 1+1  \n")
		b.resume("m")
		b.promote("m", false)
		b.wantConsumers("consumer group g in this cluster 2+0  \n")
	})
}

func TestVerifyComparesThePositionsOfSQLApplications(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 2)
		a.createStream("out", 1)
		a.addApplication("app", passThrough, sqlStream("orders"), sqlStream("out"))
		w.check(a.tryPutRows(orderRows(0, 40)))
		b.mirror("m", a, "*")
		time.Sleep(20 * time.Second)
		b.wantConsumers("SQL application app 2+0  \n")

		b.pause("m")
		time.Sleep(time.Second)
		w.check(a.tryPutRows(orderRows(40, 40)))
		a.wantRows("out", orderRows(0, 80))
		b.wantConsumers("SQL application app 0+2  \n")
		a.rescale("orders", 4)
		w.check(a.tryPutRows(orderRows(80, 40)))
		a.wantRows("out", orderRows(0, 120))
		b.resume("m")
		b.promote("m", false)
		b.wantConsumers("SQL application app in this cluster 6+0  \n")
	})
}

// A shard whose records have all expired shows the copy only its starting number, but a checkpoint can be far greater.
// If the application has already moved to the copy, only the local lease table supplies that checkpoint.
func TestPromotionOutnumbersTheCheckpointOfAnEmptyShard(t *testing.T) {
	for _, moved := range []bool{false, true} {
		t.Run(fmt.Sprint("moved=", moved), func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				b, aws := w.site(1), w.modelSource(awsmodel.Options{Numbers: awsmodel.Published}, 1)
				checkpoint := aws.stream.Shards()[0].Start + "00000"
				aws.lease(0, checkpoint)
				w.check(b.tryMirror("m", aws.spec))
				b.awaitStatus("m", "the lease is not held back", func(m *runnelv1.Mirror) bool {
					return m.GetLeaseTables()[0].GetLeases() == 1 && m.GetLeaseTables()[0].GetHeldBack() == 0
				})
				b.wantConsumers("lease table app 1+0  \n")
				if moved {
					b.work(checkpoint)
				}
				b.promote("m", false)
				b.put("s", 1)
				if got := b.shownAfter(0, checkpoint); len(got) != 1 || mirror.CompareNumbers(got[0], checkpoint) <= 0 {
					t.Errorf("after checkpoint %s, a reader gets %v", checkpoint, got)
				}
			})
		})
	}
}

// The length of a model's numbers depends on its seed, and differs between shards.
func TestCheckpointsOfAnyLengthResolveAfterAPromotion(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				b, aws := w.site(1), w.modelSource(awsmodel.Options{Seed: seed}, 3)
				for _, r := range aws.fill(30, 10, time.Hour, 30*time.Hour) {
					aws.lease(r.Shard, r.Number)
				}
				live := aws.stream.Put("b", nil)
				aws.lease(live.Shard, live.Number)
				aws.PutItems("second", awsmodel.Lease(awsmodel.ShardID(live.Shard), live.Number))
				aws.spec.LeaseTables = append(aws.spec.LeaseTables, "second")
				w.check(b.tryMirror("m", aws.spec))
				b.awaitStatus("m", "no lease is held back", func(m *runnelv1.Mirror) bool {
					return m.GetLeaseTables()[0].GetLeases() == 3 && m.GetLeaseTables()[0].GetHeldBack() == 0
				})
				b.wantConsumers("lease table app 3+0  \n")
				b.promote("m", false)
				b.wantConsumers("lease table app in this cluster 3+0  \n", "lease table second in this cluster 1+0  \n")
			})
		})
	}
}
