//go:build faults

package mirror

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const quotaRecordBytes = 16 << 10

func TestAnotherReaderKeepsItsShare(t *testing.T) {
	origin := startSite(t, 1)
	source := behindGateway(origin)
	source.create(1)
	entry := types.PutRecordsRequestEntry{PartitionKey: new("k"), Data: []byte(testenv.NoiseText("quota", quotaRecordBytes))}
	for range 25 { // 100 MiB, which no reader finishes
		_, err := source.PutRecords(t.Context(), &kinesis.PutRecordsInput{StreamName: orders, Records: slices.Repeat([]types.PutRecordsRequestEntry{entry}, 256)})
		must(t, err)
	}
	origin.Cluster[0].Args = append(origin.Cluster[0].Args, "--quotas", "on")
	source.restart()

	// The rates are in MiB/s, of which a shard has two.
	for name, c := range map[string]struct {
		flags                       string
		other, minMirror, maxMirror float64
	}{
		"polling": {"", 1, 0.6, 1.05},
		"fan-out": {" --fan-out", 2, 1.2, 3},
	} {
		t.Run(name, func(t *testing.T) {
			target := startSite(t, 1)
			start := time.Now()
			target.run("mirror create move --stream orders --from " + source.url() + c.flags)
			other, throttled := readAtRate(t, source, c.other, 20*time.Second)
			target.run("mirror pause move")
			took := time.Since(start)
			copied, err := readStream(t.Context(), target.kinesis(), "orders")
			must(t, err)
			mirrored := mibPerSec(copied.count(), took)
			t.Logf("the mirror read %.2f MiB/s; the other reader %.2f MiB/s, and was throttled %d times", mirrored, other, throttled)
			if other < 0.9*c.other || mirrored < c.minMirror || mirrored > c.maxMirror {
				t.Errorf("want the rates %+v", c)
			}
		})
	}
}

func mibPerSec(records int, d time.Duration) float64 {
	return float64(records) * quotaRecordBytes / (1 << 20) / d.Seconds()
}

// readAtRate tries to read so many MiB/s in 2.5 calls a second, and returns the rate that it got.
func readAtRate(t testing.TB, source *foreign, rate float64, d time.Duration) (got float64, throttled int) {
	const interval = 400 * time.Millisecond
	first, err := source.GetShardIterator(t.Context(), &kinesis.GetShardIteratorInput{
		StreamName: orders, ShardId: new("shardId-000000000000"), ShardIteratorType: types.ShardIteratorTypeTrimHorizon,
	})
	must(t, err)
	in := &kinesis.GetRecordsInput{ShardIterator: first.ShardIterator, Limit: new(int32(rate / mibPerSec(1, interval)))}
	start, records := time.Now(), 0
	for due := start; retry.Sleep(t.Context(), time.Until(due)) && time.Since(start) < d; {
		page, err := source.GetRecords(t.Context(), in)
		if _, ok := errors.AsType[*types.ProvisionedThroughputExceededException](err); ok {
			throttled++
			retry.Sleep(t.Context(), 50*time.Millisecond)
			continue
		}
		must(t, err)
		in.ShardIterator, records, due = page.NextShardIterator, records+len(page.Records), due.Add(interval)
	}
	return mibPerSec(records, time.Since(start)), throttled
}
