package repair

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// startDelay keeps the scrubber away from a node that is catching up. It also separates retries.
	startDelay = 5 * time.Minute
	// minScrubRate, in bytes per second, finishes a small store early.
	minScrubRate = 1 << 20
	// saveProgressEvery bounds the work that a crash repeats.
	saveProgressEvery = time.Minute
)

// scrubLoop begins a paced pass once per period.
func (s *Service) scrubLoop(ctx context.Context) {
	period := s.cfg.ScrubPeriod
	for retry.Sleep(ctx, min(startDelay, period/10)) {
		at, now := s.ledger.Progress(), s.cluster.NowMs()
		age := time.Duration(now-at.BegunMs) * time.Millisecond // negative if the clock was set back
		if !at.Running {
			if 0 <= age && age < period {
				continue
			}
			at, age = ledger.Progress{BegunMs: now, EndedMs: at.EndedMs, Running: true}, 0
		}
		// A pass aims at three quarters of the period. One that is late, after downtime, hurries only so much.
		if err := s.scrub(ctx, at, max(period/4*3-max(age, 0), period/4)); err != nil && ctx.Err() == nil {
			s.log.Warn("the scrubber cannot finish its pass; will retry", "error", err)
			if age > period { // an object store that stays down must not keep the disk from being read again
				s.ledger.SetProgress(ledger.Progress{EndedMs: at.EndedMs})
			}
		}
	}
}

// scrub continues a pass at the rate that finishes it within a time.
func (s *Service) scrub(ctx context.Context, from ledger.Progress, within time.Duration) error {
	p, saved := &pass{s: s, at: from}, time.Now()
	due := time.Now() // when the bytes so far may have been read
	p.pace = func(bytes int) error {
		rate := max(minScrubRate, float64(p.total.Load())/within.Seconds())
		if earliest := time.Now().Add(-time.Second); due.Before(earliest) {
			due = earliest // a delay is not made up for in one burst
		}
		due = due.Add(time.Duration(float64(bytes) / rate * float64(time.Second)))
		if wait := time.Until(due); wait > 50*time.Millisecond {
			return retry.Wait(ctx, wait)
		}
		return ctx.Err()
	}
	p.step = func() {
		if time.Since(saved) >= min(saveProgressEvery, within/10) {
			saved = time.Now()
			s.ledger.SetProgress(p.at)
		}
	}
	err := p.run(ctx)
	if err == nil {
		p.at = ledger.Progress{BegunMs: from.BegunMs, EndedMs: s.cluster.NowMs()}
	}
	s.ledger.SetProgress(p.at)
	return err
}
