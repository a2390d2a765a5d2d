package operator

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// A table that has outgrown the processor's cache costs each row two memory reads, one after the
// other. So before a few input rows are processed, their groups are read in tight loops, in which
// the processor overlaps the reads. This changes no state.
const (
	prefetchRows    = 32
	minPrefetchKeys = 4096
)

// lineage says that an operator receives every row of a stream, and where its columns come from.
// The zero value says nothing.
type lineage struct {
	stream  *stream
	columns []int // positions in the stream, or -1 for a computed column
}

func lineageOf(s *stream, width int) lineage {
	l := lineage{stream: s, columns: make([]int, width)}
	for i := range l.columns {
		l.columns[i] = i
	}
	return l
}

func (l lineage) project(exprs exprList) lineage {
	projected := lineage{stream: l.stream, columns: make([]int, len(exprs))}
	for i, e := range exprs {
		if projected.columns[i] = -1; l.stream != nil && e.eval == nil {
			projected.columns[i] = l.columns[e.column]
		}
	}
	return projected
}

// prefetchFrom makes the table prefetch its groups, if its key consists of columns of an input.
func (t *groupTable) prefetchFrom(in port) {
	source := in.lineage.project(t.key.exprs)
	if source.stream == nil || !source.stream.Input || slices.Contains(source.columns, -1) {
		return
	}
	var key []byte
	var hashes []uint32
	source.stream.prefetchers = append(source.stream.prefetchers, func(rows []value.Row) {
		if t.keys.Len() < minPrefetchKeys {
			return
		}
		hashes = hashes[:0]
		for _, row := range rows {
			key = key[:0]
			for _, column := range source.columns {
				key = value.Append(key, row.Values[column])
			}
			hashes = append(hashes, state.Hash(key))
		}
		t.prefetch(t.keys.Prefetch(hashes))
	})
}

func (t *groupTable) prefetch(ids []uint32) {
	for _, c := range t.calls {
		c.Prefetch(ids)
	}
}
