package plan

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/aggregate"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Scan emits the rows of a stream.
type Scan struct {
	Stream  int // an index into Script.Streams
	Name    string
	Columns []value.Column // for an input, this includes value.SourceColumns
}

// Table emits the rows of the reference table. It occurs only below Lookup.Table.
type Table struct {
	Columns []value.Column
}

// Values emits one or more constant rows. It occurs only below Lookup.Table.
type Values struct {
	Columns []value.Column
	Rows    [][]value.Value
}

// Filter emits the rows for which Condition is true.
type Filter struct {
	Input     Node
	Condition *expr.Expr
}

// Project emits one row of Exprs for each input row.
type Project struct {
	Input Node
	Exprs []*expr.Expr
	// Time is the TIMESTAMP of "AS ROWTIME", or nil to keep the input's time. If it is set, the
	// input's bounds say nothing about the output, and a NULL or decreasing time is a row error.
	Time *expr.Expr
}

// Union merges inputs of equal types in ROWTIME order.
type Union struct {
	Branches []Node
}

// Bucket cuts a stream into consecutive windows. A window closes when any term changes its value.
type Bucket struct {
	ByTime []TimeTerm
	// ByValue terms read columns, so only a row can change them. The window's results take that
	// row's time.
	ByValue []*expr.Expr
}

// TimeTerm is a monotonic function of ROWTIME alone, so a bound can change it, and a search finds
// the first time at which it will differ. The window's results take that time.
type TimeTerm struct {
	Expr *expr.Expr
	// IncludesEnd makes the results take the window's last millisecond instead, as CEIL requires.
	IncludesEnd bool
}

// Aggregate is GROUP BY. When a window closes, it emits Keys and then Calls for each group.
type Aggregate struct {
	Input  Node
	Keys   []*expr.Expr
	Calls  []Call
	Bucket Bucket
	Order  []SortKey // reads the emitted rows, and sorts those of one window
}

// Stagger is WINDOWED BY STAGGER. It emits Keys and then Calls, RangeMs after a key's first row.
type Stagger struct {
	Input   Node
	Keys    []*expr.Expr
	Calls   []Call
	RangeMs int64 // positive
}

// Sliding evaluates the calls that share one OVER window. It emits each input row at once, followed
// by Calls.
type Sliding struct {
	Input     Node
	Partition []*expr.Expr
	Frame     Frame
	Calls     []Call
}

// FrameKind says how a frame is measured.
type FrameKind uint8

// The kinds of frames. Each ends at the current row.
const (
	Range     FrameKind = iota // rows that are at most Size milliseconds older
	Rows                       // the current row and Size earlier ones
	Unbounded                  // all rows
)

// Frame is the extent of a sliding window, or of one side of a join.
type Frame struct {
	Kind FrameKind
	Size int64 // not negative
}

// Call is a call of an aggregate or analytic function. A FILTER clause has become part of Arg.
type Call struct {
	aggregate.Call
	Type    value.Type // of the result
	Arg     *expr.Expr // nil for COUNT(*)
	Default *expr.Expr // LAG's default, of the result's type, or nil
}

// Sort holds the rows of each window, and emits them in a stable order when it closes.
type Sort struct {
	Input  Node
	Bucket Bucket
	Keys   []SortKey
}

// SortKey is one term of ORDER BY. NULL is the lowest value.
type SortKey struct {
	Expr       *expr.Expr
	Descending bool
}

// Distinct emits a row at once, unless an earlier row of its window had the same Keys.
type Distinct struct {
	Input  Node
	Keys   []*expr.Expr
	Bucket Bucket // empty below Lookup.Table
}

// JoinKind says which rows a join emits.
type JoinKind uint8

// The kinds of joins.
const (
	Inner JoinKind = iota
	Left
	Right
	Full
	Exists // emits each left row once, followed by a BOOLEAN that says whether it has a match
)

// Match is the condition of a join. Two rows match if their keys are pairwise equal and not NULL,
// and Residual is true.
type Match struct {
	// Each side's keys read that side's rows. Equal keys have equal encodings (value.Append).
	LeftKeys, RightKeys []*expr.Expr
	Residual            *expr.Expr // reads the left columns followed by the right ones; nil means true
}

// Join joins two streams. It emits the left columns followed by the right ones.
type Join struct {
	Kind                  JoinKind // not Exists
	Left, Right           Node
	LeftFrame, RightFrame Frame // how long that side's rows are held; not Unbounded
	Match
}

// Lookup joins a stream, on the left, with a finite relation.
type Lookup struct {
	Kind  JoinKind // Inner, Left or Exists
	Input Node
	Table Node // built from Table, Values, Filter, Project, Distinct and Union
	Match
}

// TopK is TOP_K_ITEMS_TUMBLING. It emits the item and a BIGINT count.
type TopK struct {
	Input    Node
	Column   int
	K        int
	WindowMs int64
}

// CountDistinct is COUNT_DISTINCT_ITEMS_TUMBLING. It emits one BIGINT.
type CountDistinct struct {
	Input    Node
	Column   int
	WindowMs int64
}

// Forest is RANDOM_CUT_FOREST. It emits each input row, followed by a DOUBLE score and, if Explain
// is set, a VARCHAR explanation.
type Forest struct {
	Input                                     Node
	Features                                  []Feature
	Trees, SampleSize, TimeDecay, ShingleSize int
	Explain, Directionality                   bool
}

// Hotspots is HOTSPOTS. It emits each input row, followed by a VARCHAR result.
type Hotspots struct {
	Input      Node
	Features   []Feature
	WindowSize int
	Radius     float64
	MinPoints  int
}

// Feature is an integer, REAL or DOUBLE column that a learning function uses.
type Feature struct {
	Name   string
	Column int
}

// GroupRank is GROUP_RANK. It emits the rows of each ROWTIME, followed by an INTEGER rank.
type GroupRank struct {
	Input            Node
	Column           int
	Descending       bool  // the largest value has rank 1
	OutputDescending bool  // rank 1 is emitted last
	MaxIdleMs        int64 // 0 for no limit
	Limit            int   // of the rows emitted for one ROWTIME; 0 for no limit
}
