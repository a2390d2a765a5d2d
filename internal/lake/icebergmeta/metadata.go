// Package icebergmeta reads the metadata files and manifests of Apache Iceberg tables, and converts their
// schemas. Delivery and queries share it. Users can write these files, so all work on them is bounded.
package icebergmeta

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// MaxFileBytes limits a metadata file, a manifest list and a manifest, before and after decompression.
const MaxFileBytes = 64 << 20

// maxValues limits the JSON values of a metadata file, which take more memory than their text.
const maxValues = 1 << 20

// Metadata is the part of a table's metadata file that Runnel uses.
type Metadata struct {
	Format     int               `json:"format-version"`
	UUID       string            `json:"table-uuid"`
	Location   string            `json:"location"`
	Sequence   int64             `json:"last-sequence-number"`
	UpdatedMs  int64             `json:"last-updated-ms"`
	SchemaID   int               `json:"current-schema-id"`
	Schemas    []json.RawMessage `json:"schemas"`
	SpecID     int               `json:"default-spec-id"`
	Specs      []Spec            `json:"partition-specs"`
	OrderID    int               `json:"default-sort-order-id"`
	Orders     []sortOrder       `json:"sort-orders"`
	Properties map[string]string `json:"properties"`
	Current    *int64            `json:"current-snapshot-id"`
	Snapshots  []Snapshot        `json:"snapshots"`

	Catalog string `json:"-"` // its name in a JDBC catalog
	File    string `json:"-"` // where it was read, unless it came from a REST catalog
}

// Spec is a partition spec.
type Spec struct {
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

// SortedBy reports whether the table's sort order has a column with an order-preserving transform.
func (m *Metadata) SortedBy(column int) bool {
	for _, order := range m.Orders {
		for _, f := range order.Fields {
			if order.ID == m.OrderID && f.Source == column && f.Transform != "void" && !strings.HasPrefix(f.Transform, "bucket") {
				return true
			}
		}
	}
	return false
}

// Snapshot is a version of a table's rows.
type Snapshot struct {
	ID           int64             `json:"snapshot-id"`
	Parent       *int64            `json:"parent-snapshot-id,omitempty"`
	Sequence     int64             `json:"sequence-number"`
	AtMs         int64             `json:"timestamp-ms"`
	ManifestList string            `json:"manifest-list"`
	Summary      map[string]string `json:"summary"`
	SchemaID     int               `json:"schema-id"`
}

// CurrentSnapshot returns nil if there is none.
func (m *Metadata) CurrentSnapshot() *Snapshot {
	for i := range m.Snapshots {
		if m.Current != nil && m.Snapshots[i].ID == *m.Current {
			return &m.Snapshots[i]
		}
	}
	return nil
}

// Expand returns the JSON of a metadata file, which may be compressed.
func Expand(file []byte) ([]byte, error) {
	if bytes.HasPrefix(file, []byte("\x1f\x8b")) {
		r, err := gzip.NewReader(bytes.NewReader(file))
		if err == nil {
			file, err = io.ReadAll(io.LimitReader(r, MaxFileBytes+1))
		}
		if err != nil {
			return nil, err
		}
	}
	if len(file) > MaxFileBytes || bytes.Count(file, []byte(",")) > maxValues {
		return nil, fmt.Errorf("it has more than %d MiB or %d values; expire snapshots of the table", MaxFileBytes>>20, maxValues)
	}
	return file, nil
}

// Parse parses the JSON of the metadata file at a location.
func Parse(location string, text []byte) (*Metadata, error) {
	m := &Metadata{File: location}
	if err := json.Unmarshal(text, m); err != nil {
		return nil, err
	}
	if m.UUID == "" {
		return nil, errors.New("the table UUID is missing")
	}
	if m.Current != nil && *m.Current != -1 && m.CurrentSnapshot() == nil {
		return nil, errors.New("the current snapshot is missing")
	}
	return m, nil
}

// The table properties with which delivery keeps the metadata from growing without limit.
const (
	KeepSnapshots     = "runnel.snapshots.keep"
	DeleteOldMetadata = "write.metadata.delete-after-commit.enabled"
)
