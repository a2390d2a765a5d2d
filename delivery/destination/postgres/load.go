package postgres

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/runnel-io/runnel/delivery/copycommand"
	"github.com/runnel-io/runnel/delivery/destination"
)

const (
	// chunkBytes is how many bytes of rows are collected before they are copied. Rows can be much
	// larger than their records, so a batch is not encoded all at once.
	chunkBytes = 4 << 20
	// maxRejected is how many records the database may reject before it accepts one. Beyond that
	// the table is more likely to be wrong than the records, and the batch is retried.
	maxRejected = 1000
	// maxMessageBytes bounds the message of a failure. PostgreSQL's errors quote whole values.
	maxMessageBytes = 1000
)

// load is the transaction of one batch.
type load struct {
	to      *Destination
	batch   *destination.Batch
	conn    *pgconn.PgConn // nil until the first records are added
	encoder *copycommand.Encoder
	stored  bool // an earlier transaction has committed the batch
	records int  // added so far
	failed  []destination.Failure

	accepted bool // the database has accepted a record
	rejected int  // records that it has rejected
}

// record is a record before it is encoded.
type record struct {
	id   destination.ID
	data []byte
}

// encoded is a record as rows.
type encoded struct {
	id   destination.ID
	runs []copycommand.Run
}

// add copies records, unless the batch is already stored. more is set if processors are still running.
func (l *load) add(ctx context.Context, records []record, more bool) error {
	if l.conn == nil {
		if err := l.open(ctx); err != nil {
			return err
		}
	}
	l.records += len(records)
	if more { // a function may take five minutes
		if err := run(ctx, l.conn, "SET LOCAL idle_in_transaction_session_timeout = '10min'"); err != nil {
			return errorOf(err, !l.stored)
		}
	}
	if l.stored {
		return nil
	}
	return errorOf(l.copy(ctx, records), true)
}

// open begins the transaction and prepares the encoder.
func (l *load) open(ctx context.Context) error {
	paths, err := l.to.readJSONPaths(ctx)
	if err != nil {
		return &destination.Error{Code: codeJSONPaths, Refused: true, Err: err}
	}
	if l.conn, err = l.to.server.Connect(ctx); err != nil {
		return err
	}
	isNew, err := l.to.begin(ctx, l.conn, l.batch)
	if err != nil {
		return errorOf(err, true)
	}
	if l.stored = !isNew; l.stored {
		return nil
	}
	columns, err := describe(ctx, l.conn, l.to.command.Table)
	if err != nil {
		return errorOf(err, true)
	}
	if l.encoder, err = l.to.command.Encoder(&l.to.format, columns, paths); err != nil {
		return &destination.Error{Code: codeJSONPaths, Refused: true, Err: err}
	}
	return nil
}

func (l *load) close(ctx context.Context) {
	if l.conn != nil {
		Close(ctx, l.conn)
	}
}

func (l *load) copy(ctx context.Context, records []record) error {
	var chunk []encoded
	size := 0
	for _, r := range records {
		if err := ctx.Err(); err != nil {
			return err
		}
		runs, err := l.encoder.Encode(r.data)
		if err != nil {
			l.fail(r.id, codeLoad, err)
		}
		if len(runs) == 0 {
			continue
		}
		chunk = append(chunk, encoded{r.id, runs})
		for _, run := range runs {
			size += len(run.Text) + len(run.Omitted)
		}
		if size >= chunkBytes {
			if err := l.bisect(ctx, chunk); err != nil {
				return err
			}
			chunk, size = nil, 0
		}
	}
	if len(chunk) == 0 {
		return nil
	}
	return l.bisect(ctx, chunk)
}

func (l *load) fail(id destination.ID, code string, err error) {
	message := err.Error()
	if len(message) > maxMessageBytes {
		message = strings.Clone(strings.ToValidUTF8(message[:maxMessageBytes], ""))
	}
	l.failed = append(l.failed, destination.Failure{Record: id, Code: code, Message: message})
}

// bisect copies records, and finds those that the database rejects by halving.
func (l *load) bisect(ctx context.Context, records []encoded) error {
	err := l.attempt(ctx, records)
	switch {
	case err == nil:
		l.accepted = true
		return nil
	case !ofRow(err):
		return err
	case len(records) == 1:
		l.fail(records[0].id, CodeOf(err), err)
		if l.rejected++; !l.accepted && l.rejected > maxRejected {
			return fmt.Errorf("the table rejects all of the first %d records: %w", maxRejected, err)
		}
		return nil
	}
	if err := l.bisect(ctx, records[:len(records)/2]); err != nil {
		return err
	}
	return l.bisect(ctx, records[len(records)/2:])
}

// attempt copies all of the records or none. A COPY has one column list, so rows that leave
// different columns to their defaults need one each.
func (l *load) attempt(ctx context.Context, records []encoded) error {
	var order []string
	rows := map[string]net.Buffers{}
	for _, r := range records {
		for _, run := range r.runs {
			if rows[run.Omitted] == nil {
				order = append(order, run.Omitted)
			}
			rows[run.Omitted] = append(rows[run.Omitted], run.Text)
		}
	}
	if err := run(ctx, l.conn, "SAVEPOINT records"); err != nil {
		return err
	}
	for _, omitted := range order {
		text := rows[omitted]
		if _, err := l.conn.CopyFrom(ctx, &text, "COPY "+l.encoder.Target(omitted)+" FROM STDIN"); err != nil {
			if ofRow(err) {
				err = errors.Join(err, run(ctx, l.conn, "ROLLBACK TO records; RELEASE records"))
			}
			return err
		}
	}
	return run(ctx, l.conn, "RELEASE records")
}
