package executor

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/service/querysvc/internal/metastore"
	"github.com/runnel-io/runnel/stream"
)

// Config is what an Executor uses.
type Config struct {
	Catalog *catalog.Catalog
	Lake    *lake.Lake
	Engine  *duckdb.Engine
	Broker  *broker.Broker // needed only for Request.Stream
	Home    stream.Realm
	Now     func() time.Time // nil means time.Now
}

// Executor runs statements. It is safe for concurrent use.
type Executor struct{ cfg Config }

// New returns an Executor.
func New(cfg Config) *Executor {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &Executor{cfg}
}

// Kind is the class of a statement in the Athena API.
type Kind struct {
	Type         string // DML, DDL or UTILITY
	Substatement string // such as SELECT or CREATE_TABLE
	ReadOnly     bool
	Header       bool // clients expect the column names as the first row of the result
}

// Classify returns the kind of a statement. One that does not parse counts as DML, and fails in Run.
func Classify(sql string) Kind {
	statement, err := ddl.Parse(sql)
	if err != nil {
		return Kind{Type: "DML"}
	}
	return kindOf(statement)
}

func kindOf(statement ddl.Statement) Kind {
	k := Kind{Type: "DDL", Substatement: statement.Verb()}
	switch statement.(type) {
	case *ddl.Query:
		k.Type, k.ReadOnly, k.Header = "DML", true, true
	case *ddl.Execute:
		k.Type, k.Header = "DML", true
	case *ddl.Insert, *ddl.Unload:
		k.Type = "DML"
	case *ddl.Show:
		k.Type, k.ReadOnly, k.Header = "UTILITY", true, statement.Verb() == ddl.DescribeTable
	case *ddl.Prepare, *ddl.Deallocate:
		k.Type = "UTILITY"
	}
	return k
}

// HasHeader returns kind.Header, except that Hive's layout of DESCRIBE has no row of column names.
func (req Request) HasHeader(kind Kind) bool {
	if req.AthenaText && kind.Substatement == ddl.DescribeTable {
		statement, _ := ddl.Parse(req.SQL)
		if show, ok := statement.(*ddl.Show); ok {
			return show.Quoted
		}
	}
	return kind.Header
}

// run is the state of one statement.
type run struct {
	Config
	Request
	store    *metastore.Store
	sink     *heldSink
	stats    Stats
	dialects []dialect // of the query and its views
	warnings []string  // of the compiler, for the same texts
	keys     []string  // see compile.Result
	doubtful string    // an object in which Athena may find these keys differently
}

// Run runs a statement. Statements that only use the catalog work without DuckDB. An error is a
// *stream.Error, a *duckdb.Error, or comes from ctx, req or sink.
func (e *Executor) Run(ctx context.Context, req Request, sink Sink) (Stats, error) {
	buckets := e.cfg.Lake.For(req.Caller.Account, req.Caller.Authorize)
	defer buckets.Close()
	r := &run{Config: e.cfg, Request: req, sink: &heldSink{to: sink}, store: req.Store(e.cfg.Catalog, buckets)}
	statement, err := r.parse(ctx)
	if err == nil {
		err = r.execute(ctx, statement)
	}
	if err == nil {
		err = r.sink.release()
	}
	return r.stats, err
}

// Store returns the catalog as the request's caller may use it.
func (req Request) Store(c *catalog.Catalog, buckets *lake.View) *metastore.Store {
	if req.Caller.Probe == nil {
		req.Caller.Probe = req.Caller.Authorize
	}
	return &metastore.Store{
		Catalog: c, Lake: buckets, Realm: req.Caller.Realm, Authorize: req.Caller.Authorize, Probe: req.Caller.Probe, AnyFormat: req.AnyFormat,
		Athena3: req.AthenaText,
		// awswrangler sends the database in backquotes.
		Database: cmp.Or(strings.ToLower(strings.Trim(req.Database, "`")), metastore.DefaultDatabase),
	}
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

// parse returns the statement to run, which for EXECUTE is the prepared one.
func (r *run) parse(ctx context.Context) (ddl.Statement, error) {
	statement, err := ddl.Parse(r.SQL)
	switch statement.(type) {
	case *ddl.Prepare, *ddl.Execute, *ddl.Deallocate:
		if r.Prepared == nil {
			return nil, invalid("%s is available only through the Athena API", statement.Verb())
		}
	}
	if st, ok := statement.(*ddl.Execute); ok {
		statement, err = r.lookUp(ctx, st)
	}
	switch {
	case err != nil:
		return nil, err
	case r.ReadOnly && !kindOf(statement).ReadOnly:
		return nil, invalid("%s is not allowed in a read-only query", words(statement))
	case len(r.Parameters) > 0 && !takesParameters(statement):
		return nil, invalid("%s takes no parameters", words(statement))
	}
	return statement, nil
}

func words(statement ddl.Statement) string { return strings.ReplaceAll(statement.Verb(), "_", " ") }

func (r *run) lookUp(ctx context.Context, st *ddl.Execute) (ddl.Statement, error) {
	if st.Parameters != nil {
		if len(r.Parameters) > 0 {
			return nil, invalid("pass parameters either with USING or in the request, not both")
		}
		r.Parameters = st.Parameters
	}
	sql, err := r.Prepared.Get(ctx, st.Name)
	if err != nil {
		return nil, err
	}
	return parsePrepared(sql)
}

func parsePrepared(sql string) (ddl.Statement, error) {
	statement, err := ddl.Parse(sql)
	if err == nil && !takesParameters(statement) {
		err = invalid("%s cannot be prepared; only SELECT, CREATE TABLE AS, INSERT INTO, UNLOAD and COPY can", words(statement))
	}
	return statement, err
}

func takesParameters(statement ddl.Statement) bool {
	switch st := statement.(type) {
	case *ddl.Query, *ddl.Insert, *ddl.Unload:
		return true
	case *ddl.CreateTable:
		return st.Query != ""
	}
	return false
}

func (r *run) execute(ctx context.Context, statement ddl.Statement) error {
	switch st := statement.(type) {
	case *ddl.Query:
		return r.query(ctx, st)
	case *ddl.Show:
		return r.send(r.store.Show(ctx, st))
	case *ddl.Repair:
		return r.send(r.store.Repair(ctx, st.Name))
	case *ddl.CreateView:
		return r.createView(ctx, st)
	case *ddl.CreateTable:
		if st.Query != "" {
			return r.createTableAs(ctx, st)
		}
	case *ddl.Insert:
		return r.insert(ctx, st)
	case *ddl.Unload:
		return r.unload(ctx, st)
	case *ddl.Prepare:
		if _, err := parsePrepared(st.SQL); err != nil {
			return err
		}
		return r.Prepared.Put(ctx, st.Name, st.SQL)
	case *ddl.Deallocate:
		return r.Prepared.Delete(ctx, st.Name)
	}
	return r.store.Apply(ctx, statement)
}
