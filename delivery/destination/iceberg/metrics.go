package iceberg

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// metricsMode is a value of the table properties write.metadata.metrics.*. A positive mode is the
// width to which the bounds of strings and binary values are truncated.
type metricsMode int

const (
	modeNone    metricsMode = -1
	modeCounts  metricsMode = 0
	modeDefault metricsMode = 16
	modeFull    metricsMode = math.MaxInt32

	// defaultInferredColumns is how many columns have metrics if the table sets no default mode.
	defaultInferredColumns = 100
	// maxBoundBytes limits what one value adds to a manifest. A longer bound is omitted, not
	// truncated: in mode "full", engines answer min() and max() from the bounds.
	maxBoundBytes = 4 << 10
)

// parseMode returns the fallback for a missing or invalid mode, as Iceberg's Java library does.
func parseMode(text string, fallback metricsMode) metricsMode {
	switch text = strings.ToLower(text); text {
	case "none":
		return modeNone
	case "counts":
		return modeCounts
	case "full":
		return modeFull
	}
	digits, opens := strings.CutPrefix(text, "truncate(")
	digits, closes := strings.CutSuffix(digits, ")")
	if n, err := strconv.ParseInt(digits, 10, 32); opens && closes && err == nil && n > 0 {
		return metricsMode(n)
	}
	return fallback
}

// measuredColumn is a primitive column for which manifests have metrics.
type measuredColumn struct {
	id   int
	path []int // the index of a field in each struct that leads to it
	typ  *hive.Type
	mode metricsMode
}

// measuredColumns selects columns and modes by the rules of MetricsConfig in Iceberg's Java
// library. Values in lists and maps have no metrics.
func measuredColumns(m *metadata, columns *hive.Type) []measuredColumn {
	const property = "write.metadata.metrics."
	fallback, inferred := modeNone, map[int]bool{}
	if text, ok := m.Properties[property+"default"]; ok {
		fallback = parseMode(text, modeDefault)
	} else {
		limit, err := strconv.Atoi(m.Properties[property+"max-inferred-column-defaults"])
		if err != nil || limit < 0 {
			limit = defaultInferredColumns
		}
		firstPrimitives(columns, limit, inferred)
	}
	var all []measuredColumn
	var visit func(in *hive.Type, path []int, parent string)
	visit = func(in *hive.Type, path []int, parent string) {
		for i, f := range in.Fields {
			c := measuredColumn{id: f.ID, path: append(slices.Clip(path), i), typ: f.Type, mode: fallback}
			if f.Type.Kind >= hive.Array {
				visit(f.Type, c.path, parent+f.Name+".") // only a struct has fields
				continue
			}
			if inferred[f.ID] || fallback <= modeCounts && m.SortedBy(f.ID) {
				c.mode = modeDefault
			}
			if text, ok := m.Properties[property+"column."+parent+f.Name]; ok {
				c.mode = parseMode(text, fallback)
			}
			if c.mode != modeNone {
				all = append(all, c)
			}
		}
	}
	visit(columns, nil, "")
	return all
}

// firstPrimitives adds the IDs of primitive fields to ids until it has limit of them. The direct
// children of a type come before the fields nested in them.
func firstPrimitives(t *hive.Type, limit int, ids map[int]bool) {
	children := slices.Clip(t.Fields)
	if t.Key != nil {
		children = append(children, hive.Field{ID: t.KeyID, Type: t.Key})
	}
	if t.Element != nil {
		children = append(children, hive.Field{ID: t.ElementID, Type: t.Element})
	}
	for _, f := range children {
		if f.Type.Kind < hive.Array && len(ids) < limit {
			ids[f.ID] = true
		}
	}
	for _, f := range children {
		firstPrimitives(f.Type, limit, ids)
	}
}

// valueAt returns the value at a path in a row, or nil if it or a struct above it is null.
func valueAt(row []any, path []int) any {
	var v any = row
	for _, i := range path {
		fields, _ := v.([]any)
		if fields == nil {
			return nil
		}
		v = fields[i]
	}
	return v
}

// fileMetrics collects the metrics of one data file.
type fileMetrics struct {
	columns []measuredColumn
	ranges  []valueRange // by index in columns
	rows    int64
}

func newFileMetrics(columns []measuredColumn) *fileMetrics {
	return &fileMetrics{columns: columns, ranges: make([]valueRange, len(columns))}
}

func (m *fileMetrics) add(row []any) {
	m.rows++
	for i := range m.columns {
		m.ranges[i].add(valueAt(row, m.columns[i].path))
	}
}

// describe sets the record count and the column metrics of a manifest's data_file record.
func (m *fileMetrics) describe(dataFile record) {
	var values, nulls, nans, lowers, uppers []any
	for i, c := range m.columns {
		id, r := int64(c.id), &m.ranges[i]
		values = append(values, record{119: id, 120: m.rows})
		nulls = append(nulls, record{121: id, 122: r.nulls})
		if c.typ.Kind == hive.Float || c.typ.Kind == hive.Double {
			nans = append(nans, record{138: id, 139: r.nans})
		}
		if c.mode == modeCounts {
			continue
		}
		lower, upper := r.bounds(c.typ, int(c.mode))
		if s, ok := lower.(string); ok && len(s) <= maxBoundBytes {
			lowers = append(lowers, record{126: id, 127: s})
		}
		if s, ok := upper.(string); ok && len(s) <= maxBoundBytes {
			uppers = append(uppers, record{129: id, 130: s})
		}
	}
	dataFile[103], dataFile[109], dataFile[110], dataFile[137], dataFile[125], dataFile[128] = m.rows, values, nulls, nans, lowers, uppers
}
