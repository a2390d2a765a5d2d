// Package diagnosis judges the state of a running cluster. "runnel doctor" and DoctorService
// gather that state in different ways and share these checks.
package diagnosis

import "fmt"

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

	// The remaining fields are set for a condition that a node reports.
	Kind    string `json:"kind,omitempty"`    // as in the metric runnel_health_conditions
	Node    string `json:"node,omitempty"`    // empty if it concerns the whole cluster or a standalone node
	Subject string `json:"subject,omitempty"` // what it affects, such as a stream
}

// Findings collects the results of several checks.
type Findings []Finding

// Pass records that a check found no problem.
func (f *Findings) Pass(check, seen string, args ...any) {
	*f = append(*f, Finding{Check: check, Result: OK, Seen: fmt.Sprintf(seen, args...)})
}

// Add records a finding and its remedy.
func (f *Findings) Add(check string, r Result, seen, do string) {
	*f = append(*f, Finding{Check: check, Result: r, Seen: seen, Do: do})
}

// PassIfNone calls Pass if the list still has the length since.
func (f *Findings) PassIfNone(since int, check, seen string, args ...any) {
	if len(*f) == since {
		f.Pass(check, seen, args...)
	}
}
