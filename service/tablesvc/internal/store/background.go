package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/stream"
)

const (
	minPause = time.Second
	maxPause = 15 * time.Second
	// idleFactor keeps the search for work to about 5% of a core, however many tables there are.
	idleFactor = 20
	// tableSlice is how long one table's backfill or expiry runs before the next table's.
	tableSlice    = time.Second
	sweepInterval = temporaryLifetime / 2
	warnInterval  = time.Minute
)

// Run backfills indexes, expires items and watches destinations in the partitions that this node
// owns, until ctx ends. Every step is a conditional commit, so two nodes may safely overlap.
func (s *Store) Run(ctx context.Context) {
	u := &upkeep{store: s, pause: minPause, quietSince: time.Now()}
	jobs.Task{
		Schedule: func() time.Duration { return u.pause }, Run: u.run,
		Logger: s.cfg.Logger, Warning: "background work on tables is failing; will retry",
	}.Repeat(ctx)
}

// upkeep is what the background work remembers between passes.
type upkeep struct {
	store               *Store
	pause               time.Duration // before the next pass
	sweptAt, quietSince time.Time
}

// run makes a pass. It returns an error at most once in warnInterval, because an election is not worth a warning.
func (u *upkeep) run(ctx context.Context) error {
	if !u.store.cfg.KV.InUse() {
		return nil
	}
	began, now := time.Now(), u.store.cfg.Now()
	p := pass{sweep: now.Sub(u.sweptAt).Abs() >= sweepInterval}
	err := p.run(ctx, u.store)
	if p.sweep && !p.sweepFailed {
		u.sweptAt = now
	}
	if u.pause = min(max(idleFactor*time.Since(began), minPause), maxPause); p.more {
		u.pause = 0
	}
	if err != nil && time.Since(u.quietSince) < warnInterval {
		return nil
	}
	u.quietSince = began
	return err
}

// Captures returns the recent status of the destinations in the partitions that this node leads.
func (s *Store) Captures() []CaptureStatus {
	if all := s.captures.Load(); all != nil {
		return *all
	}
	return nil
}

// pass is one round of background work. An error in one table does not stop the others.
type pass struct {
	sweep, sweepFailed bool
	more               bool // work remains
	captures           []CaptureStatus
	err                error // the first one
}

func (p *pass) note(what string, err error) {
	if err != nil && p.err == nil && !isConflict(err) && !errors.Is(err, errStale) {
		p.err = fmt.Errorf("%s: %w", what, err)
	}
}

func (p *pass) run(ctx context.Context, s *Store) error {
	owner := jobs.Owner{KV: s.cfg.KV, Service: supervise.Tables}
	realms, err := s.Realms(ctx)
	p.note("list partitions", err)
	for _, realm := range realms {
		if session := s.Session(realm); owner.Owns(session.partition) {
			p.note(string(session.partition), p.partition(ctx, session))
		}
	}
	s.captures.Store(&p.captures)
	return p.err
}

func (p *pass) partition(ctx context.Context, s *Session) error {
	if p.sweep {
		if err := s.sweep(ctx); err != nil {
			p.sweepFailed = true
			p.note("delete old request tokens", err)
		}
	}
	// These rows are read before the tables. A destination that is enabled later deletes its row.
	draining, err := s.kv.Scan(ctx, s.partition, kv.Query{Range: kv.Prefix([]byte{spaceDraining})})
	if err != nil {
		return err
	}
	inUse := map[string]bool{}
	err = s.eachTableWithWork(ctx, func(t *Table) {
		if t.Captured() {
			inUse[t.Destination.Stream] = true
			p.note("check the destination of "+t.Name, p.watch(ctx, s, t))
		}
		p.note("backfill "+t.Name, p.backfill(ctx, s, t))
		p.note("expire items of "+t.Name, p.expire(ctx, s, t))
		s.Close()
	})
	if err != nil {
		return err
	}
	for _, row := range draining.Items {
		if !inUse[string(row.Key[1:])] {
			p.note("drain change records", s.drain(ctx, row))
		}
	}
	return nil
}

// eachTableWithWork visits the tables that have a destination, a time to live or an incomplete index.
func (s *Session) eachTableWithWork(ctx context.Context, visit func(*Table)) error {
	return eachPage(ctx, s.kv, s.partition, kv.Prefix([]byte{spaceWork}), func(rows []kv.Item) error {
		for _, row := range rows {
			if t, err := s.Describe(ctx, string(row.Key[1:])); err == nil {
				visit(t)
			} else if stream.CodeOf(err) != stream.CodeNotFound {
				return err
			}
		}
		return nil
	})
}

func (p *pass) watch(ctx context.Context, s *Session, t *Table) error {
	status, err := s.CaptureStatus(ctx, t)
	if err == nil {
		p.captures = append(p.captures, status)
	}
	return err
}

func (p *pass) backfill(ctx context.Context, s *Session, t *Table) (err error) {
	for began := time.Now(); t.backfilling() != nil; {
		if time.Since(began) >= tableSlice {
			p.more = true
			return nil
		}
		if err := s.backfill(ctx, t); err != nil {
			return err
		}
		if t, err = s.Describe(ctx, t.Name); err != nil {
			return err
		}
	}
	return nil
}

func (p *pass) expire(ctx context.Context, s *Session, t *Table) (err error) {
	if t.Expiry == nil {
		return nil
	}
	// The first page skips the storage engine's tombstones, so its time is not counted.
	next, err := s.expire(ctx, t.Name, nil)
	for began := time.Now(); next != nil && time.Since(began) < tableSlice; {
		next, err = s.expire(ctx, t.Name, next)
	}
	p.more = p.more || next != nil
	return err
}
