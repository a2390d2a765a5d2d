// Package doctor looks for what is wrong, or will be, with the configuration of a node
// and with a running cluster, and says what to change. Configuration looks at settings,
// files and the machine, Cluster at what the nodes tell. Neither changes anything.
package doctor

import (
	"fmt"
	"io"
	"strings"

	"github.com/runnel-io/runnel/node/diagnosis"
)

type (
	// Finding is what one check saw.
	Finding = diagnosis.Finding
	// Result is the severity of a finding.
	Result = diagnosis.Result
)

// Results.
const (
	OK   = diagnosis.OK
	Warn = diagnosis.Warn
	Fail = diagnosis.Fail
)

// findings adds the configuration checks to those that are shared with the node.
type findings struct{ diagnosis.Findings }

// Count tells how many findings have a result.
func Count(all []Finding, r Result) (n int) {
	for i := range all {
		if all[i].Result == r {
			n++
		}
	}
	return n
}

// Write shows findings to a person.
func Write(w io.Writer, all []Finding) error {
	wide := 0
	for i := range all {
		wide = max(wide, len(all[i].Check))
	}
	var b strings.Builder
	for _, f := range all {
		fmt.Fprintf(&b, "%-4s  %-*s  %s\n", f.Result, wide, f.Check, f.Seen)
		if f.Do != "" {
			fmt.Fprintf(&b, "      %-*s  -> %s\n", wide, "", f.Do)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}
