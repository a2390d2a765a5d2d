package kinesissource

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	"github.com/runnel-io/runnel/stream"
)

// A real Runnel is the source in the tests of package nodetest, and the released ones in test/mirror.
var runnelIterator = stream.Keyring{Current: stream.TokenKey{ID: 1}}.SealIterator(stream.Iterator{Stream: 7, StreamName: "orders", Position: 1})

const motoIterator = "b3JkZXJzOnNoYXJkSWQtMDAwMDAwMDAwMDAwOjA=\n"

func TestProductOf(t *testing.T) {
	for iterator, want := range map[string]product{
		runnelIterator: runnel, motoIterator: moto, "": anyKinesis, "AQ": anyKinesis, "AQ" + strings.Repeat("A", 98): anyKinesis,
		"AAAAAAAAAAH" + strings.Repeat("x", 201): anyKinesis,
	} {
		if got := productOf(iterator, "orders", 0); got != want {
			t.Errorf("%q: got %d, want %d", iterator, got, want)
		}
	}
}

func TestNumberingFollowsTheCopyAndThenTheProduct(t *testing.T) {
	const createdSec = 946684800
	for name, c := range map[string]struct {
		runnel, flagged bool
		copied          *mirror.Shard
		positions       bool
	}{
		"AWS":                           {},
		"Runnel":                        {runnel: true, positions: true},
		"Runnel's copy of AWS":          {runnel: true, flagged: true},
		"AWS once taken for a Runnel":   {copied: &mirror.Shard{CreatedSec: createdSec}, positions: true},
		"Runnel once taken for another": {runnel: true, copied: &mirror.Shard{CreatedSec: createdSec + 9, StartNumber: "49"}},
		"AWS and a promoted copy":       {copied: &mirror.Shard{CreatedSec: createdSec + 9}},
	} {
		simulateWith(t, awsmodel.Options{Numbers: awsmodel.Published, QueueCount: true}, func(t *testing.T, f *model) {
			if c.runnel {
				f.Reply("GetShardIterator", fmt.Sprintf(`{"ShardIterator":%q}`, runnelIterator))
			}
			f.Edit("ListShards", func(response awsmodel.Object) {
				response["Shards"].([]awsmodel.Object)[0]["SequenceNumberRange"].(awsmodel.Object)["ForeignSequenceNumbers"] = c.flagged
			})
			var cfg Config
			if c.copied != nil {
				cfg.Copied = func(string, uint32) (mirror.Shard, bool) { return *c.copied, true }
			}
			want := [2]any{int64(0), f.Shards()[0].Start}
			if c.positions {
				want = [2]any{int64(createdSec), ""}
			}
			if got := f.describe(f.source(cfg)).Shards[0]; [2]any{got.CreatedSec, got.StartNumber} != want {
				t.Errorf("%s: got %+v", name, got)
			}
		})
	}
}

func TestCopyThatTookAWSForARunnelContinuesWhileItCan(t *testing.T) {
	simulateWith(t, awsmodel.Options{Numbers: awsmodel.Published}, func(t *testing.T, f *model) {
		copied := mirror.Shard{CreatedSec: time.Now().Unix()}
		r := f.open(f.source(Config{Copied: func(string, uint32) (mirror.Shard, bool) { return copied, true }}), oldest)
		for fitting := 0; ; fitting++ {
			number := f.put(1, 1).Number
			page, err := r.Next(t.Context())
			if lead, inner := mirror.NumberTimes(number); lead != copied.CreatedSec || inner != f.Shards()[0].Records[fitting].Arrived.Unix() {
				if expectError(t, err, stream.CodeInvalidArgument, "took the source for a Runnel"); fitting == 0 {
					t.Error("the first record does not fit; choose another seed")
				}
				return
			}
			if err != nil || len(page.Records) != 1 || page.Records[0].Position == 0 || page.Records[0].Number != "" {
				t.Fatalf("got %+v, %v", page, err)
			}
		}
	})
}

func TestOnlyMotoIsRejectedForItsReshards(t *testing.T) {
	simulateWith(t, awsmodel.Options{Numbers: awsmodel.Counters}, func(t *testing.T, f *model) {
		f.put(5, 1)
		f.Split(0)
		if shards := f.describe(f.source(Config{})).Shards; len(shards) != 3 {
			t.Errorf("got %+v", shards)
		}
		f.Reply("GetShardIterator", `{"ShardIterator":"b3JkZXJzOnNoYXJkSWQtMDAwMDAwMDAwMDAyOjA=\n"}`)
		_, err := f.source(Config{}).Describe(t.Context(), "orders")
		expectError(t, err, stream.CodeInvalidArgument, "moto")
	})
}
