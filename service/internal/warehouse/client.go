package warehouse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/internal/warehouse/redshiftsql"
)

const insertBatchBytes = 256 << 10

// Client is a session for a service that mixes users' SQL with its own. It is not safe for concurrent use, and after an
// error it can only be closed.
type Client struct{ s *session }

// Connect opens a session, with the same checks as Run. The service must itself limit the number, time and memory of its
// sessions. Unless redshift is set, scripts are not translated.
func (r *Runner) Connect(ctx context.Context, caller Caller, warehouse string, redshift bool) (_ *Client, err error) {
	s := &session{cfg: &r.cfg, req: Request{Caller: caller, Warehouse: warehouse}, untranslated: !redshift}
	if s.server, err = r.find(s.req); err != nil {
		return nil, err
	}
	if s.connection, err = connect(ctx, s.cfg, s.server); err != nil {
		return nil, err
	}
	if err := s.prepare(ctx); err != nil {
		s.close(ctx)
		return nil, err
	}
	return &Client{s}, nil
}

// Close rolls back what has not been committed.
func (c *Client) Close(ctx context.Context) { c.s.close(ctx) }

// InTransaction reports whether a transaction is open.
func (c *Client) InTransaction() bool { return c.s.inTransaction() }

// Exec runs the service's own statements.
func (c *Client) Exec(ctx context.Context, statements string) error {
	return described(c.s.exec(ctx, statements))
}

// Value runs the service's own query for one value. NULL is "".
func (c *Client) Value(ctx context.Context, query string, parameters ...string) (string, error) {
	row, err := c.s.queryRow(ctx, 1, query, parameters...)
	return cmp.Or(row...), described(err)
}

// Script runs a user's statements. If there are arguments, they are bound to the placeholders ? in order.
func (c *Client) Script(ctx context.Context, script string, arguments []string, sink Sink) error {
	statements, err := redshiftsql.Split(script)
	counts, total := make([]int, len(statements)), 0
	for i := 0; i < len(statements) && len(arguments) > 0 && err == nil; i++ {
		statements[i], counts[i], err = statements[i].NumberPlaceholders()
		total += counts[i]
	}
	if err != nil || total != len(arguments) {
		return cmp.Or(err, invalid("the script has %d placeholders (?), but %d arguments", total, len(arguments)))
	}
	values := lists.Map(arguments, func(a string) []byte { return []byte(a) })
	for i, source := range statements {
		c.s.sink, c.s.arguments, values = sink, values[:counts[i]], values[counts[i]:]
		summary, err := c.s.statement(ctx, source)
		if err == nil {
			err = sink.Done(ctx, summary)
		}
		if err != nil {
			return c.s.atLine(ctx, source.Line, err)
		}
	}
	return nil
}

// Once calls work in a transaction, unless a transaction with the same ID has committed in the last 90 days. If one is
// still open, it waits for its outcome.
func (c *Client) Once(ctx context.Context, id string, work func() error) (repeated bool, err error) {
	schema, err := c.s.install(ctx)
	if err != nil {
		return false, fmt.Errorf("the table committed_work, which prevents duplicates, is missing: %s", describe(err))
	}
	table := schema + ".committed_work"
	if err := c.Exec(ctx, "BEGIN; DELETE FROM "+table+" WHERE began < now() - interval '90 days'; COMMIT; BEGIN"); err != nil {
		return false, err
	}
	added, err := c.Value(ctx, "WITH added AS (INSERT INTO "+table+" VALUES ($1, now()) ON CONFLICT DO NOTHING RETURNING 1) SELECT count(*) FROM added", id)
	if err != nil || added == "0" {
		return err == nil, err
	}
	if err := work(); err != nil {
		return false, err
	}
	return false, c.Exec(ctx, "COMMIT")
}

// Insert runs a statement for each row that rows passes to add, with the values in its placeholders ?. nil is NULL.
// So is empty text for a number or a time, as in COPY. origin names the row in errors.
func (c *Client) Insert(ctx context.Context, statement string, rows func(width int, add func(origin string, values []*string) error) error) error {
	source, _, err := redshiftsql.Source{Text: statement}.NumberPlaceholders()
	if err != nil {
		return err
	}
	// A result could be of any size, and pgconn buffers it while it sends a batch.
	prepared, err := c.s.Prepare(ctx, "", source.Text, nil)
	if err != nil || len(prepared.Fields) > 0 {
		return cmp.Or(described(err), invalid("the statement that inserts must return no rows"))
	}
	b, count := insertBatch{connection: c.s.connection}, len(prepared.ParamOIDs)
	err = rows(count, func(origin string, values []*string) error {
		if len(values) != count {
			return invalid("%s has %d values instead of %d", origin, len(values), count)
		}
		for i, v := range values {
			if v != nil && *v == "" && hasNoEmptyValue(prepared.ParamOIDs[i]) {
				values[i] = nil
			}
		}
		if b.add(origin, values); b.bytes < insertBatchBytes {
			return nil
		}
		return b.send(ctx)
	})
	if err != nil {
		return err
	}
	return b.send(ctx)
}

func hasNoEmptyValue(oid uint32) bool {
	return !slices.Contains([]string{"", "name", "text", "char", "varchar", "bytea"}, types[oid].postgres)
}

// insertBatch collects executions of the unnamed prepared statement.
type insertBatch struct {
	*connection
	batch   pgconn.Batch
	origins []string
	bytes   int
}

func (b *insertBatch) add(origin string, values []*string) {
	const rowBytes, valueBytes = 64, 4 // of the protocol's framing
	b.origins, b.bytes = append(b.origins, origin), b.bytes+len(origin)+rowBytes+valueBytes*len(values)
	b.batch.ExecPrepared("", lists.Map(values, func(v *string) []byte {
		if v == nil {
			return nil
		}
		b.bytes += len(*v)
		return []byte(*v)
	}), nil, nil)
}

func (b *insertBatch) send(ctx context.Context) error {
	results, pending := b.ExecBatch(ctx, &b.batch), b.origins
	for len(pending) > 0 && results.NextResult() {
		if _, err := results.ResultReader().Close(); err == nil {
			pending = pending[1:]
		}
	}
	err := described(results.Close())
	if err != nil && len(pending) > 0 {
		return fmt.Errorf("%s: %w", pending[0], err)
	}
	*b = insertBatch{connection: b.connection}
	return err
}

func described(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(describe(err))
}
