package metastore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/partkey"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/partition"
	"github.com/runnel-io/runnel/stream"
)

// maxRepairFolders limits the folders at one level that MSCK REPAIR TABLE holds in memory.
const maxRepairFolders = 100_000

// dropBatch is the number of partitions that DROP PARTITION deletes at once.
const dropBatch = 500

// Partitions returns the partitions that the catalog has for a table.
func (s *Store) Partitions(ctx context.Context, t *catalog.Table) (*catalog.PartitionSet, error) {
	if err := s.may("GetPartitions", nameOf(t)); err != nil {
		return nil, err
	}
	set, err := s.Catalog.OpenPartitions(ctx, s.Realm, t.DatabaseName, t.Name)
	if err == nil && len(set.Table.PartitionKeys) != len(t.PartitionKeys) {
		return nil, keysChanged(t)
	}
	return set, err
}

func keysChanged(t *catalog.Table) error {
	return stream.Errorf(stream.CodeFenced, "the partition keys of table %s changed; run the statement again", nameOf(t))
}

// eachValues visits the values of the partitions that q selects. There is one value for each key.
func eachValues(ctx context.Context, set *catalog.PartitionSet, q catalog.PartitionQuery, visit func(values []string) error) error {
	q.ValuesOnly = true
	_, err := set.Scan(ctx, q, func(p catalog.Partition, _ int) error {
		if len(p.Values) != len(set.Table.PartitionKeys) {
			return keysChanged(&set.Table)
		}
		return visit(p.Values)
	})
	return err
}

// NewPartition returns a partition that follows its table's columns and format.
func NewPartition(values []string, folder lake.Location) catalog.Partition {
	return catalog.Partition{Values: values, StorageDescriptor: &catalog.StorageDescriptor{Location: folder.String()}}
}

// MayRegister returns an error unless the caller may add partitions to a table.
func (s *Store) MayRegister(n ddl.Name) error { return s.may("BatchCreatePartition", n) }

// Register adds partitions to a table, and leaves those that exist unchanged.
func (s *Store) Register(ctx context.Context, n ddl.Name, add []catalog.Partition) error {
	if len(add) == 0 {
		return nil
	}
	if err := s.MayRegister(n); err != nil {
		return err
	}
	failed, err := s.Catalog.CreatePartitions(ctx, s.Realm, s.Qualify(n).Database, n.Table, add)
	return cmp.Or(err, cmp.Or(slices.DeleteFunc(failed, exists)...))
}

// partitioned returns a table that has partition keys, and its partitions.
func (s *Store) partitioned(ctx context.Context, operation string, n ddl.Name) (*catalog.Table, *catalog.PartitionSet, error) {
	t, err := s.tableFor(ctx, operation, n)
	if err == nil {
		err = checkPlain(t)
	}
	if err != nil {
		return nil, nil, err
	}
	if len(t.PartitionKeys) == 0 {
		return nil, nil, invalid("table %s is not partitioned", nameOf(t))
	}
	all, err := s.Partitions(ctx, t)
	return t, all, err
}

// valuesOf returns the values of a clause in the order of the keys, with "" for those that it leaves out.
func valuesOf(t *catalog.Table, clause ddl.Partition) ([]string, error) {
	values := make([]string, len(t.PartitionKeys))
	for _, key := range slices.Sorted(maps.Keys(clause.Values)) {
		i := ddl.IndexOf(t.PartitionKeys, key)
		if i < 0 {
			return nil, invalid("%s is not a partition key of table %s", key, nameOf(t))
		}
		values[i] = clause.Values[key]
	}
	return values, nil
}

// checkValue rejects a value that would make queries of the whole table fail.
func checkValue(key catalog.Column, value string) (err error) {
	kind := strings.ToLower(key.Type)
	switch bits := map[string]int{"tinyint": 8, "smallint": 16, "int": 32, "integer": 32, "bigint": 64}[kind]; {
	case value == "":
		return invalid("partition key %s needs a value", key.Name)
	case value == partition.Null:
	case bits > 0:
		_, err = strconv.ParseInt(value, 10, bits)
	case kind == "float" || kind == "double" || strings.HasPrefix(kind, "decimal"):
		_, err = strconv.ParseFloat(value, 64)
	case kind == "boolean":
		_, err = strconv.ParseBool(value)
	case kind == "date" || kind == "timestamp":
		day, _, _ := strings.Cut(strings.Replace(value, "T", " ", 1), " ")
		_, err = time.Parse("2006-1-2", day)
	}
	if err != nil {
		return invalid("%.100q is not a valid %s for partition key %s", value, kind, key.Name)
	}
	return nil
}

// partitionOf returns the partition that a clause with all keys describes.
func partitionOf(t *catalog.Table, clause ddl.Partition) (catalog.Partition, error) {
	values, err := valuesOf(t, clause)
	for i := range values {
		err = cmp.Or(err, checkValue(t.PartitionKeys[i], values[i]))
	}
	if err != nil {
		return catalog.Partition{}, err
	}
	folder, err := lake.Parse(cmp.Or(clause.Location, t.StorageDescriptor.Location))
	if clause.Location == "" {
		folder = folder.Folder().Join(partition.Path(t.PartitionKeys, values))
	}
	return NewPartition(values, folder.Folder()), err
}

func (s *Store) addPartitions(ctx context.Context, st *ddl.AddPartitions) error {
	t, known, err := s.partitioned(ctx, "BatchCreatePartition", st.Name)
	if err != nil {
		return err
	}
	add, named := make([]catalog.Partition, len(st.Partitions)), map[string]bool{}
	for i, clause := range st.Partitions {
		if add[i], err = partitionOf(t, clause); err != nil {
			return err
		}
		path := partition.Path(t.PartitionKeys, add[i].Values)
		if !st.IfNotExists && named[path] {
			return partitionExists(t, add[i])
		}
		named[path] = true
	}
	if !st.IfNotExists {
		wanted := lists.Map(add, func(p catalog.Partition) []string { return p.Values })
		if err := known.Find(ctx, wanted, func(_ int, p catalog.Partition) error { return partitionExists(t, p) }); err != nil {
			return err
		}
	}
	return s.Register(ctx, st.Name, add)
}

func partitionExists(t *catalog.Table, p catalog.Partition) error {
	return stream.Errorf(stream.CodeInUse, "partition %.500s already exists", partition.Path(t.PartitionKeys, p.Values))
}

func (s *Store) dropPartitions(ctx context.Context, st *ddl.DropPartitions) error {
	t, known, err := s.partitioned(ctx, "DeletePartition", st.Name)
	if err != nil {
		return err
	}
	patterns := make([][]string, len(st.Partitions))
	for i, clause := range st.Partitions {
		if patterns[i], err = valuesOf(t, clause); err != nil {
			return err
		}
	}
	if !st.IfExists { // then nothing is dropped unless every clause matches
		found := make([]bool, len(patterns))
		err := eachValues(ctx, known, matching(patterns), func(values []string) error {
			for i, pattern := range patterns {
				found[i] = found[i] || matches(pattern, values)
			}
			return nil
		})
		if err != nil {
			return err
		}
		if i := slices.Index(found, false); i >= 0 {
			return stream.Errorf(stream.CodeNotFound, "no partition of table %s matches PARTITION clause %d", nameOf(t), i+1)
		}
	}
	return dropAll(ctx, known, matching(patterns))
}

// matches reports whether a partition has the values of a pattern, in which "" stands for any value.
func matches(pattern, values []string) bool {
	return slices.EqualFunc(pattern, values, func(want, have string) bool { return want == "" || want == have })
}

// matching returns a query for the partitions that match any of the patterns.
func matching(patterns [][]string) catalog.PartitionQuery {
	bounds := make([]partkey.Bound, len(patterns))
	for i, pattern := range patterns {
		for key, value := range pattern {
			if value != "" {
				bounds[i] = partkey.And(bounds[i], partkey.Compare(key, partkey.Text, "=", value))
			}
		}
	}
	return catalog.PartitionQuery{Within: partkey.Or(bounds...), Filter: func(values []string) bool {
		return slices.ContainsFunc(patterns, func(pattern []string) bool { return matches(pattern, values) })
	}}
}

func dropAll(ctx context.Context, set *catalog.PartitionSet, q catalog.PartitionQuery) error {
	var batch [][]string
	flush := func() error {
		failed, err := set.Delete(ctx, batch)
		batch = nil
		return cmp.Or(err, cmp.Or(slices.DeleteFunc(failed, missing)...))
	}
	err := eachValues(ctx, set, q, func(values []string) error {
		if batch = append(batch, values); len(batch) < dropBatch {
			return nil
		}
		return flush()
	})
	if err != nil || len(batch) == 0 {
		return err
	}
	return flush()
}

func (s *Store) movePartition(ctx context.Context, st *ddl.MovePartition) error {
	t, known, err := s.partitioned(ctx, "UpdatePartition", st.Name)
	if err != nil {
		return err
	}
	moved, err := partitionOf(t, st.Partition)
	if err != nil {
		return err
	}
	var p *catalog.Partition
	err = known.Find(ctx, [][]string{moved.Values}, func(_ int, found catalog.Partition) error {
		p = &found
		return nil
	})
	if err != nil {
		return err
	}
	if p == nil {
		return stream.Errorf(stream.CodeNotFound, "partition %.500s does not exist", partition.Path(t.PartitionKeys, moved.Values))
	}
	// Keep a format of the partition's own, but do not freeze the one that it has inherited.
	if own := p.StorageDescriptor; own != nil && !(slices.Equal(own.Columns, t.Columns()) && reflect.DeepEqual(own.SerdeInfo, t.StorageDescriptor.SerdeInfo)) {
		own.Location = moved.StorageDescriptor.Location
	} else {
		p.StorageDescriptor = moved.StorageDescriptor
	}
	return s.Catalog.UpdatePartition(ctx, s.Realm, t.DatabaseName, t.Name, *p)
}

// Repair adds a partition for each new key=value folder of a table, and reports what it added and skipped.
func (s *Store) Repair(ctx context.Context, n ddl.Name) (*Result, error) {
	t, err := s.tableFor(ctx, "BatchCreatePartition", n)
	if err == nil {
		err = checkPlain(t)
	}
	if err != nil {
		return nil, err
	}
	r := newResult("result")
	if len(t.PartitionKeys) == 0 {
		return r, CheckKind(t, false)
	}
	known, err := s.Partitions(ctx, t)
	if err != nil {
		return nil, err
	}
	found, err := s.findFolders(ctx, t, r)
	if err != nil {
		return nil, err
	}
	if found, err = unregistered(ctx, known, found); err != nil {
		return nil, err
	}
	for _, p := range found {
		r.add("Repair: Added partition to metastore " + t.Name + ":" + partition.Path(t.PartitionKeys, p.Values))
	}
	return r, s.Register(ctx, n, found)
}

// unregistered returns the folders whose values and location no partition has. A folder may be
// registered under other values than its name gives, and its rows must not count twice.
func unregistered(ctx context.Context, known *catalog.PartitionSet, folders []catalog.Partition) ([]catalog.Partition, error) {
	keyOf := func(p catalog.Partition) string { return string(partkey.Append(nil, p.Values)) }
	newValues, newLocations := map[string]bool{}, map[string]bool{}
	for _, p := range folders {
		newValues[keyOf(p)], newLocations[p.StorageDescriptor.Location] = true, true
	}
	_, err := known.Scan(ctx, catalog.PartitionQuery{}, func(p catalog.Partition, _ int) error {
		delete(newValues, keyOf(p))
		if p.StorageDescriptor != nil {
			if at, err := lake.Parse(p.StorageDescriptor.Location); err == nil {
				delete(newLocations, at.Folder().String())
			}
		}
		return nil
	})
	return slices.DeleteFunc(folders, func(p catalog.Partition) bool {
		return !newValues[keyOf(p)] || !newLocations[p.StorageDescriptor.Location]
	}), err
}

// findFolders descends one level for each partition key, so it never lists the partitions' objects.
func (s *Store) findFolders(ctx context.Context, t *catalog.Table, skipped *Result) ([]catalog.Partition, error) {
	const maxSkipped = 20
	level := []catalog.Partition{{StorageDescriptor: t.StorageDescriptor}}
	for i, key := range t.PartitionKeys {
		var next []catalog.Partition
		for _, parent := range level {
			at, err := lake.Parse(parent.StorageDescriptor.Location)
			if err != nil {
				return nil, err
			}
			names, err := s.Lake.Folders(ctx, at.Folder())
			if err != nil {
				return nil, err
			}
			for _, name := range names {
				folder := at.Folder().Join(name + "/")
				if value, ok := partition.ParsePath(t.PartitionKeys[i:i+1], name); ok && checkValue(key, value[0]) == nil {
					next = append(next, NewPartition(slices.Concat(parent.Values, value), folder))
				} else if !lake.Hidden(name) && len(skipped.Rows) < maxSkipped {
					skipped.add(fmt.Sprintf("Skipped %s, which is not named %s=<%s>; use ALTER TABLE ADD PARTITION or partition projection", folder, key.Name, key.Type))
				}
			}
			if len(next) > maxRepairFolders {
				return nil, invalid("table %s has more than %d partition folders; use ALTER TABLE ADD PARTITION or partition projection", nameOf(t), maxRepairFolders)
			}
		}
		level = next
	}
	return level, nil
}
