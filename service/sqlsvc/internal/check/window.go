package check

import (
	"maps"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
)

// namedWindows holds the entries of a WINDOW clause, each completed from its base.
type namedWindows map[string]syntax.Window

func (c *checker) namedWindows(clause []syntax.NamedWindow) namedWindows {
	named, seen := namedWindows{}, nameSet{}
	for _, entry := range clause {
		c.spend(entry.Name, 1)
		seen.add("window", entry.Name)
		named[entry.Name.Text] = named.complete(*entry.Window)
	}
	return named
}

// complete returns w with the clauses that it inherits from the window that it names.
func (named namedWindows) complete(w syntax.Window) syntax.Window {
	if w.Base.Text == "" {
		return w
	}
	base, ok := named[w.Base.Text]
	if !ok {
		panic(notFound("window", w.Base, slices.Sorted(maps.Keys(named))))
	}
	if w.Partition != nil && base.Partition != nil || w.OrderBy != nil && base.OrderBy != nil || w.Frame != nil && base.Frame != nil {
		panic(syntax.Errorf(w, "a window cannot override a clause of window %s", syntax.Quote(w.Base.Text)))
	}
	if w.Partition == nil {
		w.Partition = base.Partition
	}
	if w.OrderBy == nil {
		w.OrderBy = base.OrderBy
	}
	if w.Frame == nil {
		w.Frame = base.Frame
	}
	return w
}

func (c *checker) frame(w syntax.Window) plan.Frame {
	for _, key := range w.OrderBy {
		c.spend(key.Expr, 1)
		if ref, ok := key.Expr.(*syntax.Reference); !ok || key.Descending || ref.Parts[len(ref.Parts)-1].Text != rowTime {
			panic(syntax.Errorf(key.Expr, "a window is always ordered by ROWTIME; to use a time from the data, select it AS ROWTIME in a sub-query"))
		}
	}
	switch f := w.Frame; {
	case f == nil || f.Unbounded:
		return plan.Frame{Kind: plan.Unbounded}
	case f.Rows && f.Preceding == nil:
		return plan.Frame{Kind: plan.Rows}
	case f.Rows:
		return plan.Frame{Kind: plan.Rows, Size: int64(c.integer("the size of a ROWS window", f.Preceding, 0, maxWindowRows))}
	case f.Preceding == nil:
		return plan.Frame{Kind: plan.Range}
	default:
		return plan.Frame{Kind: plan.Range, Size: c.duration("the size of a RANGE window", f.Preceding, 0)}
	}
}

// slidingWindow holds the calls whose OVER clauses are equal.
type slidingWindow struct {
	callSet
	partition []*expr.Expr
	frame     plan.Frame
}

func (s scope) slidingWindow(over *syntax.Window) *slidingWindow {
	spec := s.block.named.complete(*over)
	if spec.Frame != nil && spec.Frame.Following != nil {
		panic(syntax.Errorf(spec.Frame.Following, "a sliding window cannot have FOLLOWING; it ends at the current row"))
	}
	limitColumns(over, len(spec.Partition))
	s.clause = "PARTITION BY"
	w := &slidingWindow{partition: mapSlice(spec.Partition, s.key), frame: s.frame(spec)}
	for _, other := range s.block.windows {
		if other.frame == w.frame && slices.EqualFunc(other.partition, w.partition, expr.Equal) {
			return other
		}
	}
	s.addOperator(over, s.input.width()+s.block.placeholders)
	s.block.windows = append(s.block.windows, w)
	return w
}

// slide adds one stage for each distinct window.
func (b *selectBlock) slide() {
	if b.windows == nil {
		return
	}
	results := map[int]*expr.Expr{}
	for _, w := range b.windows {
		b.rows.node = &plan.Sliding{Input: b.rows.node, Partition: w.partition, Frame: w.frame, Calls: w.calls}
		w.emit(b.rows, results)
	}
	b.rewrite(func(e *expr.Expr) *expr.Expr {
		return plan.MapColumns(e, func(col *expr.Expr) *expr.Expr { return results[col.Index] })
	})
}
