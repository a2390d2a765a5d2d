package nodetest

import (
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func TestAStandbyWithoutTLSWarns(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		created, err := b.client.Mirrors().CreateMirror(w.ctx, &runnelv1.CreateMirrorRequest{
			Name: "m", Spec: &runnelv1.MirrorSpec{From: a.grpcAddr(), Streams: []string{"s"}},
		})
		w.check(err)
		updated, err := b.client.Mirrors().UpdateMirror(w.ctx, &runnelv1.UpdateMirrorRequest{Name: "m", From: new(a.httpURL())})
		w.check(err)
		for where, warnings := range map[string][]string{"create": created.GetWarnings(), "update": updated.GetWarnings(), "status": b.status("m").GetWarnings()} {
			if len(warnings) != 1 || !strings.Contains(warnings[0], "passwords") {
				t.Errorf("the warnings of %s are %q", where, warnings)
			}
		}
	})
}

// A recovery without a majority can leave the metadata with a reshard whose parent has lost its last records.
func TestAClosedShardThatLacksItsTailStopsItsStream(t *testing.T) {
	for name, change := range map[string][]func(*node.Config){"gRPC": nil, "Kinesis API": {blockGRPC}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				a, b := w.site(1), w.site(1, change...)
				for _, name := range []string{"damaged", "intact"} {
					a.createStream(name, 1)
					a.put(name, 5)
				}
				a.rescale("intact", 2)
				w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: a.httpURL(), Streams: []string{"*"}}))
				w.awaitEqual(a, b, "damaged")
				w.awaitEqual(a, b, "intact")
				b.pause("m")
				a.put("damaged", 5)
				a.rescale("damaged", 2)
				source, err := a.broker().Mirrors().Describe(w.ctx, "damaged")
				w.check(err)
				w.check(b.broker().Mirrors().Reshard(w.ctx, b.broker().Incarnation("damaged"), source.Shards[:1], source.Shards[1:]))
				b.kill()
				b.start()
				b.resume("m")
				b.awaitStreamState("m", "damaged", stateStopped)
				if got := b.alarms(health.MirrorStalled); !strings.Contains(got, "lacks the last records of the closed shardId-000000000000") {
					t.Errorf("the alarms are %q", got)
				}
				w.wantError(b.beginPromotion("m", false), stream.CodeInUse, "drop m --stream damaged")
				w.check(b.drop("m", true, "damaged"))
				w.check(b.resumeStreams("m", "damaged"))
				b.promote("m", false)
				w.check(differences(a, "damaged", b, "damaged"))
			})
		})
	}
}

func TestABatchThatMayHaveBeenCopiedIsNotStoredAgain(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		b.mirror("m", a, "s")
		put := func(s *site, producer byte, sequence uint64, age time.Duration) error {
			once := stream.Once{Producer: stream.ProducerID{producer}, Sequence: sequence, Age: age}
			return errOf(s.client.PutOnce(w.ctx, "s", once, []client.Record{{PartitionKey: "k", Data: []byte("v")}}))
		}
		time.Sleep(2 * time.Minute) // a younger cluster does not trust its own memory of producers
		sent := time.Now()
		w.check(put(a, 1, 1, 0)) // as if its response were lost
		b.promote("m", false)
		w.wantError(put(b, 1, 1, time.Since(sent)), stream.CodeForgotten, "promotion")

		// Retries of batches that were first sent to the new primary are still stored, once.
		w.check(put(b, 2, 1, 0))
		w.check(put(b, 2, 2, time.Second))
		w.check(put(b, 2, 2, 2*time.Second))
		time.Sleep(65 * time.Second)
		w.check(put(b, 3, 1, time.Second))
		if lines, err := b.dump("s"); err != nil || len(lines) != 1+4 {
			t.Errorf("the stream has %q, %v; want 4 records", lines, err)
		}
	})
}
