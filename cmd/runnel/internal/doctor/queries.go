package doctor

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/internal/domain/duckdbcli"
)

func findDuckDB(name string) (duckdbcli.Program, error) {
	return duckdbcli.Find(context.Background(), name) // Find has its own timeout
}

// queries checks the program named by --duckdb. DuckDB is optional, so its absence is a failure only
// if the operator has changed that flag.
func (f *findings) queries(name string, m Machine) {
	const check = "queries"
	switch program, err := m.DuckDB(name); {
	case err != nil:
		problem, remedy, _ := strings.Cut(err.Error(), ": ")
		if name == "" {
			f.Add(check, OK, "optional and turned off: "+problem, remedy)
		} else {
			f.Add(check, Fail, "--duckdb "+name+": "+problem, remedy)
		}
	case !m.Landlock:
		f.Add(check, Warn, "DuckDB "+program.Version+" at "+program.Path+", but the kernel does not restrict its files",
			"if you do not trust those who run queries, use Linux 5.13 or later with Landlock enabled")
	default:
		f.Pass(check, "DuckDB %s at %s, confined by Landlock", program.Version, program.Path)
	}
}
