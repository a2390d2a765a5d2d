// Package executor runs one SQL statement on behalf of a caller. It turns DDL into catalog calls,
// gives DuckDB the files of the tables that a query reads, and moves what a query writes into buckets.
package executor

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/stream"
)

// Caller is the user on whose behalf a statement runs.
type Caller struct {
	stream.Realm
	// Authorize returns an error unless the caller may do an action with a resource, an ARN. It must
	// evaluate policies with auth.Caller.AsOwner.
	Authorize func(action, arn string) error
	// Probe is Authorize without the audit log, for checks that need no Allow. nil means Authorize.
	Probe func(action, arn string) error
}

// Request is one statement to run.
type Request struct {
	Caller     Caller
	ID         string // unique, of letters, digits and hyphens; it becomes part of the names of written objects
	Database   string // for table names without one; "" means "default"
	SQL        string
	Parameters []string // SQL literals for the placeholders, in order
	Stream     *Range
	ReadOnly   bool     // reject a statement that would change anything
	Prepared   Prepared // nil rejects PREPARE, EXECUTE and DEALLOCATE

	// OutputLocation is the s3:// folder for results, or "". It receives the manifest of a statement that
	// writes objects, and the data of a CREATE TABLE AS that names no location.
	OutputLocation string
	// MaxScannedBytes fails a query whose files are larger in total; 0 means no limit.
	MaxScannedBytes int64
	// AthenaText gives arrays, maps and rows the text of Athena engine version 3 instead of DuckDB's.
	AthenaText bool
	// AnyFormat lets DDL define tables that only Trino reads.
	AnyFormat bool
	// AthenaOnly fails a query or view that is not valid in Athena, instead of running it in DuckDB's dialect.
	AthenaOnly bool

	// Warn, if set, receives Stats.Warning, before any row unless the cause is found later. It may be called more than once.
	Warn func(text string)
	// BeforeWrite, if set, is called before the statement stores its first object. An error fails the statement.
	BeforeWrite func(Write) error
}

// Write identifies the objects that a statement is about to store, so that a user can find them after a crash.
type Write struct {
	First    string // the s3:// location of one object
	Mark     string // a text that the names of all objects contain
	Manifest string // the s3:// location of their list, or ""
}

// Range makes the records that arrived in [From, To) a table that has the name of the stream.
// A zero From is the oldest record, and a zero To is the start of the query.
type Range struct {
	Name     string // within the caller's account and region
	From, To time.Time
	// Warn, if set, is told before any row that the range is incomplete. It may be called more than once.
	Warn func(text string) `json:"-"`
}

// Prepared holds the prepared statements of a workgroup, and authorizes their use.
type Prepared interface {
	Get(ctx context.Context, name string) (string, error)
	Put(ctx context.Context, name, sql string) error
	Delete(ctx context.Context, name string) error
}

// Column describes a column of a result.
type Column = duckdb.Column

// Sink receives a result. It is not called for a statement that has none.
type Sink = duckdb.Sink

// Stats describes the work of a statement. It is also returned with an error.
type Stats struct {
	ScannedBytes int64
	ScannedFiles int
	Planning     time.Duration
	WrittenRows  int64    // by CREATE TABLE AS, INSERT, UNLOAD or COPY
	Written      []string // the s3:// locations of the objects that it wrote
	Manifest     string   // the s3:// location of the list of written objects, or ""
	LeftBehind   bool     // the statement failed, and could not remove all objects that it wrote
	// Warning says why the values may differ from Athena's, or is "".
	Warning string
	// Encrypted means that the statement read encrypted records, which its error and warning may quote.
	Encrypted bool
}
