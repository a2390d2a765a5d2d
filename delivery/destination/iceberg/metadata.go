package iceberg

import (
	"encoding/json"
	"fmt"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lake/icebergmeta"
)

type (
	metadata = icebergmeta.Metadata
	snapshot = icebergmeta.Snapshot
	spec     = icebergmeta.Spec
)

// hasBatch reports whether the table has a batch: whether one of the snapshots that led to the
// current one says so. Those that have expired are not known any more.
func hasBatch(m *metadata, batch string) bool {
	parents := make(map[int64]*snapshot, len(m.Snapshots))
	for i := range m.Snapshots {
		parents[m.Snapshots[i].ID] = &m.Snapshots[i]
	}
	s := m.CurrentSnapshot()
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
	var err error
	if t.schema, t.columns, err = m.Schema(); err != nil {
		return nil, err
	}
	t.measured = measuredColumns(m, t.columns)
	if t.partitioning, err = partitioningOf(t.spec, t.columns); err != nil {
		return nil, err
	}
	partition, err := json.Marshal(t.partitioning.schema)
	if err != nil {
		return nil, err
	}
	t.entryText = fmt.Sprintf(manifestSchema, partition)
	return t, json.Unmarshal([]byte(t.entryText), &t.entrySchema)
}
