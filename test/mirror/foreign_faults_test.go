//go:build faults

package mirror

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestKinesisSourcesUnderFaults(t *testing.T) {
	for name, c := range map[string]struct {
		start func(testing.TB) *foreign
		flags string
	}{
		"kinesalite":      {start: startKinesalite},
		"moto":            {start: startMoto},
		"f15e0d6":         {start: startRelease},
		"f15e0d6 fan-out": {startRelease, " --fan-out"},
		"this version":    {start: func(t testing.TB) *foreign { return behindGateway(startSite(t, 1)) }},
	} {
		t.Run(name, func(t *testing.T) {
			source, target, wan, puts := c.start(t), startSite(t, 3), newLink(t), newLedger(t, "orders")
			source.create(2)
			source.changed(source.IncreaseStreamRetentionPeriod(t.Context(), &kinesis.IncreaseStreamRetentionPeriodInput{StreamName: orders, RetentionPeriodHours: new(int32(48))}))
			must(t, puts.put(source.Client, 500))
			stop := keepPutting(t, puts, source)
			atSource := func(fault func()) {
				if name != "moto" { // It has no storage, and no working reshards.
					fault()
				}
				puts.awaitMore(150)
			}

			atSource(func() { source.split(0, eighth(2)) })
			target.run("mirror create move --stream ord* --from http://" + wan.to(source.addr) + c.flags)
			awaitCopied(t, target, puts.count())
			target.Cluster[1].Kill()
			atSource(source.restart)
			target.Cluster[1].Start()
			awaitCopied(t, target, puts.count())
			wan.cut()
			atSource(func() { source.merge(3, 1); source.split(4, eighth(5)) })
			wan.heal()
			puts.awaitMore(150)
			target.Kill()
			target.Start()
			awaitCopied(t, target, puts.count())
			wan.freeze()
			atSource(func() { source.merge(2, 5) })
			wan.heal()
			stop()

			target.run("mirror verify move")
			target.run("mirror promote move --quiet-for 2s")
			copied := awaitEqual(t, source.Client, target.kinesis(), "orders")
			must(t, puts.check(copied))
			if status := target.run("mirror status move"); strings.Contains(strings.ToLower(status), "expired") {
				t.Errorf("no record has expired, but the status is\n%s", status)
			}
			if name != "kinesalite" && name != "moto" {
				expectSameNumbersOverGRPC(t, target, copied)
			}
			must(t, puts.put(target.kinesis(), 100))
			expectRisingNumbers(t, target)
		})
	}
}

func keepPutting(t testing.TB, puts *ledger, source *foreign) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var producer sync.WaitGroup
	producer.Go(func() {
		for retry.Sleep(ctx, 100*time.Millisecond) {
			_ = puts.put(source.Client, 10) // Failures show as a lack of progress.
		}
	})
	stop = func() { cancel(); producer.Wait() }
	t.Cleanup(stop)
	return stop
}

func awaitCopied(t testing.TB, target *site, records int) {
	t.Helper()
	testenv.Within(t, timeout, "the mirror makes progress", func() error {
		retry.Sleep(t.Context(), time.Second)
		copied, err := readStream(t.Context(), target.kinesis(), "orders")
		if err != nil || copied.count() < records {
			return fmt.Errorf("fewer than %d records (%v): %s", records, err, target.cli().Run(t, "mirror", "status", "move").Stdout)
		}
		return nil
	})
}

func expectSameNumbersOverGRPC(t testing.TB, target *site, copied *contents) {
	t.Helper()
	out := target.run(fmt.Sprintf("tail orders --from horizon --output json --limit %d", copied.count()))
	for id, s := range copied.shards {
		if n := len(s.records); n > 0 && !strings.Contains(out, s.records[n-1].number) {
			t.Errorf("%s: gRPC does not show the number of %v", id, s.records[n-1])
		}
	}
}

func expectRisingNumbers(t testing.TB, target *site) {
	t.Helper()
	all, err := readStream(t.Context(), target.kinesis(), "orders")
	must(t, err)
	for id, s := range all.shards {
		for i := 1; i < len(s.records); i++ {
			if fmt.Sprintf("%130s", s.records[i].number) <= fmt.Sprintf("%130s", s.records[i-1].number) {
				t.Fatalf("%s: %v follows %v", id, s.records[i], s.records[i-1])
			}
		}
	}
}

func awaitStatusText(t testing.TB, target *site, text string) {
	t.Helper()
	testenv.Within(t, timeout, "the status says "+text, func() error {
		if r := target.cli().Run(t, "mirror", "status", "move"); !strings.Contains(strings.ToLower(r.Stdout), text) {
			retry.Sleep(t.Context(), time.Second)
			return fmt.Errorf("%s%s", r.Stdout, r.Stderr)
		}
		return nil
	})
}

func TestRecreatedKinesisSourceKeepsTheCopy(t *testing.T) {
	for name, start := range map[string]func(testing.TB) *foreign{"kinesalite": startKinesalite, "moto": startMoto, "f15e0d6": startRelease} {
		t.Run(name, func(t *testing.T) {
			source, target, wan, puts := start(t), startSite(t, 1), newLink(t), newLedger(t, "orders")
			source.create(2)
			must(t, puts.put(source.Client, 20))
			target.run("mirror create move --stream orders --from http://" + wan.to(source.addr))
			before := awaitEqual(t, source.Client, target.kinesis(), "orders")

			wan.freeze() // The mirror keeps its iterators, and never sees the stream missing.
			_, err := source.DeleteStream(t.Context(), &kinesis.DeleteStreamInput{StreamName: orders})
			must(t, err)
			testenv.Eventually(t, "the stream is gone", func() bool {
				_, err := source.DescribeStreamSummary(t.Context(), &kinesis.DescribeStreamSummaryInput{StreamName: orders})
				return err != nil
			})
			source.create(2)
			must(t, puts.put(source.Client, 200))
			wan.heal()

			awaitStatusText(t, target, "stopped")
			after, err := readStream(t.Context(), target.kinesis(), "orders")
			must(t, err)
			must(t, compare(before, after))
		})
	}
}

func TestReshardAtMotoStopsTheMirror(t *testing.T) {
	source, target := startMoto(t), startSite(t, 1)
	source.create(2)
	must(t, newLedger(t, "orders").put(source.Client, 20))
	target.run("mirror create move --stream orders --from " + source.url())
	awaitEqual(t, source.Client, target.kinesis(), "orders")
	source.merge(0, 1)
	awaitStatusText(t, target, "does not reshard as kinesis does")
}

func TestCopyOfACopyKeepsForeignNumbers(t *testing.T) {
	source, first, second := startKinesalite(t), startSite(t, 1), startSite(t, 1)
	source.create(2)
	source.split(0, eighth(1)) // leaves a closed shard without records
	must(t, newLedger(t, "orders").put(source.Client, 50))
	first.run("mirror create move --stream orders --from " + source.url())
	awaitEqual(t, source.Client, first.kinesis(), "orders")
	second.run("mirror create move --stream orders --from " + behindGateway(first).url())
	awaitEqual(t, source.Client, second.kinesis(), "orders")
}
