package executor

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/compile"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/service/querysvc/internal/metastore"
	"github.com/runnel-io/runnel/service/querysvc/internal/scan"
)

// withQuery binds a query in a new session and calls use. If the fast reader fails on the data, it
// starts over with the lenient one, so use must have no effects before DuckDB has finished.
func (r *run) withQuery(ctx context.Context, sql string, how binding, use func(*duckdb.Session, duckdb.Relation) error) error {
	err := r.attempt(ctx, sql, how, use)
	if err != nil && scan.NeedsLenient(err) {
		if !r.sink.released {
			how.lenient = true
			err = r.attempt(ctx, sql, how, use)
		} else if e, ok := errors.AsType[*duckdb.Error](err); ok {
			e.Message += "\n" + scan.LenientHint
		}
	}
	// The warning may explain why a value was rejected, or why DuckDB crashed.
	if e, ok := errors.AsType[*duckdb.Error](err); ok && r.stats.Warning != "" && (e.Kind == duckdb.Data || e.Kind == duckdb.Internal) {
		return &duckdb.Error{Kind: e.Kind, Message: e.Message + "\n" + r.stats.Warning}
	}
	return err
}

func (r *run) attempt(ctx context.Context, sql string, how binding, use func(*duckdb.Session, duckdb.Relation) error) error {
	began := r.Now()
	session, err := r.Engine.Open(ctx)
	if err != nil {
		return err
	}
	defer session.Close()
	r.stats, r.dialects, r.warnings, r.keys, r.doubtful = Stats{}, nil, nil, nil, ""
	b := &binder{run: r, binding: how, session: session, sources: map[ddl.Name]*source{}}
	query, err := b.read(ctx, sql, r.store.Database, compile.Options{
		Parameters: lists.Map(r.Parameters, duckdb.Parameter), Convert: how.convert, Target: how.target, Named: len(how.views) > 0,
	})
	if err != nil {
		return err
	}
	r.noteDialect("", query)
	relation, err := b.bind(ctx, query, nil)
	if r.stats.Planning = r.Now().Sub(began); err == nil {
		relation.AthenaText = r.AthenaText
		r.warn(session, relation)
		err = use(session, relation)
	}
	return query.clarify(err)
}

func (r *run) query(ctx context.Context, st *ddl.Query) error {
	var how binding
	if st.Describe {
		how = binding{schemaOnly: true, convert: forDuckDB}
	}
	return r.withQuery(ctx, st.SQL, how, func(s *duckdb.Session, relation duckdb.Relation) error {
		switch {
		case st.Describe:
			columns, err := columnsOf(ctx, s, relation)
			return r.send(metastore.Description(columns, nil), err)
		case st.Explain:
			plan, err := s.Explain(ctx, relation, st.Analyze)
			plan = fmt.Sprintf("Files after pruning: %d (%d bytes)\n%s\n%s", r.stats.ScannedFiles, r.stats.ScannedBytes, strings.Join(lists.Map(r.dialects, dialect.explain), "\n"), plan)
			return r.send(metastore.Lines("Query Plan", plan), err)
		}
		return s.Run(ctx, relation, &keySink{run: r, types: relation.Types})
	})
}

// columnsOf returns the columns of a query. A type that Hive lacks keeps DuckDB's name.
func columnsOf(ctx context.Context, s *duckdb.Session, relation duckdb.Relation) ([]catalog.Column, error) {
	described, err := s.Describe(ctx, relation)
	columns := make([]catalog.Column, len(described))
	for i, c := range described {
		kind, err := ddl.HiveType(c.Type)
		if err != nil {
			kind = strings.ToLower(c.Type)
		}
		columns[i] = catalog.Column{Name: strings.ToLower(c.Name), Type: kind}
	}
	return columns, err
}

func (r *run) createView(ctx context.Context, st *ddl.CreateView) error {
	how := binding{schemaOnly: true, convert: forDuckDB, views: []ddl.Name{r.store.Qualify(st.Name)}}
	return r.withQuery(ctx, st.Query, how, func(s *duckdb.Session, relation duckdb.Relation) error {
		columns, err := columnsOf(ctx, s, relation)
		if err != nil {
			return err
		}
		return r.store.CreateView(ctx, st, columns)
	})
}
