package kinesissource

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/protocol/eventstream"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// fake is a Kinesis with one stream of one shard. It has the documented behavior of AWS that no emulator
// has: read quotas, expiry, empty pages, and subscriptions that end.
type fake struct {
	t      *testing.T
	memory budget

	mu           sync.Mutex
	created      time.Time
	retention    int // hours
	expired      int // records
	neverExpires bool
	counters     bool // numbers count from 1, as in moto
	emptyPages   int  // before each iterator's first records
	records      []record
	summary      input             // overrides members of the summary
	replies      map[string]string // overrides operations; errors begin with {"__type"
	registered   time.Time
	subscribed   time.Time
	blockedUntil time.Time
	calls        map[string]int
	largestRead  int
}

type budget struct{ atomic.Int64 }

func (b *budget) Acquire(_ context.Context, n int64) error { b.Add(n); return nil }
func (b *budget) Release(n int64)                          { b.Add(-n) }

func simulate(t *testing.T, test func(*testing.T, *fake)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fake{t: t, created: time.Now(), retention: 24, calls: map[string]int{}, replies: map[string]string{}}
		t.Cleanup(func() {
			if held := f.memory.Load(); held != 0 {
				t.Errorf("closed readers hold %d bytes", held)
			}
		})
		test(t, f)
	})
}

func (f *fake) source(cfg Config) *Source {
	cfg.Endpoint, cfg.Region, cfg.HTTP = "http://kinesis.test", "eu-west-1", &http.Client{Transport: f}
	if cfg.Credentials == nil {
		cfg.Credentials = credentials.NewStaticCredentialsProvider("a", "b", "")
	}
	s, err := New(cfg)
	must(f.t, err)
	return s
}

func (f *fake) open(s mirror.Source, after mirror.Place) *reader {
	d, err := s.Describe(f.t.Context(), "orders")
	must(f.t, err)
	r := s.Open(d, 0, after, &f.memory).(*reader)
	f.t.Cleanup(r.Close)
	return r
}

func (f *fake) change(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.expire()
	change()
}

func (f *fake) put(count, size int) {
	f.change(func() {
		for range count {
			number := stream.Sequence{CreatedSec: f.created.Unix(), Position: stream.Position(3 * (len(f.records) + 1)), ArrivedSec: time.Now().Unix()}.String()
			if f.counters {
				number = fmt.Sprint(len(f.records) + 1)
			}
			f.records = append(f.records, record{number, "k", "", timestamp(time.Now().UnixMilli()) / 1000, make([]byte, size)})
		}
	})
}

func (f *fake) expire() {
	horizon := time.Now().Add(-time.Duration(f.retention) * time.Hour).UnixMilli()
	for !f.neverExpires && f.expired < len(f.records) && f.records[f.expired].ApproximateArrivalTimestamp.ms() < horizon {
		f.expired++
	}
}

type request struct {
	ShardIteratorType, StartingSequenceNumber, ShardIterator string
	StartingPosition                                         struct{ Type, SequenceNumber string }
	Limit                                                    int
}

func failure(kind string) string { return `{"__type":"` + kind + `Exception"}` }

func (f *fake) RoundTrip(r *http.Request) (*http.Response, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.expire()
	var in request
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		return nil, err
	}
	_, operation, _ := strings.Cut(r.Header.Get("X-Amz-Target"), ".")
	f.calls[operation]++
	var reply any
	if text, ok := f.replies[operation]; ok {
		reply = text
	} else if r.Header.Get("X-Amz-Security-Token") == "expired" {
		reply = failure("ExpiredToken")
	} else {
		reply = f.serve(r.Context(), operation, in)
	}
	w := httptest.NewRecorder()
	switch reply := reply.(type) {
	case io.ReadCloser:
		return &http.Response{StatusCode: http.StatusOK, Body: reply}, nil
	case string:
		if strings.HasPrefix(reply, `{"__type"`) {
			w.WriteHeader(http.StatusBadRequest)
		}
		fmt.Fprint(w, reply)
	default:
		_ = json.NewEncoder(w).Encode(reply)
	}
	return w.Result(), nil
}

func (f *fake) serve(ctx context.Context, operation string, in request) any {
	switch operation {
	case "DescribeStreamSummary":
		s := input{
			"StreamARN": "arn:orders", "StreamCreationTimestamp": f.created.Unix(), "RetentionPeriodHours": f.retention,
			"StreamModeDetails": input{"StreamMode": "PROVISIONED"},
		}
		maps.Copy(s, f.summary)
		return input{"StreamDescriptionSummary": s}
	case "ListShards":
		if f.counters {
			return shardList(shardJSON(0, -1, "0", ""))
		}
		return shardList(shardJSON(0, -1, stream.StartingSequence(f.created.Unix(), 0).String(), ""))
	case "ListTagsForStream":
		return "{}"
	case "GetShardIterator":
		return input{"ShardIterator": fmt.Sprint(f.find(in.ShardIteratorType, in.StartingSequenceNumber), f.emptyPages, time.Now().Unix())}
	case "GetRecords":
		return f.getRecords(in)
	case "RegisterStreamConsumer":
		f.registered = time.Now()
		return "{}"
	case "DescribeStreamConsumer", "DeregisterStreamConsumer", "SubscribeToShard":
		return f.serveConsumer(ctx, operation, in)
	}
	return failure("UnknownOperation")
}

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

func (f *fake) find(kind, number string) int {
	i, found := slices.BinarySearchFunc(f.records, number, func(r record, n string) int { return mirror.CompareNumbers(r.SequenceNumber, n) })
	if found && kind == "AFTER_SEQUENCE_NUMBER" {
		i++
	}
	return i
}

func (f *fake) page(from, limit int) (page input, next, bytes int) {
	from = min(max(from, f.expired), len(f.records))
	for next = from; next < min(from+limit, len(f.records)); next++ {
		bytes += len(f.records[next].Data)
	}
	var behindMs int64
	if next < len(f.records) {
		behindMs = time.Now().UnixMilli() - f.records[next].ApproximateArrivalTimestamp.ms()
	}
	return input{"Records": f.records[from:next], "MillisBehindLatest": behindMs}, next, bytes
}

func (f *fake) getRecords(in request) any {
	var from, empty int
	var issued int64
	_, _ = fmt.Sscan(in.ShardIterator, &from, &empty, &issued)
	switch {
	case time.Now().Unix()-issued > 300:
		return failure("ExpiredIterator")
	case time.Now().Before(f.blockedUntil):
		return failure("ProvisionedThroughputExceeded")
	case empty > 0:
		return input{"MillisBehindLatest": 86_400_000, "NextShardIterator": fmt.Sprint(from, empty-1, time.Now().Unix())}
	}
	page, next, bytes := f.page(from, in.Limit)
	f.blockedUntil, f.largestRead = time.Now().Add(seconds(float64(bytes)/(2<<20))), max(f.largestRead, bytes)
	page["NextShardIterator"] = fmt.Sprint(next, 0, time.Now().Unix())
	return page
}

func (f *fake) serveConsumer(ctx context.Context, operation string, in request) any {
	active := time.Since(f.registered) > 3*time.Second
	switch {
	case f.registered.IsZero():
		return failure("ResourceNotFound")
	case operation == "DeregisterStreamConsumer":
		f.registered = time.Time{}
		return ""
	case operation == "DescribeStreamConsumer":
		return input{"ConsumerDescription": consumer{"mirror", "arn:mirror", map[bool]string{true: "ACTIVE", false: "CREATING"}[active]}}
	case !active || time.Since(f.subscribed) < 5*time.Second:
		return failure("ResourceInUse")
	}
	f.subscribed = time.Now()
	r, w := io.Pipe()
	go f.push(ctx, w, f.find(in.StartingPosition.Type, in.StartingPosition.SequenceNumber))
	return r
}

func (f *fake) push(ctx context.Context, w io.WriteCloser, next int) {
	defer w.Close()
	_, err := io.WriteString(w, event("initial-response", input{}))
	for end := time.Now().Add(5 * time.Minute); err == nil && time.Now().Before(end) && retry.Sleep(ctx, 5*time.Second); {
		var page input
		f.change(func() {
			page, next, _ = f.page(next, 100)
			page["ContinuationSequenceNumber"] = "0"
			if next > 0 {
				page["ContinuationSequenceNumber"] = f.records[next-1].SequenceNumber
			}
		})
		_, err = io.WriteString(w, event("SubscribeToShardEvent", page))
	}
}

func event(kind string, payload input) string {
	var m eventstream.Message
	m.Headers.Set(":message-type", eventstream.StringValue("event"))
	m.Headers.Set(":event-type", eventstream.StringValue(kind))
	m.Payload, _ = json.Marshal(payload)
	var out strings.Builder
	_ = eventstream.NewEncoder().Encode(&out, m)
	return out.String()
}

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
