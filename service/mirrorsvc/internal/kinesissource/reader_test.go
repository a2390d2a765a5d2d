package kinesissource

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	"github.com/runnel-io/runnel/stream"
)

var oldest mirror.Place

func TestCopierAndVerifyShareHalfOfTheQuota(t *testing.T) {
	for _, size := range []int{10 << 10, 768 << 10} {
		simulate(t, func(t *testing.T, f *model) {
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
			if rate := 6 / took; rate > 1 || rate < 0.4 || float64(f.Calls()["GetRecords"]-1)/took > 2.5 || f.LargestRead() > max(size, 420<<10) {
				t.Errorf("%.2f MiB/s in %d calls of up to %d bytes in %.1f s", rate, f.Calls()["GetRecords"], f.LargestRead(), took)
			}
		})
	}
}

func TestReadersShareControlCalls(t *testing.T) {
	simulate(t, func(t *testing.T, f *model) {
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
		if running.Wait(); f.Calls()["DescribeStreamSummary"] > 6 {
			t.Errorf("made the calls %v", f.Calls())
		}
	})
}

func TestPollingSurvivesWhatAWSDocuments(t *testing.T) {
	simulateWith(t, awsmodel.Options{FirstEmptyPages: 20, Quotas: true}, func(t *testing.T, f *model) {
		tokens := []string{"expired", "valid"}
		cache := aws.NewCredentialsCache(aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			token := tokens[0]
			tokens = tokens[1:]
			return aws.Credentials{AccessKeyID: "a", SecretAccessKey: "b", SessionToken: token}, nil
		}))
		f.put(30, 1)
		r := f.open(f.source(Config{Credentials: cache}), oldest)
		drain(t, r).expect(t, 30, 0)

		f.put(5, 1)
		time.Sleep(6 * time.Minute) // the iterator expires
		drain(t, r).expect(t, 5, 0)

		f.put(7, 1)
		f.Block(0, 6*time.Second) // another reader took 10 MiB
		drain(t, r).expect(t, 7, 0)
		if drain(t, r).expect(t, 0, 0); f.memory.Load() != 0 {
			t.Error("an idle reader holds memory")
		}

		f.Block(0, time.Hour)
		_, err := r.Next(t.Context())
		expectError(t, err, stream.CodeUnavailable, "ProvisionedThroughputExceeded")
	})
}

func TestFanOutRegistersRenewsAndDeregisters(t *testing.T) {
	simulate(t, func(t *testing.T, f *model) {
		s := f.source(Config{Consumer: "mirror"})
		r := f.open(s, oldest)
		var d drained
		for start := time.Now(); time.Since(start) < 11*time.Minute; {
			f.put(2, 1)
			d = drain(t, r).expect(t, 2, 0)
		}
		if f.Calls()["SubscribeToShard"] != 3 || f.Calls()["RegisterStreamConsumer"] != 1 || f.Calls()["GetRecords"] != 0 {
			t.Errorf("made the calls %v", f.Calls())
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
	for _, numbers := range []awsmodel.Numbers{awsmodel.Arbitrary, awsmodel.Published, awsmodel.Counters} {
		simulateWith(t, awsmodel.Options{Numbers: numbers}, func(t *testing.T, f *model) {
			f.put(2, 1)
			r := f.open(f.source(Config{}), oldest)
			drain(t, r).expect(t, 2, 0)
			time.Sleep(time.Second)
			f.Stream = f.CreateStream("orders", 1)
			f.put(9, 1)
			_, err := r.Next(t.Context())
			expectError(t, err, stream.CodeNotFound, "created again")
		})
	}
}

func TestFirstRecordOfKinesaliteIsNotSkipped(t *testing.T) {
	simulate(t, func(t *testing.T, f *model) {
		f.summarize(input{"StreamModeDetails": nil})
		f.Reply("GetRecords", `{"MillisBehindLatest":0,"NextShardIterator":"orders shardId-000000000000 1 0 946684800000"}`) // after the first record
		r := f.open(f.source(Config{}), oldest)
		drain(t, r).expect(t, 0, 0)
		f.Reply("GetRecords", "")
		f.put(2, 1)
		drain(t, r).expect(t, 2, 0)
	})
}

func TestFailuresKeepThePlaceAmongEmptyPages(t *testing.T) {
	for _, consumer := range []string{"", "mirror"} {
		for _, failing := range [][]string{{"GetRecords", "SubscribeToShard"}, {"DescribeStreamSummary"}} {
			simulate(t, func(t *testing.T, f *model) {
				f.put(1, 1)
				f.Idle(0, 2000) // it takes more than one subscription
				f.put(5, 1)
				r := f.open(f.source(Config{Consumer: consumer}), oldest)
				var records, pages, failures int
				for ; records < 6 && pages < 2100; pages++ {
					for _, operation := range failing {
						f.Reply(operation, map[bool]string{true: failure("InternalFailure")}[pages%2 == 0 && failures < 20])
					}
					if pages%400 == 0 {
						r.feed.close() // as if the connection broke
					}
					page, err := r.Next(t.Context())
					if records += len(page.Records); err != nil {
						if failures++; !r.Resumable() {
							t.Fatal(err)
						}
					}
				}
				if records != 6 || failures == 0 {
					t.Errorf("%q, %v: read %d records in %d pages with %d failures", consumer, failing, records, pages, failures)
				}
			})
		}
	}
}

func TestNumbersInTheLayoutOfAWSSaveControlCalls(t *testing.T) {
	simulateWith(t, awsmodel.Options{Numbers: awsmodel.Published}, func(t *testing.T, f *model) {
		time.Sleep(time.Hour)
		f.put(200, 200<<10) // two to a page, with a later leading time than the shard's
		drain(t, f.open(f.source(Config{}), oldest)).expect(t, 200, 0)
		if calls := f.Calls(); calls["DescribeStreamSummary"] > 5 || calls["ListShards"] > 2 {
			t.Errorf("made the calls %v", calls)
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
		simulate(t, func(t *testing.T, f *model) {
			f.Reply("GetRecords", c.reply)
			_, err := f.open(f.source(Config{}), oldest).Next(t.Context())
			expectError(t, err, c.code, c.text)
		})
	}
}

func FuzzResponses(f *testing.F) {
	f.Add(uint8(0), shardList(shardJSON(0, -1, "5", "9"), shardJSON(1, 0, "10", "")))
	f.Add(uint8(1), `{"MillisBehindLatest":1,"NextShardIterator":"x","Records":[{"SequenceNumber":"1","ApproximateArrivalTimestamp":1,"Data":"YQ=="}]}`)
	f.Add(uint8(2), awsmodel.Event("SubscribeToShardEvent", input{"MillisBehindLatest": 0, "ContinuationSequenceNumber": "1"}))
	f.Add(uint8(2), "\xff\xff\xff\xff\x00\x00\x00\x00")
	f.Fuzz(func(t *testing.T, which uint8, reply string) {
		simulate(t, func(t *testing.T, k *model) {
			k.Reply([]string{"ListShards", "GetRecords", "SubscribeToShard"}[which%3], reply)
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
