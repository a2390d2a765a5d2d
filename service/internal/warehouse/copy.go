package warehouse

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/delivery/copycommand"
	"github.com/runnel-io/runnel/delivery/destination/postgres"
	"github.com/runnel-io/runnel/internal/lake/loadlog"
	"github.com/runnel-io/runnel/internal/lib/notice"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/internal/warehouse/redshiftsql"
	"github.com/runnel-io/runnel/stream"
)

// logBatch is how many entries of the load log are written at once.
const logBatch = 100

// statementTerms adapts the loader's advice, which names the settings of a delivery stream.
var statementTerms = strings.NewReplacer(" in CopyOptions", "", "CopyOptions: ", "", "DataTableColumns", "the column list",
	"DataTableName: ", "", "docs/services/delivery/postgresql.md", "docs/services/query/warehouse.md")

// load is one COPY.
type load struct {
	*session
	stmt    *redshiftsql.Copy
	objects *lake.View
	format  copycommand.Format
	loader  *postgres.Loader
	summary Summary

	log     loadlog.Load
	commits []loadlog.Commit // not yet written
	errors  []loadlog.Error  // not yet written
	// errorLog is a second connection, so that the errors outlast a rollback. It is nil until there is one.
	errorLog *connection
}

// copy loads all objects or none. After an error the script ends, which rolls the transaction back.
func (s *session) copy(ctx context.Context, stmt *redshiftsql.Copy) (Summary, error) {
	authorize := s.req.Caller.Authorize
	if stmt.Role != "" && s.req.Caller.PassRole != nil {
		if role, err := s.req.Caller.PassRole(ctx, stmt.Role); err != nil {
			return Summary{}, err
		} else if role != nil {
			authorize = role
		}
	}
	l := &load{session: s, stmt: stmt, objects: s.cfg.Lake.For(s.req.Caller.Account, authorize), summary: Summary{Command: "COPY"}}
	defer l.release(ctx)
	if err := l.open(ctx); err != nil {
		return Summary{}, stream.Errorf(stream.CodeOf(err), "%s", statementTerms.Replace(describe(err)))
	}
	begin, commit, rollback := "BEGIN", "COMMIT", "ROLLBACK"
	if s.inTransaction() {
		begin, commit, rollback = "SAVEPOINT runnel_copy", "RELEASE runnel_copy", "ROLLBACK TO runnel_copy; RELEASE runnel_copy"
	}
	if err := s.exec(ctx, begin); err != nil {
		return Summary{}, err
	}
	err := l.eachObject(notice.WithReceiver(ctx, func(text string) { s.warnings.add(text) }), l.loadObject)
	if logErr := l.writeErrors(ctx); logErr != nil {
		err = errors.Join(err, logErr)
	}
	if err == nil {
		err = l.writeCommits(ctx)
	}
	if err != nil {
		return Summary{}, err
	}
	if l.summary.WrittenRows = uint64(l.loader.Rows()); stmt.NoLoad {
		l.summary.WrittenRows, commit = 0, rollback
	}
	return l.summary, s.exec(ctx, fmt.Sprintf("%s; SET runnel.last_copy_id = %s; SET runnel.last_copy_count = %d",
		commit, copycommand.Literal(l.log.Query), l.summary.WrittenRows))
}

func (l *load) open(ctx context.Context) error {
	if l.schemaErr != nil {
		return l.schemaErr
	}
	command, err := copycommand.Parse(l.stmt.Table, l.stmt.Columns, l.stmt.Format)
	if err != nil {
		return err
	}
	if l.format, err = command.FileFormat(); err != nil {
		return err
	}
	var paths []byte
	if l.format.PathsKey != "" {
		if paths, err = l.readSmall(ctx, lake.Location{Bucket: l.format.PathsBucket, Key: l.format.PathsKey}, maxJSONPathsBytes); err != nil {
			return err
		}
	}
	if l.loader, err = postgres.NewLoader(ctx, l.PgConn, command, &l.format, paths); err != nil {
		return err
	}
	row, err := l.queryRow(ctx, 2, "SELECT $1::regclass::oid, pg_catalog.nextval($2)", copycommand.Quote(command.Table...), l.schema+".loads")
	if err == nil {
		l.log = loadlog.Load{Schema: l.schema, Table: row[0], Query: row[1]}
	}
	return err
}

func (l *load) release(ctx context.Context) {
	l.objects.Close()
	if l.errorLog != nil {
		l.errorLog.close(ctx)
	}
}

func (l *load) loadObject(ctx context.Context, o *object) error {
	commit := loadlog.Commit{File: o.url}
	l.loader.Reject = func(line int64, row []byte, cause error) error {
		commit.Errors++
		return l.reject(ctx, loadlog.NewError(o.url, line, row, cause))
	}
	var loadErr error
	text, err := decompress(ctx, o, l.stmt.Compression)
	if err == nil {
		defer text.Close()
		err = l.format.EachRow(text, func(line int64, row []byte) error {
			commit.Lines, loadErr = line, l.loader.Add(ctx, line, bytes.Clone(row))
			return loadErr
		})
	}
	switch {
	case loadErr != nil:
		return loadErr
	case err != nil: // MAXERROR does not apply, because the number of lost rows is unknown
		l.errors = append(l.errors, loadlog.NewError(o.url, commit.Lines+1, nil, err))
		return fmt.Errorf("cannot read %s: %s", o.url, describe(err))
	}
	if err := l.loader.Flush(ctx); err != nil {
		return err
	}
	l.summary.ScannedFiles++
	l.summary.ScannedBytes += o.bytesRead
	if l.commits = append(l.commits, commit); len(l.commits) < logBatch {
		return nil
	}
	return l.writeCommits(ctx)
}

func (l *load) reject(ctx context.Context, e loadlog.Error) error {
	e.Reason = statementTerms.Replace(e.Reason)
	l.errors = append(l.errors, e)
	switch l.summary.RejectedRows++; {
	case l.summary.RejectedRows >= uint64(l.stmt.MaxErrors):
		return fmt.Errorf("the load into %s failed at %s:%d: %s; see stl_load_errors", l.stmt.Table, e.File, e.Line, e.Reason)
	case len(l.errors) >= logBatch:
		return l.writeErrors(ctx)
	}
	return nil
}

func (l *load) writeCommits(ctx context.Context) error {
	commits := l.commits
	l.commits = nil
	return l.log.Record(ctx, l.PgConn, commits, nil)
}

func (l *load) writeErrors(ctx context.Context) (err error) {
	rejected := l.errors
	if l.errors = nil; len(rejected) == 0 {
		return nil
	}
	if l.errorLog == nil {
		if l.errorLog, err = connect(ctx, l.cfg, l.server); err == nil {
			err = l.errorLog.exec(ctx, "SET lock_timeout = '10s'") // the script itself may have locked the log
		}
	}
	if err == nil {
		err = l.log.Record(ctx, l.errorLog.PgConn, nil, rejected)
	}
	if err != nil {
		return fmt.Errorf("cannot write to stl_load_errors: %s", describe(err))
	}
	return nil
}
