package catalog

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// pages is how many documents the partitions of a table are spread over.
const pages = 64

// hashOf the values of a partition says on which page it is. It must never change.
func hashOf(values []string) uint32 {
	h := fnv.New32a()
	for _, v := range values {
		_, _ = h.Write([]byte(v)) // it has no errors
		_, _ = h.Write([]byte{0})
	}
	return h.Sum32()
}

func page(values []string) string { return fmt.Sprintf("%02d", hashOf(values)%pages) }

// Segment tells in which part of n a partition is.
func (p *Partition) Segment(n int) int { return int(hashOf(p.Values) % uint32(n)) }

func find(in []Partition, values []string) (at int, found bool) {
	return slices.BinarySearchFunc(in, values, func(p Partition, values []string) int { return slices.Compare(p.Values, values) })
}

// CreatePartitions adds partitions to a table. Each succeeds or fails for itself: failed has
// as many errors as there are partitions, unless nothing was done.
func (c *Catalog) CreatePartitions(ctx context.Context, of stream.Realm, database, table string, add []Partition) (failed []error, err error) {
	h, err := c.history(ctx, of, database, table)
	if err != nil {
		return nil, err
	}
	failed = make([]error, len(add))
	byPage := map[string][]int{}
	for i := range add {
		if failed[i] = checkValues(&h.latest().TableInput, add[i].Values); failed[i] == nil {
			at := page(add[i].Values)
			byPage[at] = append(byPage[at], i)
		}
	}
	for at, which := range byPage {
		err := c.change(ctx, place(partitions, of, database, table, h.ID, at), func(now *content) error {
			for _, i := range which {
				failed[i] = c.insert(now, add[i])
			}
			return nil
		})
		if err != nil {
			for _, i := range which {
				failed[i] = err
			}
		}
	}
	return failed, nil
}

// DeletePartition removes a partition from a table. The files stay.
func (c *Catalog) DeletePartition(ctx context.Context, of stream.Realm, database, table string, values []string) error {
	h, err := c.history(ctx, of, database, table)
	if err != nil {
		return err
	}
	return c.change(ctx, place(partitions, of, database, table, h.ID, page(values)), func(now *content) error {
		at, found := find(now.Partitions, values)
		if !found {
			return noPartition()
		}
		now.Partitions = slices.Delete(now.Partitions, at, at+1)
		delete(now.Statistics, statisticsKey(values))
		return nil
	})
}

func checkValues(t *TableInput, values []string) error {
	if len(t.PartitionKeys) == 0 || len(values) != len(t.PartitionKeys) {
		return stream.Errorf(stream.CodeValidation, "The number of partition keys do not match the number of partition values: %d and %d.", len(t.PartitionKeys), len(values))
	}
	if slices.Contains(values, "") {
		return stream.Errorf(stream.CodeValidation, "a partition value is empty")
	}
	return nil
}

func (c *Catalog) insert(now *content, p Partition) error {
	at, found := find(now.Partitions, p.Values)
	if found {
		return stream.Errorf(stream.CodeInUse, "Partition already exists.")
	}
	p.CreationTime = c.cfg.Now().UnixMilli()
	now.Partitions = slices.Insert(now.Partitions, at, p)
	return nil
}

// AddPartition says that files of a table lie at a location, as who writes them does. The
// values are those of the partition keys. What is there already stays as it is, so the call
// may be made for every file.
//
// A table with partition projection gets none while it has none, which saves space. If it has some,
// it gets all: readers that ignore projection, such as Spark, would otherwise miss the new files.
func (c *Catalog) AddPartition(ctx context.Context, of stream.Realm, database, table string, values []string, location string) error {
	h, err := c.history(ctx, of, database, table)
	if err != nil {
		return err
	}
	at := place(partitions, of, database, table, h.ID, page(values))
	there, err := c.read(ctx, at)
	if err != nil {
		return err
	}
	if _, found := find(there.Partitions, values); found {
		return nil
	}
	if projected(&h.latest().TableInput) {
		if existing, err := c.cfg.Store.Documents(ctx, place(partitions, of, database, table, h.ID)+"/"); err != nil || len(existing) == 0 {
			return err
		}
	}
	failed, err := c.CreatePartitions(ctx, of, database, table, []Partition{{Values: values, StorageDescriptor: &StorageDescriptor{Location: location}}})
	if err == nil && stream.CodeOf(failed[0]) != stream.CodeInUse {
		err = failed[0]
	}
	return err
}

// projected reports whether queries compute the table's partitions and ignore the registered ones.
func projected(t *TableInput) bool {
	for name, value := range t.Parameters {
		if strings.EqualFold(name, "projection.enabled") && strings.EqualFold(strings.TrimSpace(value), "true") {
			return true
		}
	}
	return false
}

// Partitions are those of a table, by their values. What one does not say of its files is
// what the table says.
func (c *Catalog) Partitions(ctx context.Context, of stream.Realm, database, table string) ([]Partition, Table, error) {
	h, err := c.history(ctx, of, database, table)
	if err != nil {
		return nil, Table{}, err
	}
	t := h.table(database, h.latest())
	var all []Partition
	err = c.below(ctx, place(partitions, of, database, table, h.ID)+"/", func(one *content) { all = append(all, one.Partitions...) })
	slices.SortFunc(all, func(a, b Partition) int { return slices.Compare(a.Values, b.Values) })
	for i := range all {
		all[i].inherit(t.StorageDescriptor)
	}
	return all, t, err
}

// inherit takes the form of the files from the table, if the partition has none of its own.
func (p *Partition) inherit(from *StorageDescriptor) {
	own := p.StorageDescriptor
	if from == nil || own != nil && (own.Columns != nil || own.InputFormat != "" || own.SerdeInfo != nil) {
		return
	}
	whole := *from
	if whole.Location = ""; own != nil {
		whole.Location = own.Location
	}
	p.StorageDescriptor = &whole
}

func noPartition() error { return stream.Errorf(stream.CodeNotFound, "Partition not found.") }

// FindPartitions returns the requested partitions that exist, in request order, and their table.
func (c *Catalog) FindPartitions(ctx context.Context, of stream.Realm, database, table string, wanted [][]string) ([]Partition, Table, error) {
	h, err := c.history(ctx, of, database, table)
	if err != nil {
		return nil, Table{}, err
	}
	t, read := h.table(database, h.latest()), map[string]*content{}
	var all []Partition
	for _, values := range wanted {
		if err := checkValues(&t.TableInput, values); err != nil {
			return nil, t, err
		}
		at := page(values)
		if read[at] == nil {
			if read[at], err = c.read(ctx, place(partitions, of, database, table, h.ID, at)); err != nil {
				return nil, t, err
			}
		}
		if i, found := find(read[at].Partitions, values); found {
			p := read[at].Partitions[i]
			p.inherit(t.StorageDescriptor)
			all = append(all, p)
		}
	}
	return all, t, nil
}

// UpdatePartition replaces the definition of the partition that has p's values.
func (c *Catalog) UpdatePartition(ctx context.Context, of stream.Realm, database, table string, p Partition) error {
	h, err := c.history(ctx, of, database, table)
	if err != nil {
		return err
	}
	return c.change(ctx, place(partitions, of, database, table, h.ID, page(p.Values)), func(now *content) error {
		at, found := find(now.Partitions, p.Values)
		if !found {
			return noPartition()
		}
		p.CreationTime = now.Partitions[at].CreationTime
		now.Partitions[at] = p
		return nil
	})
}
