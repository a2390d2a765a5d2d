package kinesissource

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// Readers of any source that keeps the promises of the API return each record once and in order, raise no false
// alarm, and never claim that a shard is complete beyond a record of its own or of a descendant.
func TestReadersFollowAnyKinesis(t *testing.T) {
	first := testenv.Seed(t)
	for seed := first; seed != first+uint64(testenv.Size(25, 500)); seed++ {
		o := awsmodel.Wild(seed)
		simulateWith(t, o, func(t *testing.T, f *model) {
			defer func() {
				if t.Failed() {
					t.Logf("the model has %+v", o)
				}
			}()
			rng := rand.New(rand.NewPCG(seed, 3))
			for _, pause := range []time.Duration{30 * 24 * time.Hour, 30 * time.Hour, time.Hour, time.Hour} {
				f.churn(rng)
				time.Sleep(pause)
			}
			s := f.source(Config{Consumer: []string{"", "mirror"}[rng.IntN(2)], CreatedMs: time.Now().UnixMilli()})
			done := make(chan struct{})
			var running sync.WaitGroup
			for i, sh := range f.Shards() {
				if !sh.Expired {
					running.Go(func() { f.follow(s, i, rand.New(rand.NewPCG(seed, uint64(i))), done, o.Disorder) })
				}
			}
			for range 3 {
				time.Sleep(time.Duration(rng.IntN(20)) * time.Second)
				f.churn(rng)
			}
			close(done)
			running.Wait()
		})
	}
}

// churn puts some records, and may split or merge shards.
func (f *model) churn(rng *rand.Rand) {
	for range rng.IntN(25) {
		f.Put(fmt.Sprint(rng.Int()), []byte(fmt.Sprint(rng.Int())))
	}
	open := f.Open()
	switch i := rng.IntN(len(open)); rng.IntN(3) {
	case 0:
		f.Split(open[i])
	case 1:
		if i > 0 {
			f.Merge(open[i-1], open[i])
		}
	}
}

// follow reads a shard as a copier does, with restarts, until it has all that was put before done was closed.
func (f *model) follow(s *Source, index int, rng *rand.Rand, done chan struct{}, disorder time.Duration) {
	t, next := f.t, f.Shards()[index].Trimmed
	var r *reader
	var last mirror.Place
	var completeMs, resumeMs int64
	drop := func() {
		if r != nil {
			r.Close()
		}
		r = nil
	}
	defer drop()
	for deadline := time.Now().Add(2 * time.Hour); time.Now().Before(deadline); {
		if r == nil {
			d, err := s.Describe(t.Context(), "orders")
			if err != nil {
				continue
			}
			r = s.Open(d, uint32(index), last, &f.memory).(*reader)
			r.ResumeFrom(resumeMs)
		}
		page, err := r.Next(t.Context())
		if err != nil && !stream.CodeOf(err).Retryable() || page.Expired != nil {
			t.Errorf("shard %d: got the gap %+v and the error %v", index, page.Expired, err)
			return
		}
		shards := f.Shards()
		want := shards[index].Records
		for _, got := range page.Records {
			if next == len(want) || got.Number != want[next].Number || got.ArrivedMs != want[next].Arrived.UnixMilli() ||
				got.PartitionKey != want[next].PartitionKey || !slices.Equal(got.Data, want[next].Data) || got.Position != 0 {
				t.Errorf("shard %d: record %d of %d is %+v", index, next, len(want), got)
				return
			}
			next, last = next+1, placeOf(got)
		}
		completeMs, resumeMs = max(completeMs, page.CompleteMs), max(resumeMs, r.expiry.readToMs)
		if late, ok := firstUnread(shards, index, next); ok && late.Arrived.Add(disorder).UnixMilli() < completeMs {
			t.Errorf("shard %d is said to be complete up to %d, before %+v", index, completeMs, late)
			return
		}
		select {
		case <-done:
			if next == len(f.Shards()[index].Records) && page.CaughtUp && f.Shards()[index].End == "" {
				return
			}
		default:
		}
		if page.Ended {
			if next != len(want) || shards[index].End == "" {
				t.Errorf("shard %d ended after %d of %d records", index, next, len(want))
			}
			return
		}
		if err != nil && !r.Resumable() || len(page.Records) > 0 && rng.IntN(4) == 0 {
			drop()
		}
	}
	t.Errorf("shard %d is stuck at record %d", index, next)
}

// firstUnread returns the earliest of a shard's records from next on, and of the records of its descendants.
func firstUnread(shards []awsmodel.Shard, index, next int) (first awsmodel.Record, ok bool) {
	family, unread := []int{index}, slices.Clone(shards[index].Records[next:])
	for i, sh := range shards {
		if slices.ContainsFunc(sh.Parents, func(parent int) bool { return slices.Contains(family, parent) }) {
			family, unread = append(family, i), append(unread, sh.Records...)
		}
	}
	if len(unread) == 0 {
		return first, false
	}
	return slices.MinFunc(unread, func(a, b awsmodel.Record) int { return a.Arrived.Compare(b.Arrived) }), true
}
