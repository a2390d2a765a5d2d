package nodetest

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/verify"
)

// alteredSource changes what a source returns.
type alteredSource struct {
	mirror.Source
	stream  func(*mirror.Stream)
	records func([]mirror.Record) []mirror.Record
}

func (s alteredSource) Describe(ctx context.Context, name string) (mirror.Stream, error) {
	described, err := s.Source.Describe(ctx, name)
	if s.stream != nil && err == nil {
		s.stream(&described)
	}
	return described, err
}

func (s alteredSource) Open(of mirror.Stream, shard uint32, after mirror.Place, budget mirror.Budget) mirror.Reader {
	return alteredReader{s.Source.Open(of, shard, after, budget), s.records}
}

type alteredReader struct {
	mirror.Reader
	records func([]mirror.Record) []mirror.Record
}

func (r alteredReader) Next(ctx context.Context) (mirror.Page, error) {
	page, err := r.Reader.Next(ctx)
	if r.records != nil && len(page.Records) > 0 {
		page.Records = r.records(page.Records)
	}
	return page, err
}

func (s *site) compareWith(source mirror.Source) verify.Report {
	s.t.Helper()
	report, err := verify.Stream(s.ctx, s.broker(), "s", source, "s", memory.NewShare(1<<20))
	s.check(err)
	return report
}

func TestVerifyFindsEveryKindOfDifference(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		a.put("s", 5)
		b.mirror("m", a, "s")
		w.awaitEqual(a, b, "s")
		source := a.asSource()
		type records = []mirror.Record
		for i, c := range []struct {
			want  string
			alter func(records) records
		}{
			{"differ", func(r records) records { r[2].Data = []byte("x"); return r }},
			{"differ", func(r records) records { r[2].PartitionKey += "x"; return r }},
			{"differ", func(r records) records { r[2].ArrivedMs++; return r }},
			{"differ", func(r records) records { r[2].Number = "7"; return r }},
			{"the source lacks", func(r records) records { return r[1:] }},
			{"the source lacks", func(r records) records { return r[:4] }},
			{"the copy lacks", func(r records) records { return slices.Insert(r, 2, r[2]) }},
		} {
			report := b.compareWith(alteredSource{Source: source, records: c.alter})
			if got := report.Shards[0]; report.Equal() || !strings.Contains(got.Problem, c.want) || got.Source.Checksum == got.Copy.Checksum {
				t.Errorf("case %d: got %+v, want %q", i, got, c.want)
			}
		}
		for want, alter := range map[string]func(*mirror.Stream){
			"ranges differ":            func(s *mirror.Stream) { s.Shards[0].Range.End.Lo-- },
			"parent shards differ":     func(s *mirror.Stream) { s.Shards[0].Parent = 7 },
			"does not have this shard": func(s *mirror.Stream) { s.Shards = nil },
		} {
			if got := b.compareWith(alteredSource{Source: source, stream: alter}).Shards[0]; !strings.Contains(got.Problem, want) {
				t.Errorf("got %+v, want %q", got, want)
			}
		}
	})
}

func TestVerifyAllowsGrowthExpiryAndPromotion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		a.put("s", 5)
		b.mirror("m", a, "s")
		w.awaitEqual(a, b, "s")
		w.skip(12 * time.Hour)
		a.rescale("s", 2)
		a.put("s", 20)
		w.awaitEqual(a, b, "s")
		source := a.asSource()
		want := func(from mirror.Source, records, expired uint64, pending bool) {
			t.Helper()
			var sum verify.Shard
			for _, s := range b.compareWith(from).Shards {
				if s.Problem != "" || s.Source != s.Copy {
					t.Errorf("got %+v", s)
				}
				sum.Copy.Records, sum.Expired, sum.Pending = sum.Copy.Records+s.Copy.Records, sum.Expired+s.Expired, sum.Pending || s.Pending
			}
			if sum.Copy.Records != records || sum.Expired != expired || sum.Pending != pending {
				t.Errorf("got %+v, want %d records, %d expired, pending %v", sum, records, expired, pending)
			}
		}
		want(source, 25, 0, false)
		want(alteredSource{Source: source, stream: func(*mirror.Stream) { // both grow during the comparison
			a.put("s", 10)
			w.awaitEqual(a, b, "s")
		}}, 25, 0, true)

		b.promote("m", true)
		a.rescale("s", 4)
		b.put("s", 3)
		b.rescale("s", 1)
		b.put("s", 3)
		want(source, 35, 0, false)

		w.check(b.client.SetRetention(w.ctx, "s", 48))
		w.check(errOf(b.client.WaitActive(w.ctx, "s")))
		w.skip(13 * time.Hour)
		want(source, 30, 5, false)
		w.skip(13 * time.Hour) // whole shards have expired
		want(source, 0, 35, false)

		a.put("s", 3) // by a producer that has not moved
		report, missed := b.compareWith(source), uint64(0)
		for _, s := range report.Shards {
			missed += s.Source.Records - s.Copy.Records
		}
		if report.Equal() || missed != 3 {
			t.Errorf("got %+v", report)
		}
	})
}
