package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lake/icebergmeta"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/internal/icebergtable"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/internal/textprep"
	"github.com/runnel-io/runnel/service/querysvc/internal/partition"
	"github.com/runnel-io/runnel/service/querysvc/internal/serde"
	"github.com/runnel-io/runnel/stream"
)

// icebergTable reads the metadata of an Iceberg table. The columns in the catalog are only an inexact copy.
func icebergTable(ctx context.Context, view *lake.View, in *catalog.TableInput) (*table, error) {
	m, err := icebergtable.Load(ctx, view, in)
	if err == nil && m.Format != 1 && m.Format != 2 {
		err = fmt.Errorf("version %d of the Iceberg format is not supported", m.Format)
	}
	var columns *hive.Type
	if err == nil {
		_, columns, err = m.Schema()
	}
	if err == nil {
		err = serde.CheckNames(columns)
	}
	if err != nil {
		return nil, icebergError(ctx, err)
	}
	return &table{fields: columns.Fields, iceberg: m, format: &serde.Format{Kind: serde.Parquet}}, nil
}

func icebergError(ctx context.Context, err error) error {
	if _, coded := errors.AsType[*stream.Error](err); err == nil || coded || ctx.Err() != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return invalid("%v", needsTrino(err))
}

// IcebergColumns returns the columns of an Iceberg table. A timestamp that is not Zoneless is DuckDB's TIMESTAMPTZ.
func IcebergColumns(ctx context.Context, view *lake.View, t *catalog.Table) ([]hive.Field, error) {
	parsed, err := icebergTable(ctx, view, &t.TableInput)
	if err != nil {
		return nil, about("table "+t.DatabaseName+"."+t.Name, err)
	}
	return parsed.fields, nil
}

// manifestEntry is what an Iceberg table says of a file.
type manifestEntry struct {
	url      string // in the spelling that delete files use
	sequence int64
	identity []int // the IDs of the columns by whose values it is partitioned
}

// listIceberg returns the data files of the current snapshot that can have rows for the query, and sets s.deletes.
func (s *scanner) listIceberg(ctx context.Context) (files []*file, err error) {
	if slices.Contains(s.Columns, "$partition") {
		return nil, icebergError(ctx, errors.New(`the column "$partition" of an Iceberg table is not supported`))
	}
	mayMatch, err := s.boundsFilter(ctx)
	if err != nil {
		return nil, err
	}
	whole, identity, size := &folder{format: s.format}, s.iceberg.IdentityColumns(), 0
	err = icebergtable.Files(ctx, s.Lake, s.iceberg, func(e *icebergmeta.File) (err error) {
		switch {
		case e.Content == icebergmeta.Data && !mayMatch(e):
			return nil
		case e.Content != icebergmeta.Data && e.Content != icebergmeta.PositionDeletes:
			return errors.New("equality deletes are not supported")
		case !strings.EqualFold(e.Format, "PARQUET"):
			return fmt.Errorf("files in the format %.20q are not supported in an Iceberg table", e.Format)
		case len(files)+len(s.deletes) == maxFiles || size > maxSQLBytes:
			return fmt.Errorf("the query covers more than %d objects, or %d MiB of their names", maxFiles, maxSQLBytes>>20)
		}
		size += len(e.Location)
		f := &file{folder: whole, entry: &manifestEntry{e.Location, e.Sequence, identity[e.SpecID]}}
		if e.Content == icebergmeta.Data {
			files = append(files, f)
		} else {
			s.deletes = append(s.deletes, f)
		}
		f.Location, err = lake.Parse(e.Location)
		return err
	})
	if err != nil {
		return nil, icebergError(ctx, err)
	}
	slices.SortFunc(files, func(a, b *file) int {
		return cmp.Or(cmp.Compare(a.entry.sequence, b.entry.sequence), strings.Compare(a.Key, b.Key))
	})
	s.deletes = slices.DeleteFunc(s.deletes, func(d *file) bool { return len(files) == 0 || d.entry.sequence < files[0].entry.sequence })
	all := slices.Concat(files, s.deletes)
	return files, inParallel(ctx, len(all), parallelListings, func(ctx context.Context, i int) (err error) {
		all[i].Object, err = s.Lake.Stat(ctx, all[i].Location)
		return err
	})
}

// inspectIceberg finds the table's columns in a data file by their IDs.
func (s *scanner) inspectIceberg(f *file) error {
	in, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer in.Close()
	stored, err := textprep.ParquetFieldsWithIDs(io.NewSectionReader(in, 0, f.Size))
	if err != nil {
		return err
	}
	byID, err := serde.MatchIDs(s.neededFields(f.layout), stored, f.entry.identity)
	if err != nil {
		return needsTrino(err)
	}
	// Files with the same schema share the text.
	shared, known := s.matches.LoadOrStore(byID, &byID)
	if !known && s.matchBytes.Add(int64(byID.Size())) > maxSQLBytes {
		return errTooMuchSQL
	}
	f.layout = serde.Layout{Kind: serde.Parquet, ByID: shared.(*serde.Match)}
	return nil
}

// withoutDeleted returns a join that removes the rows that the position deletes name in the given data files.
func (s *scanner) withoutDeleted(files []*file) string {
	if len(s.deletes) == 0 {
		return ""
	}
	list := func(of []*file, value func(*file) string) string { return partition.List(lists.Map(of, value)) }
	numbered := func(of []*file) string {
		return fmt.Sprintf("(SELECT unnest(range(%d)) AS n, unnest(%s) AS url, CAST(unnest(%s) AS BIGINT) AS sequence)", len(of),
			list(of, func(f *file) string { return f.entry.url }), list(of, func(f *file) string { return strconv.FormatInt(f.entry.sequence, 10) }))
	}
	return fmt.Sprintf(` ANTI JOIN (SELECT data.n + 1 AS "$deleted_file", pos AS "$deleted_row"`+
		` FROM (SELECT file_path, pos, CAST(file_index AS BIGINT) AS n FROM read_parquet(%s, hive_partitioning = false)) AS marks`+
		` JOIN %s AS deletes ON deletes.n = marks.n JOIN %s AS data ON data.url = file_path AND data.sequence <= deletes.sequence)`+
		` ON %s = "$deleted_file" AND %s = "$deleted_row"`,
		list(s.deletes, func(f *file) string { return f.path }), numbered(s.deletes), numbered(files), serde.FileNumber, serde.RowNumber)
}
