package iceberg

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	mathrand "math/rand/v2"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/convert/parquet"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	summaryBatch = "runnel.batch"
	maxListBytes = 64 << 20
	mostConflict = 20
	pageBytes    = 1 << 20
	groupBytes   = 32 << 20
	// reusedReaderBytes is the size of the largest record after which its reader is used again.
	reusedReaderBytes = 16 << 10
)

// rows are those of a batch for one table.
type rows struct {
	at      destination.Table
	batch   string
	table   *table
	there   bool // the table has them
	reader  *hive.Table
	format  *parquet.Format
	split   split
	data    []file // that are stored
	count   int64
	records []destination.ID

	err     error // why they have not arrived
	unknown bool  // they may have, after all
}

// begin looks at a table, for the rows of a batch. What is wrong is in err.
func (d *Destination) begin(ctx context.Context, at destination.Table, b *destination.Batch) *rows {
	// Other clusters may append to the table, too, and have batches of the same id.
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %d %s", b.ID, b.Arrived.UnixMilli(), d.source))
	w := &rows{at: at, batch: hex.EncodeToString(sum[:16]), split: split{parts: map[string]*part{}}}
	if d.Authorize != nil {
		w.err = d.Authorize(at)
	}
	if w.err == nil {
		w.err = w.open(ctx, d.catalog)
	}
	return w
}

func (w *rows) open(ctx context.Context, c catalog) error {
	m, err := c.load(ctx, w.at)
	if err != nil {
		return err
	}
	if w.table, err = open(m); err != nil {
		return err
	}
	w.there = hasBatch(m, w.batch)
	w.format, err = parquet.New(parquet.Config{Columns: w.table.columns, Compression: compression(m), PageBytes: pageBytes, GroupBytes: groupBytes})
	return err
}

// parse returns the row of a record.
func (w *rows) parse(data []byte) (_ []any, err error) {
	reader := w.reader
	if reader == nil {
		if reader, err = hive.NewTable(w.table.columns, hive.Reading{CaseSensitive: true, Base64: true}); err != nil {
			return nil, err
		}
	}
	// A reader keeps the buffers of its largest record, and each table of a batch has a reader.
	if w.reader = reader; len(data) > reusedReaderBytes {
		w.reader = nil
	}
	all, err := reader.Rows(data)
	if err != nil {
		return nil, err
	}
	if len(all) != 1 {
		return nil, fmt.Errorf("the record has %d JSON objects; it must have exactly one", len(all))
	}
	return all[0], nil
}

// compression is what the table asks for, if it is known here.
func compression(m *metadata) string {
	switch asked := strings.ToUpper(m.Properties["write.parquet.compression-codec"]); asked {
	case "UNCOMPRESSED", "GZIP", "SNAPPY":
		return asked
	}
	return "ZSTD"
}

// add adds a record. One that the table can not take fails, whether the others are there already
// or not: it may not have been set aside yet.
func (w *rows) add(r *destination.Record) *destination.Failure {
	if w.err != nil {
		w.records = append(w.records, r.ID)
		return nil
	}
	row, err := w.parse(r.Data)
	if err != nil {
		return &destination.Failure{Record: r.ID, Code: codeRecord, Message: err.Error()}
	}
	to, err := w.split.of(&w.table.partitioning, row)
	if err != nil {
		return &destination.Failure{Record: r.ID, Code: codePartition, Message: err.Error()}
	}
	w.records = append(w.records, r.ID)
	w.count++
	if !w.there {
		to.records = append(to.records, r.Data)
	}
	return nil
}

// append has a table take its rows.
func (d *Destination) append(ctx context.Context, w *rows) error {
	if w.there || w.count == 0 {
		return nil
	}
	if err := d.store(ctx, w); err != nil {
		return err
	}
	m := w.table.meta
	text, err := manifestOf(w.table, w.data)
	if err != nil {
		return err
	}
	manifest := fileOf(directoryOf(m, "write.metadata.path", "metadata"), w.batch, "-m0.avro", text)
	if err := d.files.write(ctx, manifest.location, text); err != nil {
		return err
	}
	manifest.rows = w.count
	select {
	case d.committing <- struct{}{}:
		defer func() { <-d.committing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return d.commit(ctx, w, manifest)
}

// directoryOf is where a table has files of a kind.
func directoryOf(m *metadata, property, usual string) string {
	if dir := m.Properties[property]; dir != "" {
		return strings.TrimSuffix(dir, "/")
	}
	return strings.TrimSuffix(m.Location, "/") + "/" + usual
}

// commit adds a snapshot. If somebody else has added one meanwhile, it goes behind that.
func (d *Destination) commit(ctx context.Context, w *rows, manifest file) error {
	m, uuid := w.table.meta, w.table.meta.UUID
	for try := 0; ; try++ {
		// The table may have changed since it was looked at, with as little as a second worker.
		if try > 0 {
			var err error
			if m, err = d.catalog.load(ctx, w.at); err != nil {
				return err
			}
			if m.UUID != uuid || m.Format != w.table.meta.Format {
				return errors.New("the table was replaced during the write")
			}
			if hasBatch(m, w.batch) {
				w.unknown = false
				return nil
			}
		}
		s, err := d.snapshot(ctx, m, w, manifest)
		if err != nil {
			return err
		}
		err = d.catalog.commit(ctx, w.at, m, s)
		if err == nil {
			return nil
		}
		w.unknown = w.unknown || !refused(err)
		if !errors.Is(err, errConflict) || try == mostConflict {
			return err
		}
		if err := wait(ctx, try); err != nil {
			return err
		}
	}
}

// wait waits longer from try to try, and not as long as others do.
func wait(ctx context.Context, try int) error {
	const first, most = 50 * time.Millisecond, 3 * time.Second
	return retry.Wait(ctx, mathrand.N(retry.Backoff(first, most, try+1)))
}

// snapshot makes the snapshot that has a manifest beside all those of the current one, and
// stores their list.
func (d *Destination) snapshot(ctx context.Context, m *metadata, w *rows, manifest file) (*snapshot, error) {
	var id [8]byte
	_, _ = rand.Read(id[:]) // never fails
	s := &snapshot{
		ID: int64(binary.BigEndian.Uint64(id[:]) & math.MaxInt64), Sequence: m.Sequence + 1, AtMs: max(d.now().UnixMilli(), m.UpdatedMs),
		SchemaID: w.table.meta.SchemaID, Summary: map[string]string{"operation": "append", summaryBatch: w.batch},
	}
	var list []byte
	var before map[string]string
	if parent := m.CurrentSnapshot(); parent != nil {
		s.Parent, before = &parent.ID, parent.Summary
		var err error
		if list, err = d.files.read(ctx, parent.ManifestList); err != nil {
			return nil, fmt.Errorf("read the manifests of the last snapshot: %w", err)
		}
	}
	files, size := int64(len(w.data)), int64(0)
	for _, f := range w.data {
		size += f.bytes
	}
	numbers(s.Summary, before, map[string]int64{"records": w.count, "data-files": files, "files-size": size})
	list, err := listOf(list, s, w.table, manifest, w.data)
	if err != nil {
		return nil, fmt.Errorf("read the manifests of the last snapshot: %w", err)
	}
	s.ManifestList = fmt.Sprintf("%s/snap-%d-%s.avro", directoryOf(m, "write.metadata.path", "metadata"), s.ID, w.batch)
	return s, d.files.write(ctx, s.ManifestList, list)
}
