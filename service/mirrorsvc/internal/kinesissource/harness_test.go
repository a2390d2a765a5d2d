package kinesissource

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	"github.com/runnel-io/runnel/stream"
)

// model is the model of AWS with the stream "orders", which begins with one shard.
type model struct {
	*awsmodel.Service
	*awsmodel.Stream
	t      *testing.T
	memory budget
}

type budget struct{ atomic.Int64 }

func (b *budget) Acquire(_ context.Context, n int64) error { b.Add(n); return nil }
func (b *budget) Release(n int64)                          { b.Add(-n) }

func simulate(t *testing.T, test func(*testing.T, *model)) {
	t.Helper()
	simulateWith(t, awsmodel.Options{Quotas: true}, test)
}

func simulateWith(t *testing.T, o awsmodel.Options, test func(*testing.T, *model)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &model{Service: awsmodel.New(o), t: t}
		f.Stream = f.CreateStream("orders", 1)
		t.Cleanup(func() {
			if held := f.memory.Load(); held != 0 {
				t.Errorf("closed readers hold %d bytes", held)
			}
		})
		test(t, f)
	})
}

func (f *model) source(cfg Config) *Source {
	cfg.Endpoint, cfg.Region, cfg.HTTP = "http://kinesis.test", "eu-west-1", &http.Client{Transport: f}
	if cfg.Credentials == nil {
		cfg.Credentials = credentials.NewStaticCredentialsProvider("a", "b", "")
	}
	s, err := New(cfg)
	must(f.t, err)
	return s
}

func (f *model) describe(s mirror.Source) mirror.Stream {
	f.t.Helper()
	d, err := s.Describe(f.t.Context(), "orders")
	must(f.t, err)
	return d
}

// open returns a reader of the first shard.
func (f *model) open(s mirror.Source, after mirror.Place) *reader {
	f.t.Helper()
	r := s.Open(f.describe(s), 0, after, &f.memory).(*reader)
	f.t.Cleanup(r.Close)
	return r
}

func (f *model) put(count, size int) (last awsmodel.Record) {
	for range count {
		last = f.Put("k", make([]byte, size))
	}
	return last
}

// summarize sets members of the stream's summary.
func (f *model) summarize(members input) {
	f.Edit("DescribeStreamSummary", func(response awsmodel.Object) {
		for name, value := range members {
			response["StreamDescriptionSummary"].(awsmodel.Object)[name] = value
		}
	})
}

var failure = awsmodel.Failure

// shardJSON describes a shard that has all hash keys.
func shardJSON(index, parent int, start, end string) string {
	parentID := ""
	if parent >= 0 {
		parentID = stream.ShardName(uint32(parent))
	}
	return fmt.Sprintf(`{"ShardId":%q,"ParentShardId":%q,"HashKeyRange":{"StartingHashKey":"0","EndingHashKey":"%s"},
		"SequenceNumberRange":{"StartingSequenceNumber":%q,"EndingSequenceNumber":%q}}`, stream.ShardName(uint32(index)), parentID, stream.EvenRanges(1)[0].End, start, end)
}

func shardList(shards ...string) string { return `{"Shards":[` + strings.Join(shards, ",") + `]}` }

// drained is what a reader returned until it had caught up.
type drained struct {
	records    int
	last       mirror.Place
	gaps       []mirror.Gap
	completeMs int64
}

func drain(t *testing.T, r mirror.Reader) (d drained) {
	t.Helper()
	for range 1000 {
		page, err := r.Next(t.Context())
		if err != nil {
			t.Error(err)
			return d
		}
		for _, record := range page.Records {
			d.records, d.last = d.records+1, placeOf(record)
		}
		if page.Expired != nil {
			d.gaps = append(d.gaps, *page.Expired)
		}
		if d.completeMs = page.CompleteMs; page.CaughtUp {
			return d
		}
	}
	t.Error("the reader does not catch up")
	return d
}

func (d drained) expect(t *testing.T, records, gaps int) drained {
	t.Helper()
	if d.records != records || len(d.gaps) != gaps {
		t.Errorf("read %d records with the gaps %v, want %d records and %d gaps", d.records, d.gaps, records, gaps)
	}
	return d
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectError(t *testing.T, err error, code stream.Code, text string) {
	t.Helper()
	if err == nil || stream.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v (%v), want %v with %q", err, stream.CodeOf(err), code, text)
	}
}
