package scan

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/delivery/convert/parquet"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/service/querysvc/internal/orcread"
	"github.com/runnel-io/runnel/service/querysvc/internal/serde"
)

// maxORCLeaves limits the memory of the Parquet writer, which has buffers for each.
const maxORCLeaves = 2000

// convertORC writes the needed columns of an ORC file as Parquet, because DuckDB cannot read ORC.
func (s *scanner) convertORC(ctx context.Context, w io.Writer, f *file) error {
	in, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer in.Close()
	source, err := orcread.Open(io.NewSectionReader(in, 0, f.Size))
	if err != nil {
		return needsTrino(err)
	}
	columns := &hive.Type{Kind: hive.Struct, Fields: slices.Clone(s.neededFields(f.layout))}
	if hive.Leaves(columns) > maxORCLeaves {
		return needsTrino(fmt.Errorf("the query needs more than %d columns and fields of an ORC table", maxORCLeaves))
	}
	positions := make([]int, len(columns.Fields))
	for i, c := range columns.Fields {
		if positions[i], err = s.orcPosition(f.folder.format, source.Names, strings.ToLower(c.Name)); err != nil {
			return err
		}
		if c.Type.Kind == hive.Timestamp { // which spares DuckDB a slow cast
			columns.Fields[i].Type = &hive.Type{Kind: hive.Timestamp, Zoneless: true}
		}
	}
	format, err := parquet.New(parquet.Config{Columns: columns, Compression: "SNAPPY", PageBytes: 256 << 10, GroupBytes: 8 << 20})
	if err != nil {
		return err
	}
	out := format.Open(w)
	if err := source.Read(ctx, columns.Fields, positions, out.Write); err != nil {
		return needsTrino(err)
	}
	return out.Close()
}

// orcPosition finds a column among those of a file. Athena goes by position unless the table says otherwise.
func (s *scanner) orcPosition(format *serde.Format, stored []string, column string) (int, error) {
	byPosition, byName := slices.Index(s.names, column), slices.IndexFunc(stored, func(name string) bool { return strings.EqualFold(name, column) })
	switch {
	case !s.needs(column): // the query only counts rows
		return -1, nil
	case format.ByName && !slices.Contains(stored, "_col0"): // Hive once stored no names
		return byName, nil
	case !format.ByPosition && byName >= 0 && byName != byPosition:
		return 0, fmt.Errorf("column %s has another position in it than in the table; "+
			"set the property orc.column.index.access to false to match columns by name, or to true to match them by position", column)
	}
	return byPosition, nil
}

func needsTrino(err error) error { return fmt.Errorf("%w; %s", err, serde.UseTrino) }
