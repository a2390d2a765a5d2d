package engine

import (
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/operator"
	"github.com/runnel-io/runnel/stream"
)

// termBytes is about the most that a term of the expanded code takes in a Program and an Instance together.
// TestCodeMemoryIsNotUnderestimated checks it.
const termBytes = 512

// Reserve is told how much memory the code compiled so far needs, and reports whether it may have it.
type Reserve func(totalBytes int64) bool

// ErrNoMemory is the error of a compilation that its Reserve has stopped.
var ErrNoMemory = stream.Errorf(stream.CodeLimitExceeded,
	"the compiled code does not fit into the node's memory for SQL; use fewer columns or pumps, stop other applications or queries, or %s", memory.Remedy)

// Metered returns a catalog with which Compile and CompileQuery reserve memory while the code expands.
// Short code can stand for a large plan, so its size is not known before.
func Metered(c Catalog, reserve Reserve) Catalog {
	c.OnGrowth = func(terms int) {
		if !reserve(int64(terms) * termBytes) {
			panic(operator.Abort{Err: ErrNoMemory})
		}
	}
	return c
}
