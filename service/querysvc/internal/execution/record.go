package execution

import (
	"errors"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/duckdbcli"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/stream"
)

// State is the state of a query, as Athena names it.
type State string

// The states of a query. Running is never stored: only the query's node knows it.
const (
	Queued    State = "QUEUED"
	Running   State = "RUNNING"
	Succeeded State = "SUCCEEDED"
	Failed    State = "FAILED"
	Cancelled State = "CANCELLED"
)

// Final reports whether a query in this state has ended. A final state never changes.
func (s State) Final() bool { return s != Queued && s != Running }

// These limits keep an encoded Record within kv.MaxValueBytes.
const (
	maxRequestBytes = 600 << 10
	maxColumnsBytes = 320 << 10
	maxReasonBytes  = 8 << 10
)

// Record is a query's entry in the history. See docs/internals/formats/query.md.
type Record struct {
	ID           string   `json:"id"` // a version 7 UUID, so IDs sort by time
	WorkGroup    string   `json:"workGroup"`
	Database     string   `json:"database,omitempty"`
	SQL          string   `json:"sql"`
	Parameters   []string `json:"parameters,omitempty"`
	Type         string   `json:"type"`
	Substatement string   `json:"substatement,omitempty"`
	Header       bool     `json:"header,omitempty"` // the first page begins with the column names
	Output       string   `json:"output,omitempty"` // the result's object; "" for managed results
	Node         string   `json:"node"`
	Engine       string   `json:"engine,omitempty"` // "" for DuckDB

	Token       string `json:"token,omitempty"`       // a hash of the client's token
	Fingerprint string `json:"fingerprint,omitempty"` // a hash of the request that came with it

	State       State    `json:"state"`
	Failure     *Failure `json:"failure,omitempty"`
	Warning     string   `json:"warning,omitempty"`   // of a query that has succeeded
	Leftovers   string   `json:"leftovers,omitempty"` // until it ends: what a failure must say about written objects
	SubmittedMs int64    `json:"submittedMs"`
	StartedMs   int64    `json:"startedMs,omitempty"`
	EndedMs     int64    `json:"endedMs,omitempty"`

	PlanningMs   int64   `json:"planningMs,omitempty"`
	ScannedBytes int64   `json:"scannedBytes,omitempty"`
	WrittenRows  int64   `json:"writtenRows,omitempty"`
	Manifest     string  `json:"manifest,omitempty"`
	Result       *Result `json:"result,omitempty"` // nil if the rows were streamed to the caller
}

// typeDML is the Type of the statements whose result Athena writes as CSV.
const typeDML = "DML"

// Result describes the stored rows of a query.
type Result struct {
	Columns     []Column `json:"columns,omitempty"`
	Rows        int64    `json:"rows"`
	Bytes       int64    `json:"bytes"`
	HeaderBytes int64    `json:"headerBytes"` // of the row of column names, which comes first

	ManifestBytes int64 `json:"manifestBytes,omitempty"` // of a manifest in the spool
	Copied        bool  `json:"copied,omitempty"`        // the object store has a copy of what is in the spool
}

// Column is executor.Column with fixed JSON names.
type Column struct {
	Name       string `json:"name"`
	Type       string `json:"type"`
	AthenaType string `json:"athenaType"`
	Precision  int    `json:"precision,omitempty"`
	Scale      int    `json:"scale,omitempty"`

	// NestedType is set if the values are nested and have Athena's text. It is the type as which they can be
	// read back, which may be VARCHAR. Type is then VARCHAR, because older nodes cannot parse that text.
	NestedType string `json:"nestedType,omitempty"`
}

// Failure says why a query failed or was cancelled.
type Failure struct {
	Message   string `json:"message"`
	System    bool   `json:"system,omitempty"` // the query itself is not at fault
	Retryable bool   `json:"retryable,omitempty"`
}

var (
	errCancelled = stream.Errorf(stream.CodeInvalidArgument, "Query cancelled by user")
	errStopping  = stream.Errorf(stream.CodeUnavailable, "The node is shutting down. Run the query again.")
	errNodeLost  = stream.Errorf(stream.CodeUnavailable,
		"The node that ran the query stopped or became unreachable. If the statement changes data, check whether it took effect before you run it again.")
)

// end sets the final state that err stands for.
func (r *Record) end(err error, nowMs int64) {
	r.State, r.EndedMs = Succeeded, max(nowMs, r.SubmittedMs, r.StartedMs)
	if err == nil {
		return
	}
	r.State, r.Result, r.Failure, r.Warning = Failed, nil, failureOf(err), ""
	if r.Leftovers != "" { // a repeated INSERT would store rows twice
		r.Failure.Message, r.Failure.Retryable, r.Leftovers = r.Failure.Message+"\n"+r.Leftovers, false, ""
	}
	if err == error(errCancelled) { // errors.Is would compare only the codes
		r.State = Cancelled
	}
}

// warningWithoutValues replaces a warning that may name the keys of encrypted records.
const warningWithoutValues = "The values may differ from Athena's. The reason is not stored, because it may quote records of an encrypted stream. Run the query again to see it."

// withoutValues returns what the history and the log may keep of the error of a query that has read
// encrypted records. The caller of such a query receives the whole error directly.
func withoutValues(err error) error {
	if err == nil || err == error(errCancelled) || err == error(errStopping) {
		return err
	}
	return stream.Errorf(stream.CodeOf(err), "The error is not stored, because it may quote records of an encrypted stream. Run the query again to see it.")
}

// catalogued gives an error of DuckDB its code in the error catalogue.
func catalogued(err error) error {
	code := stream.CodeInvalidArgument
	switch e, ok := errors.AsType[*duckdb.Error](err); {
	case errors.Is(err, duckdbcli.ErrNotInstalled):
	case !ok:
		return err
	case e.Kind == duckdb.Internal:
		code = stream.CodeInternal
	case e.Kind == duckdb.Exhausted:
		code = stream.CodeLimitExceeded
	}
	return stream.Errorf(code, "%w", err)
}

func failureOf(err error) *Failure {
	f := &Failure{Message: "The query failed with an internal error. The node's log has the cause."}
	if e, ok := errors.AsType[*stream.Error](err); ok {
		f.Message = strings.ToValidUTF8(e.Message[:min(len(e.Message), maxReasonBytes)], "")
	}
	code := stream.CodeOf(err)
	f.Retryable = code.Retryable() && code != stream.CodeLimitExceeded
	f.System = f.Retryable || code == stream.CodeInternal || code == stream.CodeCorrupt || errors.Is(err, duckdbcli.ErrNotInstalled)
	return f
}
