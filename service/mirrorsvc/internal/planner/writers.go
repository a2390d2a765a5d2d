package planner

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

// write is an output of a standby, such as a SQL application, that reads or writes one of the mirror's copies.
type write struct {
	by       string             // the kind and name of the standby
	from, to *definition.Stream // nil for a stream that the mirror does not copy
	local    string             // the full name of the output
}

func (p *planner) writes(ctx context.Context, m *definition.Mirror) (all []write, _ error) {
	for _, kind := range slices.Sorted(maps.Keys(p.env.Mirrored)) {
		writer, ok := p.env.Mirrored[kind].(mirrored.Writer)
		if !ok {
			continue
		}
		some, err := writer.Writes(ctx)
		if err != nil {
			return nil, err
		}
		for _, one := range some {
			w := write{by: kind + " " + one.Name, local: one.To}
			for i, st := range m.Streams {
				if st.Copy == one.From {
					w.from = &m.Streams[i]
				}
				if p.store.LocalName(m, st.Name) == one.To {
					w.to = &m.Streams[i]
				}
			}
			// The original of a standby whose input is gone writes nothing more.
			if w.from != nil && !w.from.DeletedAtSource() || w.from == nil && w.to != nil && mirrored.StateOf(p.env.Broker, one.From) == mirror.Copying {
				all = append(all, w)
			}
		}
	}
	return all, nil
}

// switches reports whether the promotion stops a stream, which may be nil, at the source.
func switches(st *definition.Stream) bool { return st != nil && st.Stop == nil }

// checkWriters returns an error if the promotion would separate a writer from its output, or if no order of
// stopping the streams lets every writer finish.
func (p *planner) checkWriters(ctx context.Context, m *definition.Mirror) error {
	all, err := p.writes(ctx, m)
	if err != nil {
		return err
	}
	var unordered []write
	for _, w := range all {
		switch id := p.env.Broker.Incarnation(w.local); {
		case switches(w.from) && switches(w.to):
			unordered = append(unordered, w)
		case switches(w.to) && w.from == nil:
			return fmt.Errorf("%s writes to stream %s, but another mirror copies its input; stop it at the source, and start it here after both promotions", w.by, w.to.Name)
		case switches(w.to):
			return fmt.Errorf("%s would stay at the source, and could no longer write to stream %s; promote stream %s too, or stop it at the source", w.by, w.to.Name, w.from.Name)
		case switches(w.from) && (id == 0 || mirrored.StateOf(p.env.Broker, id) != mirror.Writable):
			return fmt.Errorf("%s writes to stream %s, which would not be writable in this cluster; promote that stream too, create it here, or stop the writer at the source", w.by, w.local)
		}
	}
	for len(unordered) > 0 {
		written := map[*definition.Stream]bool{}
		for _, w := range unordered {
			written[w.to] = true
		}
		rest := slices.DeleteFunc(slices.Clone(unordered), func(w write) bool { return !written[w.from] })
		if len(rest) == len(unordered) {
			return fmt.Errorf("%s reads stream %s, which is fed by a cycle of streams, so its output cannot be drained; stop the writers of the cycle at the source", rest[0].by, rest[0].from.Name)
		}
		unordered = rest
	}
	return nil
}

// awaitWriters returns nil once the resources that write to the source's stream have stopped and delivered
// their output. They stop with the streams that they read, which other followers drain.
func (f *follower) awaitWriters(ctx context.Context) error {
	if f.remote.Role.State == mirror.Stopped {
		return nil
	}
	m := f.current()
	all, err := f.writes(ctx, m)
	if err != nil {
		return err
	}
	for _, w := range all {
		if !switches(w.from) || w.to == nil || w.to.Name != f.name || f.store.Copy(m, w.from.Name) == nil {
			continue
		}
		err := f.source.Runnel.StopStandby(ctx, mirror.Stream{Name: w.from.Name, Identity: w.from.Identity})
		if definition.HasCode(err, stream.CodeInUse) {
			return wait(w.by + " to stop")
		}
		if err != nil && !definition.HasCode(err, stream.CodeNotFound) {
			return err
		}
	}
	return nil
}
