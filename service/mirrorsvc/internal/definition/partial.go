package definition

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/internal/formatgate"
)

// partialVersion is the format version that has partial promotions, dropped streams and watches. An older
// node would promote the whole mirror, and would copy a stream again that has left it.
const partialVersion = formatgate.Version7

// RequirePartial returns an error that names the feature unless all nodes can handle streams one by one.
func (s *Store) RequirePartial(ctx context.Context, feature string) error {
	return s.env.Broker.Cluster().RequireVersion(ctx, partialVersion, feature)
}

// Partial reports whether the promotion covers only some streams.
func (p *Promotion) Partial() bool { return len(p.Streams) > 0 }

// Covers reports whether the promotion includes a stream.
func (p *Promotion) Covers(name string) bool {
	_, found := slices.BinarySearch(p.Streams, name)
	return found || !p.Partial()
}

// Includes reports whether the promotion covers all streams of another.
func (p *Promotion) Includes(other *Promotion) bool {
	return !p.Partial() || other.Partial() && !slices.ContainsFunc(other.Streams, func(name string) bool { return !p.Covers(name) })
}

// Ended reports whether the mirror will never copy again.
func (m *Mirror) Ended() bool { return m.Phase.Committed() && !m.Promotion.Partial() }

// PhaseOf returns the phase of one stream.
func (m *Mirror) PhaseOf(st *Stream) Phase {
	switch {
	case st.Stopped(PromotedAlone):
		return Promoted
	case m.Promotion.Covers(st.Name):
		return m.Phase
	}
	return Following
}

// Promoting returns a view of the mirror with only the streams and lease tables of its promotion. The
// caller may modify the view's Streams.
func (m *Mirror) Promoting() *Mirror {
	view := *m
	view.Streams = slices.DeleteFunc(slices.Clone(m.Streams), func(st Stream) bool {
		return st.Stopped(PromotedAlone) || !m.Promotion.Covers(st.Name)
	})
	view.Spec.LeaseTables = slices.DeleteFunc(slices.Clone(m.Spec.LeaseTables), func(table string) bool {
		_, name, named := strings.Cut(table, "=")
		return named && !m.Promotion.Covers(name)
	})
	return &view
}

// Left reports whether an operator has taken the stream out of the mirror. Its entry stays, so that no
// pattern selects it again.
func (s *Stream) Left() bool { return s.Stopped(PromotedAlone) || s.Stopped(Dropped) }

// Leave takes a stream out of the mirror, with the lease tables that belong only to it. They could no
// longer be copied, which would block the promotion of the other streams.
func (m *Mirror) Leave(st *Stream, why *Stop) {
	st.Stop = why
	m.Spec.LeaseTables = slices.DeleteFunc(slices.Clone(m.Spec.LeaseTables), func(table string) bool {
		_, name, named := strings.Cut(table, "=")
		own := name == st.Name || !named && len(m.Streams) == 1
		if own {
			st.LeaseTables = append(st.LeaseTables, table)
		}
		return own
	})
}

// Retry makes the mirror try a stopped or dropped stream again. Unless it has a copy, it starts anew.
func (m *Mirror) Retry(st *Stream, hasCopy bool) {
	m.Spec.LeaseTables = slices.Concat(m.Spec.LeaseTables, st.LeaseTables)
	if st.Stop, st.LeaseTables = nil, nil; !hasCopy {
		*st = Stream{Name: st.Name}
	}
}
