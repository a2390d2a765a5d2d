package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/domain/hive"
)

// metadata is what a catalog tells of a table, as far as it is needed here.
type metadata struct {
	Format     int               `json:"format-version"`
	UUID       string            `json:"table-uuid"`
	Location   string            `json:"location"`
	Sequence   int64             `json:"last-sequence-number"`
	UpdatedMs  int64             `json:"last-updated-ms"`
	SchemaID   int               `json:"current-schema-id"`
	Schemas    []json.RawMessage `json:"schemas"`
	SpecID     int               `json:"default-spec-id"`
	Specs      []spec            `json:"partition-specs"`
	OrderID    int               `json:"default-sort-order-id"`
	Orders     []sortOrder       `json:"sort-orders"`
	Properties map[string]string `json:"properties"`
	Current    *int64            `json:"current-snapshot-id"`
	Snapshots  []snapshot        `json:"snapshots"`

	catalog, file string // in a database: whose it is, and where it was read
}

type spec struct {
	ID     int               `json:"spec-id"`
	Fields []json.RawMessage `json:"fields"`
}

type sortOrder struct {
	ID     int `json:"order-id"`
	Fields []struct {
		Source    int    `json:"source-id"`
		Transform string `json:"transform"`
	} `json:"fields"`
}

// sortedBy reports whether the table's sort order has a column with an order-preserving transform.
func (m *metadata) sortedBy(column int) bool {
	for _, order := range m.Orders {
		for _, f := range order.Fields {
			if order.ID == m.OrderID && f.Source == column && f.Transform != "void" && !strings.HasPrefix(f.Transform, "bucket") {
				return true
			}
		}
	}
	return false
}

type snapshot struct {
	ID           int64             `json:"snapshot-id"`
	Parent       *int64            `json:"parent-snapshot-id,omitempty"`
	Sequence     int64             `json:"sequence-number"`
	AtMs         int64             `json:"timestamp-ms"`
	ManifestList string            `json:"manifest-list"`
	Summary      map[string]string `json:"summary"`
	SchemaID     int               `json:"schema-id"`
}

// current is the current snapshot, nil if there is none.
func (m *metadata) current() *snapshot {
	for i := range m.Snapshots {
		if m.Current != nil && m.Snapshots[i].ID == *m.Current {
			return &m.Snapshots[i]
		}
	}
	return nil
}

// has tells whether the table has a batch: whether one of the snapshots that led to the
// current one says so. Those that have expired are not known any more.
func (m *metadata) has(batch string) bool {
	parents := make(map[int64]*snapshot, len(m.Snapshots))
	for i := range m.Snapshots {
		parents[m.Snapshots[i].ID] = &m.Snapshots[i]
	}
	s := m.current()
	for range m.Snapshots { // however their parents may go round
		if s == nil {
			return false
		}
		if s.Summary[summaryBatch] == batch {
			return true
		}
		if s.Parent == nil {
			return false
		}
		s = parents[*s.Parent]
	}
	return false
}

// table is one that can be appended to.
type table struct {
	meta    *metadata
	schema  json.RawMessage
	columns *hive.Type

	spec         []json.RawMessage
	partitioning partitioning
	measured     []measuredColumn

	entryText   string // the Avro schema of its manifests
	entrySchema any    // entryText, parsed
}

// open finds out whether a table is one that can be appended to.
func open(m *metadata) (*table, error) {
	if m.Format != 2 {
		return nil, fmt.Errorf("the table has format version %d; only version 2 can be written", m.Format)
	}
	t := &table{meta: m, spec: []json.RawMessage{}}
	for _, s := range m.Specs {
		if s.ID == m.SpecID {
			t.spec = append(t.spec, s.Fields...)
		}
	}
	for _, s := range m.Schemas {
		var said struct {
			ID *int `json:"schema-id"`
			structType
		}
		if err := json.Unmarshal(s, &said); err != nil {
			return nil, fmt.Errorf("read the table's schema: %w", err)
		}
		if said.ID == nil || *said.ID != m.SchemaID {
			continue
		}
		columns, err := said.hive(0)
		if err != nil {
			return nil, err
		}
		if len(columns.Fields) == 0 {
			return nil, errors.New("the table has no columns")
		}
		t.schema, t.columns, t.measured = s, columns, measuredColumns(m, columns)
		if t.partitioning, err = partitioningOf(t.spec, columns); err != nil {
			return nil, err
		}
		partition, err := json.Marshal(t.partitioning.schema)
		if err != nil {
			return nil, err
		}
		t.entryText = fmt.Sprintf(manifestSchema, partition)
		return t, json.Unmarshal([]byte(t.entryText), &t.entrySchema)
	}
	return nil, fmt.Errorf("the table has no schema %d", m.SchemaID)
}

// structType is a struct in a schema, as it is in JSON.
type structType struct {
	Fields []struct {
		ID       int             `json:"id"`
		Name     string          `json:"name"`
		Required bool            `json:"required"`
		Type     json.RawMessage `json:"type"`
	} `json:"fields"`
}

const maxDepth = 32

func (s *structType) hive(depth int) (*hive.Type, error) {
	t := &hive.Type{Kind: hive.Struct}
	for _, f := range s.Fields {
		inner, err := typeOf(f.Type, depth+1)
		if err != nil {
			return nil, fmt.Errorf("column %.100q: %w", f.Name, err)
		}
		t.Fields = append(t.Fields, hive.Field{Name: f.Name, Type: inner, ID: f.ID, Required: f.Required})
	}
	return t, nil
}

// typeOf is a type in the words of package hive.
func typeOf(text json.RawMessage, depth int) (*hive.Type, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("nested more than %d levels deep", maxDepth)
	}
	var word string
	if json.Unmarshal(text, &word) == nil {
		return simpleType(word)
	}
	var said struct {
		Type string `json:"type"`
		structType
		ElementID       int             `json:"element-id"`
		Element         json.RawMessage `json:"element"`
		ElementRequired bool            `json:"element-required"`
		KeyID           int             `json:"key-id"`
		Key             json.RawMessage `json:"key"`
		ValueID         int             `json:"value-id"`
		Value           json.RawMessage `json:"value"`
		ValueRequired   bool            `json:"value-required"`
	}
	if err := json.Unmarshal(text, &said); err != nil {
		return nil, err
	}
	var err error
	switch said.Type {
	case "struct":
		return said.hive(depth)
	case "list":
		t := &hive.Type{Kind: hive.Array, ElementID: said.ElementID, ElementRequired: said.ElementRequired}
		t.Element, err = typeOf(said.Element, depth+1)
		return t, err
	case "map":
		t := &hive.Type{Kind: hive.Map, KeyID: said.KeyID, ElementID: said.ValueID, ElementRequired: said.ValueRequired}
		if t.Key, err = typeOf(said.Key, depth+1); err == nil {
			t.Element, err = typeOf(said.Value, depth+1)
		}
		if err == nil && t.Key.Kind >= hive.Array {
			err = errors.New("a map key cannot be a list, map or struct")
		}
		return t, err
	}
	return nil, fmt.Errorf("type %.50q cannot be written", said.Type)
}

var simple = map[string]hive.Type{
	"boolean": {Kind: hive.Boolean}, "int": {Kind: hive.Int}, "long": {Kind: hive.BigInt}, "float": {Kind: hive.Float}, "double": {Kind: hive.Double},
	"date": {Kind: hive.Date}, "timestamp": {Kind: hive.Timestamp, Zoneless: true}, "timestamptz": {Kind: hive.Timestamp}, "string": {Kind: hive.String},
	"binary": {Kind: hive.Binary},
}

func simpleType(word string) (*hive.Type, error) {
	if t, ok := simple[word]; ok {
		return &t, nil
	}
	if inner, ok := strings.CutPrefix(strings.ReplaceAll(word, " ", ""), "decimal("); ok {
		precision, scale, _ := strings.Cut(strings.TrimSuffix(inner, ")"), ",")
		p, err := strconv.Atoi(precision)
		s, err2 := strconv.Atoi(scale)
		if err == nil && err2 == nil && p >= 1 && p <= 38 && s >= 0 && s <= p {
			return &hive.Type{Kind: hive.Decimal, Precision: p, Scale: s}, nil
		}
	}
	return nil, fmt.Errorf("type %.50q cannot be written", word)
}
