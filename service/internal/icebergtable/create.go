package icebergtable

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lake/icebergmeta"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/stream"
)

type object = map[string]any

// firstPartitionID is where Iceberg starts to number partition fields.
const firstPartitionID = 1000

// Create writes the metadata of an empty table with the columns and location of t, records it in t, and calls
// publish, which must store t. partitionedBy is in Athena's syntax: region, day(ts), bucket(16, id).
func Create(ctx context.Context, view *lake.View, t *catalog.TableInput, partitionedBy []string, publish func() error) error {
	switch {
	case len(t.Columns()) == 0:
		return invalid("an Iceberg table needs columns")
	case len(t.PartitionKeys) > 0:
		return invalid("an Iceberg table has no partition keys; list them as columns, and partition it with CREATE TABLE ... PARTITIONED BY (column)")
	case t.Parameters[catalog.MetadataLocation] != "":
		return invalid("a new Iceberg table cannot have the parameter %s", catalog.MetadataLocation)
	}
	folder, err := lake.Parse(t.StorageDescriptor.Location)
	if err != nil {
		return err
	}
	text, err := firstMetadata(t, folder, partitionedBy)
	if err != nil {
		return invalid("%v", err)
	}
	if err := checkEmpty(ctx, view, folder); err != nil {
		return err
	}
	at := folder.Join("metadata/00000-" + uuid.NewString() + ".metadata.json")
	if err := view.Put(ctx, at, bytes.NewReader(text)); err != nil {
		return err
	}
	if t.Parameters == nil {
		t.Parameters = map[string]string{}
	}
	t.TableType, t.Parameters["table_type"], t.Parameters[catalog.MetadataLocation] = "EXTERNAL_TABLE", "ICEBERG", at.String()
	// After any other error the table may exist, and need the file.
	rejections := []stream.Code{stream.CodeNotFound, stream.CodeValidation, stream.CodeInvalidArgument, stream.CodeAccessDenied, stream.CodeLimitExceeded}
	if err = publish(); err != nil && slices.Contains(rejections, stream.CodeOf(err)) {
		_ = view.UndoPut(ctx, at) // the first error is the one to report
	}
	return err
}

// checkEmpty protects other data from DROP TABLE and VACUUM, which take all in these two folders for the table's.
func checkEmpty(ctx context.Context, view *lake.View, table lake.Location) error {
	for _, name := range []string{"data/", "metadata/"} {
		for o, err := range view.List(ctx, table.Join(name)) {
			if err != nil || o.Size > 0 {
				return cmp.Or(err, invalid("%s already holds data; delete it, or choose another location", table.Join(name)))
			}
		}
	}
	return nil
}

func firstMetadata(t *catalog.TableInput, folder lake.Location, partitionedBy []string) ([]byte, error) {
	columns := &hive.Type{Kind: hive.Struct}
	for _, c := range t.Columns() {
		kind, err := hive.Parse(c.Type)
		if err != nil {
			return nil, fmt.Errorf("column %.100q: %w", c.Name, err)
		}
		columns.Fields = append(columns.Fields, hive.Field{Name: strings.ToLower(c.Name), Type: kind})
	}
	if err := adapt(columns); err != nil {
		return nil, err
	}
	lastID := 0
	schema, err := icebergmeta.Describe(columns, &lastID)
	if err != nil {
		return nil, fmt.Errorf("%w; use int for small integers, and string for text", err)
	}
	schema["schema-id"] = 0
	for i, c := range t.Columns() {
		if c.Comment != "" {
			schema["fields"].([]object)[i]["doc"] = c.Comment
		}
	}
	spec, err := partitionSpec(columns.Fields, partitionedBy)
	if err != nil {
		return nil, err
	}
	properties := map[string]string{icebergmeta.KeepSnapshots: "100", icebergmeta.DeleteOldMetadata: "true"}
	for name, value := range t.Parameters {
		if family, _, _ := strings.Cut(name, "."); slices.Contains([]string{"write", "read", "commit", "history", "runnel", "comment"}, family) {
			properties[name] = value
		}
	}
	if _, err := strconv.ParseUint(properties[icebergmeta.KeepSnapshots], 10, 31); err != nil {
		return nil, fmt.Errorf("the property %s must be a number of snapshots, or 0 to keep all", icebergmeta.KeepSnapshots)
	}
	return json.Marshal(object{
		"format-version": 2, "table-uuid": uuid.NewString(), "location": strings.TrimSuffix(folder.String(), "/"),
		"last-sequence-number": 0, "last-updated-ms": time.Now().UnixMilli(), "properties": properties,
		"schemas": []object{schema}, "current-schema-id": 0, "last-column-id": lastID,
		"partition-specs": []object{{"spec-id": 0, "fields": spec}}, "default-spec-id": 0, "last-partition-id": firstPartitionID + len(spec) - 1,
		"sort-orders": []object{{"order-id": 0, "fields": []object{}}}, "default-sort-order-id": 0,
		"current-snapshot-id": -1, "snapshots": []object{},
	})
}

// adapt makes timestamps zoneless, as in Athena, and rejects repeated names.
func adapt(t *hive.Type) error {
	if t == nil {
		return nil
	}
	t.Zoneless = t.Kind == hive.Timestamp
	seen := map[string]bool{}
	for _, f := range t.Fields {
		if seen[f.Name] {
			return fmt.Errorf("the name %.100q is used twice", f.Name)
		}
		seen[f.Name] = true
		if err := adapt(f.Type); err != nil {
			return err
		}
	}
	return cmp.Or(adapt(t.Key), adapt(t.Element))
}

var (
	transformCall  = regexp.MustCompile(`^(?:(year|month|day|hour)s?\s*\(|(bucket|truncate)\s*\(\s*([1-9]\d{0,8})\s*,)\s*(.+?)\s*\)$`)
	transformKinds = map[string][]hive.Kind{
		"year": {hive.Date, hive.Timestamp}, "month": {hive.Date, hive.Timestamp}, "day": {hive.Date, hive.Timestamp}, "hour": {hive.Timestamp},
		"bucket":   {hive.Int, hive.BigInt, hive.Decimal, hive.String, hive.Binary, hive.Date, hive.Timestamp},
		"truncate": {hive.Int, hive.BigInt, hive.Decimal, hive.String, hive.Binary},
	}
)

func partitionSpec(columns []hive.Field, partitionedBy []string) ([]object, error) {
	index := func(name string) int {
		return slices.IndexFunc(columns, func(f hive.Field) bool { return f.Name == name })
	}
	spec, seen := []object{}, map[[2]string]bool{}
	for i, text := range partitionedBy {
		column, transform, family := strings.ToLower(text), "identity", "identity"
		name, call := column, transformCall.FindStringSubmatch(column)
		if call != nil {
			column, transform, family = call[4], call[1]+call[2], call[2] // Iceberg allows one period for a column
			name = column + "_" + strings.TrimSuffix(transform, "ate")
		}
		source := index(column)
		switch {
		case source < 0:
			return nil, fmt.Errorf("cannot partition by %.100q: use a column, or year, month, day, hour, bucket or truncate of one", text)
		case columns[source].Type.Kind >= hive.Array || call != nil && !slices.Contains(transformKinds[transform], columns[source].Type.Kind):
			return nil, fmt.Errorf("cannot partition by %.100q: the column's type does not allow it", text)
		case seen[[2]string{column, family}] || call != nil && index(name) >= 0:
			return nil, fmt.Errorf("cannot partition by %.100q: it repeats another partition field, or a column is named %.100s", text, name)
		case call != nil && call[3] != "":
			transform += "[" + call[3] + "]"
		}
		seen[[2]string{column, family}] = true
		spec = append(spec, object{"source-id": source + 1, "field-id": firstPartitionID + i, "name": name, "transform": transform})
	}
	return spec, nil
}
