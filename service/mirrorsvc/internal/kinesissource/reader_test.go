package kinesissource

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

var oldest mirror.Place

func TestCopierAndVerifyShareHalfOfTheQuota(t *testing.T) {
	for _, size := range []int{10 << 10, 768 << 10} {
		simulate(t, func(t *testing.T, f *fake) {
			count := 3 << 20 / size
			f.put(count, size)
			s := f.source(Config{})
			readers := []*reader{f.open(s, oldest), f.open(s.ForVerify(), oldest)}
			start := time.Now()
			var running sync.WaitGroup
			for _, r := range readers {
				running.Go(func() { drain(t, r).expect(t, count, 0) })
			}
			running.Wait()
			took := time.Since(start).Seconds()
			if rate := 6 / took; rate > 1 || rate < 0.4 || float64(f.calls["GetRecords"]-1)/took > 2.5 || f.largestRead > max(size, 420<<10) {
				t.Errorf("%.2f MiB/s in %d calls of up to %d bytes in %.1f s", rate, f.calls["GetRecords"], f.largestRead, took)
			}
		})
	}
}

func TestReadersShareControlCalls(t *testing.T) {
	simulate(t, func(t *testing.T, f *fake) {
		s := f.source(Config{})
		r := f.open(s, oldest)
		var running sync.WaitGroup
		for range 500 {
			running.Go(func() {
				if _, err := r.confirm(t.Context(), r.identity, fresh); err != nil {
					t.Error(err)
				}
			})
		}
		if running.Wait(); f.calls["DescribeStreamSummary"] > 6 {
			t.Errorf("made the calls %v", f.calls)
		}
	})
}

func TestPollingSurvivesWhatAWSDocuments(t *testing.T) {
	simulate(t, func(t *testing.T, f *fake) {
		tokens := []string{"expired", "valid"}
		cache := aws.NewCredentialsCache(aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			token := tokens[0]
			tokens = tokens[1:]
			return aws.Credentials{AccessKeyID: "a", SecretAccessKey: "b", SessionToken: token}, nil
		}))
		f.emptyPages = 20
		f.put(30, 1)
		r := f.open(f.source(Config{Credentials: cache}), oldest)
		drain(t, r).expect(t, 30, 0)

		f.put(5, 1)
		time.Sleep(6 * time.Minute) // the iterator expires
		drain(t, r).expect(t, 5, 0)

		f.put(7, 1)
		f.blockedUntil = time.Now().Add(6 * time.Second) // another reader took 10 MiB
		drain(t, r).expect(t, 7, 0)
		if drain(t, r).expect(t, 0, 0); f.memory.Load() != 0 {
			t.Error("an idle reader holds memory")
		}

		f.blockedUntil = time.Now().Add(time.Hour)
		_, err := r.Next(t.Context())
		expectError(t, err, stream.CodeUnavailable, "ProvisionedThroughputExceeded")
	})
}

func TestFanOutRegistersRenewsAndDeregisters(t *testing.T) {
	simulate(t, func(t *testing.T, f *fake) {
		s := f.source(Config{Consumer: "mirror"})
		r := f.open(s, oldest)
		var d drained
		for start := time.Now(); time.Since(start) < 11*time.Minute; {
			f.put(2, 1)
			d = drain(t, r).expect(t, 2, 0)
		}
		if f.calls["SubscribeToShard"] != 3 || f.calls["RegisterStreamConsumer"] != 1 || f.calls["GetRecords"] != 0 {
			t.Errorf("made the calls %v", f.calls)
		}
		r.Close()
		must(t, s.Deregister(t.Context(), "orders"))
		must(t, s.Deregister(t.Context(), "orders"))

		// A missing consumer must not look like a deleted stream.
		_, err := f.open(s, d.last).Next(t.Context())
		expectError(t, err, stream.CodeUnavailable, "ResourceNotFound")
		f.put(3, 1)
		drain(t, f.open(s, d.last)).expect(t, 3, 0)
	})
}

func TestRecreatedStreamIsNotRead(t *testing.T) {
	for _, counters := range []bool{false, true} {
		simulate(t, func(t *testing.T, f *fake) {
			f.counters = counters
			f.put(2, 1)
			r := f.open(f.source(Config{}), oldest)
			drain(t, r).expect(t, 2, 0)
			time.Sleep(time.Second)
			f.created, f.records = time.Now(), nil
			f.put(9, 1)
			_, err := r.Next(t.Context())
			expectError(t, err, stream.CodeNotFound, "created again")
		})
	}
}

func TestFirstRecordOfKinesaliteIsNotSkipped(t *testing.T) {
	simulate(t, func(t *testing.T, f *fake) {
		f.summary = input{"StreamModeDetails": nil}
		f.replies["GetRecords"] = `{"MillisBehindLatest":0,"NextShardIterator":"1 0 946684800"}` // after the first record
		r := f.open(f.source(Config{}), oldest)
		drain(t, r).expect(t, 0, 0)
		clear(f.replies)
		f.put(2, 1)
		drain(t, r).expect(t, 2, 0)
	})
}

func TestRunnelNumbersBecomePositions(t *testing.T) {
	simulate(t, func(t *testing.T, f *fake) {
		f.summary = input{"QueueCount": 0}
		f.put(2, 1)
		last := drain(t, f.open(f.source(Config{}), oldest)).last
		if last.Position != 6 || last.Number != "" {
			t.Errorf("the last record is %+v", last)
		}
		f.put(3, 1)
		drain(t, f.open(f.source(Config{}), last)).expect(t, 3, 0)

		shard := shardJSON(0, -1, stream.StartingSequence(f.created.Unix(), 0).String(), "")
		f.replies["ListShards"] = shardList(strings.Replace(shard, "}}", `,"ForeignSequenceNumbers":true}}`, 1))
		if last := drain(t, f.open(f.source(Config{}), oldest)).last; last.Position != 0 || last.Number != f.records[4].SequenceNumber {
			t.Errorf("the last record of a copy is %+v", last)
		}
	})
}

func TestBadResponsesAreRejected(t *testing.T) {
	page := func(records string) string {
		return `{"MillisBehindLatest":0,"NextShardIterator":"x","Records":[` + strings.ReplaceAll(records, "@", `"ApproximateArrivalTimestamp":1e9,"SequenceNumber":`) + `]}`
	}
	for _, c := range []struct {
		reply, text string
		code        stream.Code
	}{
		{"{}", "no MillisBehindLatest", stream.CodeUnavailable},
		{"<html>", "not one of this AWS API", stream.CodeUnavailable},
		{`{"MillisBehindLatest":0}`, "lists it as open", stream.CodeUnavailable},
		{strings.Repeat(" ", maxBatchBytes+1), "too large", stream.CodeUnavailable},
		{page(strings.Repeat("{},", 200_000) + "{}"), "values", stream.CodeUnavailable},
		{page(`{@"2"},{@"2"}`), "out of order", stream.CodeInvalidArgument},
		{page(`{@"02"}`), "invalid sequence number", stream.CodeInvalidArgument},
		{page(`{"SequenceNumber":"2"}`), "arrival time", stream.CodeInvalidArgument},
		{failure("AccessDenied"), "GetRecords", stream.CodeAccessDenied},
		{failure("ResourceNotFound"), "has stream orders", stream.CodeUnavailable},
	} {
		simulate(t, func(t *testing.T, f *fake) {
			f.replies["GetRecords"] = c.reply
			_, err := f.open(f.source(Config{}), oldest).Next(t.Context())
			expectError(t, err, c.code, c.text)
		})
	}
}

func FuzzResponses(f *testing.F) {
	f.Add(uint8(0), shardList(shardJSON(0, -1, "5", "9"), shardJSON(1, 0, "10", "")))
	f.Add(uint8(1), `{"MillisBehindLatest":1,"NextShardIterator":"x","Records":[{"SequenceNumber":"1","ApproximateArrivalTimestamp":1,"Data":"YQ=="}]}`)
	f.Add(uint8(2), event("SubscribeToShardEvent", input{"MillisBehindLatest": 0, "ContinuationSequenceNumber": "1"}))
	f.Add(uint8(2), "\xff\xff\xff\xff\x00\x00\x00\x00")
	f.Fuzz(func(t *testing.T, which uint8, reply string) {
		simulate(t, func(t *testing.T, k *fake) {
			k.replies[[]string{"ListShards", "GetRecords", "SubscribeToShard"}[which%3]] = reply
			s := k.source(Config{Consumer: []string{"", "", "mirror"}[which%3]})
			_, err := s.Describe(t.Context(), "orders")
			if err == nil {
				_, err = k.open(s, oldest).Next(t.Context())
			}
			if code := stream.CodeOf(err); err != nil && (code == stream.CodeInternal || code == stream.CodeNotFound) {
				t.Errorf("%v: %v", code, err)
			}
		})
	})
}
