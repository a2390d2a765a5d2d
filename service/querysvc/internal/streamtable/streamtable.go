// Package streamtable presents a time range of a stream as a table. It copies the records to a
// scratch file, and infers the columns from all of them, so every value fits its column.
package streamtable

import (
	"cmp"
	"context"
	"io"
	"os"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/service/internal/textprep"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/stream"
)

// sampleRecords is how many of the newest records give an empty range its columns.
const sampleRecords = 100

// Request selects the records that arrived in [From, To). A zero time leaves that end open.
type Request struct {
	Broker   *broker.Broker
	Session  *duckdb.Session
	Stream   string // the full name; the caller has been authorized
	From, To time.Time
	Columns  []string                // the names that the query mentions; see duckdb.Query
	Scanned  func(bytes int64) error // is called for each stored record, and may end the scan
	// OnEncrypted, if set, is called for each encrypted record before it is used.
	OnEncrypted func()
	// Warn, if set, is told when the stream is a copy that lacks part of the range.
	Warn func(text string)
}

// Open reads the records that are stored when it begins. It uses none of the shards' read quota.
func Open(ctx context.Context, req Request) (duckdb.Relation, error) {
	if !req.To.IsZero() && req.To.Before(req.From) {
		return duckdb.Relation{}, stream.Errorf(stream.CodeInvalidArgument, "the time range ends before it begins")
	}
	meta, err := shardscan.Find(ctx, req.Broker, req.Stream)
	if err != nil {
		return duckdb.Relation{}, err
	}
	start := shardscan.Cursor{Stream: meta.ID, Shard: shardscan.AllShards, SinceMs: max(0, req.From.UnixMilli())}
	warning, err := shardscan.Behind(ctx, req.Broker, meta, start, max(0, req.To.UnixMilli()))
	if err != nil {
		return duckdb.Relation{}, err
	}
	if warning != "" && req.Warn != nil {
		req.Warn(warning)
	}
	snapshot, err := shardscan.Take(ctx, req.Broker, start)
	if err != nil {
		return duckdb.Relation{}, err
	}
	write := func(renamed map[string]string) (*encoder, string, error) {
		file, err := os.CreateTemp(req.Session.Dir(), "records")
		if err != nil {
			return nil, "", stream.Wrap(stream.CodeInternal, err, "create a scratch file")
		}
		defer file.Close()
		req.Session.Alias(file.Name(), "stream "+req.Stream)
		out := req.Session.ScratchWriter(file)
		rows := newEncoder(out, req.Columns)
		rows.renamed = renamed
		if err = req.copy(ctx, snapshot.Scan(start), rows); err == nil && rows.count == 0 {
			newest := snapshot.End().Reversed()
			newest.SinceMs = 0
			err = req.sample(ctx, snapshot.Scan(newest), rows)
		}
		return rows, file.Name(), cmp.Or(err, out.Flush())
	}
	rows, path, err := write(nil)
	if err == nil && len(rows.twins.Keys()) > 0 {
		// Records that were written before a twin showed up may have either spelling, so all are written again.
		_ = os.Remove(path) // otherwise it goes with the session
		req.Scanned = func(int64) error { return nil }
		names := rows.twinNames()
		if err := textprep.CheckTwinMentions(req.Columns, names); err != nil {
			return duckdb.Relation{}, stream.Errorf(stream.CodeInvalidArgument, "stream %s: %v", req.Stream, err)
		}
		if rows, path, err = write(names); err == nil && len(rows.twins.Keys()) > 0 {
			err = stream.Errorf(stream.CodeInvalidArgument, "stream %s has the keys %.200q, which cannot get columns of their own", req.Stream, rows.twins.Keys())
		}
	}
	if err == nil {
		path, err = req.keepSpellings(path, rows.schema.Columns())
	}
	if err != nil {
		return duckdb.Relation{}, err
	}
	return duckdb.Relation{SQL: rows.query(path), Files: []string{path}}, nil
}

func (req *Request) copy(ctx context.Context, records *shardscan.Scanner, rows *encoder) error {
	for {
		r, err := records.Next(ctx)
		if r == nil || !req.To.IsZero() && r.ArrivedMs >= req.To.UnixMilli() {
			return err
		}
		req.noteEncryption(r)
		if err := req.Scanned(int64(len(r.Data))); err != nil {
			return err
		}
		if err := rows.add(ctx, r); err != nil {
			return err
		}
	}
}

// sample infers columns without adding rows, so that a query of a quiet period is still valid.
func (req *Request) sample(ctx context.Context, records *shardscan.Scanner, rows *encoder) error {
	for rows.out = io.Discard; rows.count < sampleRecords; {
		r, err := records.Next(ctx)
		if r == nil {
			return err
		}
		req.noteEncryption(r)
		if err := rows.add(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func (req *Request) noteEncryption(r *shardscan.Record) {
	if r.Encrypted && req.OnEncrypted != nil {
		req.OnEncrypted()
	}
}
