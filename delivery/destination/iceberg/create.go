package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lake/icebergmeta"
)

// NewTable is what a table is to be.
type NewTable struct {
	Warehouse   string // that the catalog is asked for
	At          destination.Table
	Columns     *hive.Type // a Struct; it gets ids of its own
	Compression string     // of its files, as Parquet calls it
	Hours       []string   // columns by whose hours it is partitioned
	Properties  map[string]string
}

// ErrExists tells that there is such a table.
var ErrExists = errors.New("the table already exists")

// errReadOnly is why no table is made in a database. It is not retryable.
var errReadOnly = errors.New("cannot create tables in a PostgreSQL catalog; channels require a REST catalog")

// Create makes a table to which a Destination can append. Its namespace must be there.
func (c *Catalog) Create(ctx context.Context, t *NewTable) error {
	schema, partitions, err := t.describe()
	if err != nil {
		return err
	}
	if err := t.check(schema, partitions); err != nil {
		return err
	}
	if c.SQL != nil {
		return errReadOnly
	}
	client := c.rest(t.Warehouse)
	below, err := client.configured(ctx)
	if err != nil {
		return err
	}
	properties := map[string]string{"format-version": "2", "write.parquet.compression-codec": strings.ToLower(t.Compression)}
	maps.Copy(properties, t.Properties)
	var made struct{}
	err = client.do(ctx, http.MethodPost, below+"/namespaces/"+url.PathEscape(strings.ReplaceAll(t.At.Database, ".", "\x1f"))+"/tables", object{
		"name": t.At.Name, "schema": schema, "partition-spec": object{"spec-id": 0, "fields": partitions}, "properties": properties,
	}, &made)
	if errors.Is(err, errConflict) {
		return ErrExists
	}
	return err
}

// check refuses a table that could not be written, before it is made.
func (t *NewTable) check(schema object, partitions []object) error {
	text, err := json.Marshal(schema)
	if err != nil {
		return err
	}
	m := &metadata{Format: 2, Schemas: []json.RawMessage{text}, Specs: []spec{{}}}
	for _, p := range partitions {
		field, err := json.Marshal(p)
		if err != nil {
			return err
		}
		m.Specs[0].Fields = append(m.Specs[0].Fields, field)
	}
	_, err = open(m)
	return err
}

// Empty gives the properties of a table that has never had rows, and nil for others.
func (c *Catalog) Empty(ctx context.Context, warehouse string, t destination.Table) (map[string]string, error) {
	if c.SQL != nil {
		return nil, nil // none was made
	}
	m, err := c.rest(warehouse).load(ctx, t)
	if errors.Is(err, errNoTable) || err == nil && len(m.Snapshots) > 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return m.Properties, nil
}

// Drop removes a table. Its files stay.
func (c *Catalog) Drop(ctx context.Context, warehouse string, t destination.Table) error {
	if c.SQL != nil {
		return nil // none was made
	}
	client := c.rest(warehouse)
	to, err := client.urlOf(ctx, t)
	if err != nil {
		return err
	}
	if err = client.do(ctx, http.MethodDelete, to, nil, nil); errors.Is(err, errNoTable) {
		return nil
	}
	return err
}

// describe is the schema in Iceberg's words, with the partitions.
func (t *NewTable) describe() (schema object, partitions []object, err error) {
	ids := 0
	if schema, err = icebergmeta.Describe(t.Columns, &ids); err != nil {
		return nil, nil, err
	}
	schema["schema-id"] = 0
	partitions = []object{}
	const firstPartition = 1000 // as Iceberg counts them
	for i, name := range t.Hours {
		source := 0
		for _, f := range schema["fields"].([]object) {
			if f["name"] == name && f["type"] == "timestamptz" {
				source = f["id"].(int)
			}
		}
		if source == 0 {
			return nil, nil, fmt.Errorf("cannot partition by the hour of %.100q: it is not a column of timestamps with a time zone", name)
		}
		partitions = append(partitions, object{"source-id": source, "field-id": firstPartition + i, "name": name + "_hour", "transform": "hour"})
	}
	return schema, partitions, nil
}
