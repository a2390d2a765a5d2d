// Package doctor looks for what is wrong, or will be, with the configuration of a node
// and with a running cluster, and says what to change. Configuration looks at settings,
// files and the machine, Cluster at what the nodes tell. Neither changes anything.
package doctor

import (
	"fmt"
	"io"
	"strings"
)

// Result is how bad a finding is.
type Result string

// Results. Fail is for what keeps records from being taken or kept, or soon will; Warn for
// what should be changed.
const (
	OK   Result = "ok"
	Warn Result = "warn"
	Fail Result = "fail"
)

// Finding is what one check saw.
type Finding struct {
	Check  string `json:"check"`
	Result Result `json:"result"`
	Seen   string `json:"seen"`
	Do     string `json:"do"` // what to change; "" if all is well
}

// findings gathers those of several checks.
type findings []Finding

func (f *findings) ok(check, seen string, args ...any) {
	*f = append(*f, Finding{check, OK, fmt.Sprintf(seen, args...), ""})
}

func (f *findings) add(check string, r Result, seen, do string) {
	*f = append(*f, Finding{check, r, seen, do})
}

// sound adds that all is well unless the check has found something since.
func (f *findings) sound(since int, check, seen string, args ...any) {
	if len(*f) == since {
		f.ok(check, seen, args...)
	}
}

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
