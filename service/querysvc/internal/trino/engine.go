// Package trino runs the statements of workgroups whose engine is Trino. Package rewrite confines a
// statement's text to its own catalogs, and package gateway gives those catalogs the caller's rights.
// See docs/services/query/trino.md.
package trino

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/internal/textprep"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
	"github.com/runnel-io/runnel/service/querysvc/internal/metastore"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/gateway"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/rewrite"
	"github.com/runnel-io/runnel/stream"
)

// Engine is safe for concurrent use.
type Engine struct {
	Client  *trinoclient.Client
	Gateway *gateway.Gateway
	Catalog *catalog.Catalog
	Lake    *lake.Lake
	Local   *executor.Executor // runs the statements that use only the catalog
	Timeout time.Duration
}

// run is the state of one statement.
type run struct {
	*Engine
	executor.Request
	store       *metastore.Store
	sink        executor.Sink
	stats       executor.Stats
	corrections rewrite.Corrections
	began       time.Time
	sent        bool // the sink has been called

	// These belong to one attempt.
	session  *gateway.Session
	settings map[string]string
	sources  map[ddl.Name]rewrite.Source
	text     *rewrite.Text // nil unless the user's text was sent
	changed  ddl.Name      // the target of INSERT
	planOnly bool
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

// Run is like Executor.Run.
func (e *Engine) Run(ctx context.Context, req executor.Request, sink executor.Sink) (executor.Stats, error) {
	buckets := e.Lake.For(req.Caller.Account, req.Caller.Authorize)
	defer buckets.Close()
	req.AnyFormat = true
	r := &run{Engine: e, Request: req, sink: sink, store: req.Store(e.Catalog, buckets), began: time.Now()}
	err := r.execute(ctx)
	return r.stats, err
}

// warn adds a sentence to the statement's warning, unless an earlier attempt has added it.
func (r *run) warn(sentence string) {
	if strings.Contains(r.stats.Warning, sentence) {
		return
	}
	if r.stats.Warning = strings.TrimSpace(r.stats.Warning + " " + sentence); r.Warn != nil {
		r.Warn(r.stats.Warning)
	}
}

// missingCatalog has the errors that statements get for a catalog that does not exist.
var missingCatalog = []string{"CATALOG_NOT_FOUND", "SCHEMA_NOT_FOUND", "TABLE_NOT_FOUND", "NOT_FOUND", "INVALID_SESSION_PROPERTY"}

// withSession calls work, which uses Trino. It calls it again if Trino has rejected a statement before
// running it, for a reason that another attempt avoids.
func (r *run) withSession(ctx context.Context, work func(context.Context) error) error {
	for renewed := false; ; {
		usage, err := r.attempt(ctx, work)
		r.stats.ScannedBytes, r.stats.ScannedFiles = usage.ScannedBytes, usage.ScannedFiles
		// A cancellation that comes after the commit is too late.
		if err == nil || usage.Committed && r.text != nil && ctx.Err() != nil {
			if r.stats.Written = usage.Written; usage.Doubtful != "" {
				r.warn(textprep.KeyWarning(usage.Doubtful))
			}
			return nil
		}
		if e, ok := errors.AsType[*trinoclient.Error](err); ok {
			switch {
			case r.sent || len(usage.Written) > 0 || usage.Committed:
			case !renewed && slices.Contains(missingCatalog, e.ErrorName) && r.Gateway.Lost(ctx, r.session.Catalogs()):
				renewed = true
				continue
			case r.text != nil && r.corrections.Correct(r.text, e):
				continue
			}
			err = cmp.Or(r.session.Cause(e), r.explain(e))
		}
		if usage.LeftBehind {
			r.stats.Written, r.stats.LeftBehind = usage.Written, true
			r.putManifest(ctx)
			return invalid("%v; %d written objects could not be removed, such as %s; delete them before you run the statement again", err, len(usage.Written), usage.Written[0])
		}
		if usage.Committed {
			return invalid("the table was changed, but then the statement failed: %v", err)
		}
		return err
	}
}

func (r *run) attempt(ctx context.Context, work func(context.Context) error) (usage gateway.Usage, err error) {
	r.session, ctx = r.Gateway.Open(ctx, r.store, r.MaxScannedBytes)
	r.settings, r.sources, r.text = map[string]string{}, map[ddl.Name]rewrite.Source{}, nil
	err = errors.New("the statement panicked")
	defer func() { usage = r.session.Close(err) }()
	return usage, work(ctx)
}
