package poller

import (
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/stream"
)

const retentionResult = "retention period"

func TestRecordThatExpiresWhileFailingIsReported(t *testing.T) {
	simulate(t, func(w *world) {
		w.handle(failOn("X"))
		w.put("X")
		w.skip(24*time.Hour - 10*time.Second)
		w.put("a")
		m := w.connect(func(s *mapping.Spec) { s.BatchSize = 1 })
		p, stop := w.start("a")
		w.expect(25, "(X )+a")
		if stop(); p.tasks[m.UUID].counters.gaps.Load() != 1 {
			w.t.Error("the gap was not counted once")
		}

		w.start("b")
		w.put("b")
		w.expect(2, "b")
		w.expectProgress(m, false, retentionResult)
		w.expectProgress(w.update(m, func(*mapping.Settings) {}), false, mapping.ResultOK)
	})
}

func TestRecordsThatExpireWhileStoppedAreReported(t *testing.T) {
	for unread, want := range map[string]string{"": mapping.ResultOK, "bc": retentionResult} {
		simulate(t, func(w *world) {
			w.put("a")
			m := w.connect(func(s *mapping.Spec) { s.Parallelization = 2 })
			_, stop := w.start("a")
			w.expect(2, "a")
			if stop(); unread != "" {
				w.put(unread)
			}
			w.skip(25 * time.Hour)
			w.start("a")
			w.expect(2, "")
			w.put("d")
			w.expect(2, "d")
			w.expectProgress(m, false, want)
		})
	}
}

func TestQuietShardAndReplayAreNotReported(t *testing.T) {
	simulate(t, func(w *world) {
		w.put("a")
		m := w.connect(nil)
		_, stop := w.start("a")
		w.expect(2, "a")
		for range 2 {
			w.skip(13 * time.Hour)
			w.expect(65, "")
		}
		stop()
		w.Create("other", 6) // its records take positions in the same Raft group
		w.Put("other", strings.Split("abcdefghijklmnopqrstuvwxyz", "")...)
		w.put("a")
		w.start("b")
		w.expect(2, "a")
		w.expectProgress(m, false, mapping.ResultOK)
		w.Must(w.Broker.ResetConsumerGroup(w.t.Context(), "s", m.Group(), stream.From{Kind: stream.TrimHorizon}, nil))
		w.expect(10, "a")
		w.expectProgress(m, false, mapping.ResultOK)
	})
}

func TestRecordsThatExpireBeforeTheFirstReadAreReported(t *testing.T) {
	for _, c := range []struct{ start, unread, want string }{
		{mapping.Latest, "bc", retentionResult},
		{mapping.Latest, "", mapping.ResultOK},
		{mapping.TrimHorizon, "bc", mapping.ResultOK}, // it asks for the oldest record that is left
	} {
		simulate(t, func(w *world) {
			w.put("a")
			m := w.connect(func(s *mapping.Spec) { s.Start = c.start })
			if c.unread != "" {
				w.put(c.unread)
			}
			w.skip(25 * time.Hour)
			w.put("d")
			w.start("a")
			w.expect(2, "d")
			w.expectProgress(m, false, c.want)
		})
	}
}

func TestClosedShardThatExpiresIsReportedUnlessFinished(t *testing.T) {
	for finished, want := range map[bool]string{true: mapping.ResultOK, false: retentionResult} {
		simulate(t, func(w *world) {
			m := w.connect(nil)
			_, stop := w.start("a")
			if w.expect(2, ""); !finished {
				stop()
			}
			w.put("a")
			_, err := w.Broker.UpdateShardCount(w.t.Context(), "s", 2)
			w.Must(err)
			w.expect(10, "a?")
			w.skip(13 * time.Hour)
			w.expect(65, "")
			stop()
			w.skip(13 * time.Hour)
			w.put("b")
			w.start("b")
			w.expect(40, "b")
			w.expectProgress(m, false, want)
		})
	}
}

// The parent is closed before the mapping gets its position, and its children have no records to lose.
func TestExpiryOfAnAlreadyClosedParentIsReportedIfItWasWanted(t *testing.T) {
	for name, c := range map[string]struct {
		start        string
		startsAfter  time.Duration // the record in the parent
		createdAfter time.Duration
		replay       bool
		want         string
	}{
		"timestamp in the parent":   {mapping.AtTimestamp, 0, 5 * time.Hour, false, retentionResult},
		"timestamp after its end":   {mapping.AtTimestamp, time.Hour, 5 * time.Hour, false, mapping.ResultOK},
		"expired before the create": {mapping.AtTimestamp, 0, 25 * time.Hour, false, mapping.ResultOK},
		"latest":                    {mapping.Latest, 0, 5 * time.Hour, false, mapping.ResultOK},
		"replay from the parent":    {mapping.Latest, 0, 5 * time.Hour, true, retentionResult},
		"replay after its expiry":   {mapping.Latest, 0, 25 * time.Hour, true, mapping.ResultOK},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				startMs := w.now().Add(c.startsAfter).UnixMilli()
				w.put("a")
				_, err := w.Broker.UpdateShardCount(w.t.Context(), "s", 2)
				w.Must(err)
				w.expect(10, "")
				w.skip(c.createdAfter)
				m := w.connect(func(s *mapping.Spec) {
					if s.Start = c.start; c.start == mapping.AtTimestamp {
						s.StartMs = startMs
					}
				})
				if w.expect(5, ""); c.replay {
					w.Must(w.Broker.ResetConsumerGroup(w.t.Context(), "s", m.Group(), stream.From{Kind: stream.AtTimestamp, TimestampMs: startMs}, nil))
				}
				w.skip(20 * time.Hour)
				w.put("b")
				w.start("a")
				w.expect(40, "b")
				w.expectProgress(m, false, c.want)
			})
		})
	}
}

func TestParentThatExpiredBeforeTheRetentionWasRaisedIsNotReported(t *testing.T) {
	simulate(t, func(w *world) {
		w.put("a")
		_, err := w.Broker.UpdateShardCount(w.t.Context(), "s", 2)
		w.Must(err)
		w.expect(10, "")
		w.skip(30 * time.Hour)
		w.Must(w.Broker.SetRetention(w.t.Context(), "s", 168, broker.RetentionIncrease))
		w.expect(10, "")
		m := w.connect(func(s *mapping.Spec) { s.Start, s.StartMs = mapping.AtTimestamp, 1 })
		w.put("b")
		w.start("a")
		w.expect(40, "b")
		w.expectProgress(m, false, mapping.ResultOK)
	})
}

func TestRecordsAfterAPastTimestampThatLeftTheDiskAreReported(t *testing.T) {
	simulate(t, func(w *world) {
		w.put("x")
		w.skip(time.Minute)
		startMs := w.now().UnixMilli()
		w.put("a")
		w.skip(20 * time.Hour)
		m := w.connect(func(s *mapping.Spec) { s.Start, s.StartMs = mapping.AtTimestamp, startMs })
		w.expect(65, "")
		w.skip(10 * time.Hour)
		w.expect(130, "")
		w.put("b")
		w.start("a")
		w.expect(2, "b")
		w.expectProgress(m, false, retentionResult)
	}, func(c *broker.Config) { c.TrimAfterClockJump = true })
}
