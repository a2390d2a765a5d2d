package engine

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// TestData runs the files in testdata, whose commands testdata/README.md describes.
func TestData(t *testing.T) {
	files, err := os.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if file.IsDir() || file.Name() == "README.md" {
			continue
		}
		t.Run(file.Name(), func(t *testing.T) {
			datadriven.RunTest(t, filepath.Join("testdata", file.Name()), newSession(t).command)
		})
	}
}

func (s *session) command(t *testing.T, d *datadriven.TestData) (result string) {
	switch s.t = t; d.Cmd {
	case "input":
		s.declareInput(d.Input)
	case "table":
		if s.declareTable(d.Input); d.HasArg("reload") {
			s.must(s.instance.SetTable(s.table))
		}
	case "limits":
		s.limits = Limits{}
		d.MaybeScanArgs(t, "state", &s.limits.StateBytes)
		d.MaybeScanArgs(t, "rows", &s.limits.RowsPerInput)
		d.MaybeScanArgs(t, "bytes", &s.limits.BytesPerInput)
	case "sql":
		return s.sqlCommand(d)
	case "push":
		return s.push(d.Input)
	case "timer":
		if bound, ok := s.instance.NextTimer(); ok {
			return formatTime(bound)
		}
		return "none"
	case "snapshot":
		for line := range slices.Chunk(s.instance.Snapshot(nil), 48) {
			result += hex.EncodeToString(line) + "\n"
		}
	case "eval":
		for line := range strings.SplitSeq(d.Input, "\n") {
			result += evaluate(t, line, d.HasArg("types")) + "\n"
		}
	default:
		d.Fatalf(t, "unknown command %q", d.Cmd)
	}
	return result
}

func (s *session) sqlCommand(d *datadriven.TestData) (result string) {
	previous := s.instance
	if err := s.compile(d.Input); err != nil {
		return err.Error()
	}
	if d.HasArg("update") {
		s.must(s.instance.Restore(previous.Snapshot(nil)))
	}
	if !d.HasArg("types") {
		return "ok"
	}
	for _, column := range s.program.Result().Columns {
		result += column.Name + " " + column.Type.String() + "\n"
	}
	return result
}
