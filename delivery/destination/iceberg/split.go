package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/internal/host/supervise"
)

const (
	// mostPartitions are those that the rows of a batch may be in, as in buckets.
	mostPartitions = 500
	// atOnce is how many files are stored at a time. A file of more than smallFileBytes is stored
	// before the next one is encoded.
	atOnce         = 8
	smallFileBytes = 2 << 20
	// targetFileBytes is the size at which a file ends, after its current row group.
	targetFileBytes = 32 << 20
	// leastKept is what the records of a batch may become by processors before they are stored,
	// in bytes with those of keeping a record.
	leastKept   = 16 << 20
	bytesToKeep = 24
)

// split holds the records of a table by partition until they are stored. An unpartitioned table has
// one partition. Records are kept as JSON and parsed again when they are stored, so a batch has only
// one Parquet writer open, however many tables and partitions it has.
type split struct {
	parts map[string]*part
	order []*part // so that files have the same names when a batch comes again
}

type part struct {
	values  record
	records [][]byte
}

var errPartitions = errors.New("the batch has reached the limit of 500 partitions")

// of finds the partition of a row.
func (s *split) of(by *partitioning, row []any) (*part, error) {
	values, key, err := by.values(row)
	if err != nil {
		return nil, fmt.Errorf("compute the record's partition: %w", err)
	}
	p := s.parts[key]
	if p == nil {
		if len(s.parts) == mostPartitions {
			return nil, errPartitions
		}
		p = &part{values: values}
		s.parts[key] = p
		s.order = append(s.order, p)
	}
	return p, nil
}

// store writes the buffered records of a table to data files, at least one for each partition.
func (d *Destination) store(ctx context.Context, w *rows) error {
	group, storing := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	var err error
	for _, p := range w.split.order {
		records := p.records
		p.records = nil // also after an error: the records are then delivered again
		for len(records) > 0 && err == nil {
			var content []byte
			var metrics *fileMetrics
			if content, metrics, err = w.encode(storing, records); err != nil {
				break
			}
			records = records[metrics.rows:]
			f := fileOf(directoryOf(w.table.meta, "write.data.path", "data"), fmt.Sprintf("%s-%d", w.batch, len(w.data)), ".parquet", content)
			f.partition = p.values
			if f.entry, err = w.table.entryOf(f, metrics); err != nil {
				break
			}
			w.data = append(w.data, f)
			if len(content) > smallFileBytes {
				err = d.files.write(storing, f.location, content)
			} else {
				group.Go(supervise.ErrFunc(ctx, func() error { return d.files.write(storing, f.location, content) }))
			}
		}
	}
	if failed := group.Wait(); failed != nil {
		return failed // the cause, if err is only the cancellation
	}
	return err
}

// encode returns a Parquet file of as many of the records as fit in one, and its metrics.
func (w *rows) encode(ctx context.Context, records [][]byte) ([]byte, *fileMetrics, error) {
	var content bytes.Buffer
	f, metrics := w.format.Open(&content), newFileMetrics(w.table.measured)
	for _, data := range records {
		if err := ctx.Err(); err != nil {
			return nil, nil, err
		}
		row, err := w.parse(data)
		if err != nil {
			return nil, nil, err
		}
		if err := f.Write(row, len(data)); err != nil {
			return nil, nil, err
		}
		if metrics.add(row); content.Len() >= targetFileBytes {
			break
		}
	}
	err := f.Close()
	return content.Bytes(), metrics, err
}
