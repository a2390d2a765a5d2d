package planner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/leases"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/verify"
	"github.com/runnel-io/runnel/stream"
)

// secureCheckpoints copies the lease tables of a planned promotion, and returns an error unless every
// checkpoint of the streams that it covers resolves in the copy. It returns those checkpoints, from the tables of both sides.
// Until a Runnel source has been drained, a checkpoint may be ahead.
func (p *planner) secureCheckpoints(ctx context.Context, m *definition.Mirror) (all []leases.Checkpoint, _ error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	known := map[string][]leases.Checkpoint{}
	for _, table := range m.Spec.LeaseTables {
		result, _, err := p.copyTable(ctx, m, p.source, table)
		if err != nil && !errors.Is(err, leases.ErrMoved) {
			return nil, err
		}
		cfg, err := p.LeaseCopy(ctx, m, p.source, table)
		if err != nil {
			return nil, err
		}
		local, err := leases.ReadLocal(ctx, cfg)
		if err != nil {
			return nil, err
		}
		known[table] = append(result.Checkpoints, local.Checkpoints...)
		all = append(all, known[table]...)
	}
	final := m.Phase == definition.Draining || m.Runnel == nil
	return all, eachStream(ctx, m.Promoting(), func(ctx context.Context, st *definition.Stream) error {
		local := p.store.Copy(m, st.Name)
		if local == nil || st.Stop != nil { // a stopped copy will never get further
			return nil
		}
		resolver := verify.NewResolver(p.env.Broker, local)
		for _, table := range m.Spec.LeaseTables {
			name, _, _ := strings.Cut(table, "=")
			result, err := resolver.Leases(ctx, m, st.Name, "lease table "+name, known[table])
			if err != nil {
				return err
			}
			if err := unresolved(final, result); err != nil {
				return fmt.Errorf("%w; if that lasts, correct or delete the lease", err)
			}
		}
		if m.Phase != definition.Draining {
			return nil
		}
		return p.proveStandby(ctx, m, st, local, resolver)
	})
}

// outnumberCheckpoints raises the number prefix of each copy that has a checkpoint with more digits than any number
// that the copy has seen. Such a checkpoint's record has expired, and the promoted stream would reject it.
//
// A prefix cannot be lowered, and the copy rejects foreign numbers above it. So this must be the last step before a
// promotion commits. Only shards with foreign numbers count: the others are from a Runnel, also if it is read through the
// Kinesis API, and a prefix would change their numbers.
func (p *planner) outnumberCheckpoints(ctx context.Context, m *definition.Mirror, all []leases.Checkpoint) error {
	return eachStream(ctx, m, func(ctx context.Context, st *definition.Stream) error {
		local := p.store.Copy(m, st.Name)
		if len(all) == 0 || local == nil || st.Stop != nil {
			return nil
		}
		foreign, digits, err := p.foreignNumbers(ctx, local)
		if err != nil {
			return err
		}
		var longest leases.Checkpoint
		for _, c := range all {
			if c.Stream == st.Name && foreign[c.Shard] && c.HasNumber() && !c.HeldBack && mirror.CompareNumbers(c.Value, longest.Value) > 0 {
				longest = c
			}
		}
		if len(longest.Value) <= digits {
			return nil
		}
		prefix, ok := mirror.PrefixAbove(longest.Value)
		if !ok {
			return fmt.Errorf("the checkpoint of lease %.200q leaves no room for greater sequence numbers; correct or delete the lease", longest.Lease)
		}
		return p.env.Broker.Mirrors().(mirror.Numbering).RaiseNumberPrefix(ctx, local.ID, prefix)
	})
}

// foreignNumbers returns the shards of a copy that have foreign numbers, and the length of the longest that it knows.
func (p *planner) foreignNumbers(ctx context.Context, local *definition.Copy) (shards map[uint32]bool, digits int, _ error) {
	described, err := p.env.Broker.Mirrors().Describe(ctx, local.Name)
	if err != nil {
		return nil, 0, err
	}
	shards = map[uint32]bool{}
	for _, sh := range described.Shards {
		shards[sh.Index] = sh.StartNumber != ""
		digits = max(digits, len(sh.StartNumber), len(sh.EndNumber))
	}
	progress, err := p.env.Broker.Mirrors().Progress(ctx, local.ID)
	for _, sh := range progress {
		digits = max(digits, len(sh.Copied.Number))
	}
	return shards, digits, err
}

// proveStandby compares the consumers of a drained stream. Its follower has ended, but applications may
// have read on at the source, so it applies their checkpoints once more if they differ.
func (p *planner) proveStandby(ctx context.Context, m *definition.Mirror, st *definition.Stream, local *definition.Copy, resolver *verify.Resolver) error {
	snapshot, err := p.source.Runnel.Snapshot(ctx, mirror.Stream{Name: st.Name, Identity: st.Identity})
	if definition.HasCode(err, stream.CodeNotFound) {
		return errSourceChanged
	} else if err != nil {
		return err
	}
	var s verify.Standby
	if s.Source, err = standby.ConsumersIn(snapshot); err != nil || len(s.Source) == 0 {
		return err
	}
	prove := func() (err error) {
		if s.Local, err = p.standby.Consumers(ctx, local.Name); err != nil {
			return err
		}
		results, err := resolver.Consumers(ctx, s)
		return cmp.Or(err, unresolved(true, results...))
	}
	for _, c := range s.Source {
		s.Mirrored = append(s.Mirrored, standby.Item{Kind: c.Kind, Name: c.Name})
	}
	if prove() == nil {
		return nil
	}
	report, err := p.standby.Apply(ctx, standby.Target{Stream: local.Name, Mirror: m.ID, Owner: m.Owner}, snapshot)
	if err = cmp.Or(err, report.Obstacle); err != nil {
		return err
	}
	s.Mirrored = report.Mirrored // a group that has already moved here keeps its own checkpoints
	return prove()
}

func unresolved(final bool, results ...verify.Checkpoints) error {
	for _, r := range results {
		if r.Problem != "" {
			return fmt.Errorf("%s: %s", r.Consumer, r.Problem)
		}
		if final && r.Pending > 0 {
			return fmt.Errorf("%s: %s", r.Consumer, r.Waiting)
		}
	}
	return nil
}
