package catalog

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/stream"
)

// Segment tells in which part of n a partition is.
func (p *Partition) Segment(n int) int { return int(hashOf(p.Values) % uint32(n)) }

// CreatePartitions adds partitions to a table. Each succeeds or fails for itself: failed has
// as many errors as there are partitions, unless nothing was done.
func (c *Catalog) CreatePartitions(ctx context.Context, of stream.Realm, database, table string, add []Partition) (failed []error, err error) {
	s, err := c.OpenPartitions(ctx, of, database, table)
	if err != nil {
		return nil, err
	}
	return s.create(ctx, add)
}

func (s *PartitionSet) create(ctx context.Context, add []Partition) (failed []error, err error) {
	which := lists.Map(add, func(p Partition) []string { return p.Values })
	return s.edit(ctx, which, func(i int, old *entry) (*entry, error) {
		if err := checkValues(&s.Table.TableInput, which[i]); err != nil {
			return nil, err
		}
		if old != nil {
			return nil, stream.Errorf(stream.CodeInUse, "Partition already exists.")
		}
		p := add[i]
		p.CreationTime = s.catalog.cfg.Now().UnixMilli()
		return &entry{Partition: p}, nil
	})
}

// DeletePartition removes a partition from a table. The files stay.
func (c *Catalog) DeletePartition(ctx context.Context, of stream.Realm, database, table string, values []string) error {
	s, err := c.OpenPartitions(ctx, of, database, table)
	if err != nil {
		return err
	}
	return single(s.Delete(ctx, [][]string{values}))
}

// Delete removes partitions, and leaves their files. Unless err is set, failed has an error or nil for each.
func (s *PartitionSet) Delete(ctx context.Context, which [][]string) (failed []error, err error) {
	return s.edit(ctx, which, func(_ int, old *entry) (*entry, error) {
		if old == nil {
			return nil, noPartition()
		}
		return nil, nil
	})
}

// single returns the error of an edit of one partition.
func single(failed []error, err error) error {
	if err != nil {
		return err
	}
	return failed[0]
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

// AddPartition says that files of a table lie at a location, as who writes them does. The
// values are those of the partition keys. What is there already stays as it is, so the call
// may be made for every file.
//
// A table with partition projection gets none while it has none, which saves space. If it has some,
// it gets all: readers that ignore projection, such as Spark, would otherwise miss the new files.
func (c *Catalog) AddPartition(ctx context.Context, of stream.Realm, database, table string, values []string, location string) error {
	s, err := c.OpenPartitions(ctx, of, database, table)
	if err != nil {
		return err
	}
	if err := s.ensure(ctx, values, location); err != nil {
		return err
	}
	// The caller records its progress next. A backup that has that must also have the partition, even if
	// another caller has just added it.
	return c.AwaitBackup(ctx)
}

func (s *PartitionSet) ensure(ctx context.Context, values []string, location string) error {
	if found, err := s.getOne(ctx, values); err != nil || found != nil {
		return err
	}
	if projected(&s.Table.TableInput) {
		if some, err := s.Any(ctx, PartitionQuery{}); err != nil || !some {
			return err
		}
	}
	err := single(s.create(ctx, []Partition{{Values: values, StorageDescriptor: &StorageDescriptor{Location: location}}}))
	if stream.CodeOf(err) == stream.CodeInUse {
		return nil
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
// what the table says. It holds them all in memory; use OpenPartitions for a table that may be large.
func (c *Catalog) Partitions(ctx context.Context, of stream.Realm, database, table string) ([]Partition, Table, error) {
	s, err := c.OpenPartitions(ctx, of, database, table)
	if err != nil {
		return nil, Table{}, err
	}
	var all []Partition
	_, err = s.Scan(ctx, PartitionQuery{}, func(p Partition, _ int) error {
		all = append(all, p)
		return nil
	})
	return all, s.Table, err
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
	s, err := c.OpenPartitions(ctx, of, database, table)
	if err != nil {
		return nil, Table{}, err
	}
	var all []Partition
	err = s.Find(ctx, wanted, func(_ int, p Partition) error {
		all = append(all, p)
		return nil
	})
	return all, s.Table, err
}

// UpdatePartition replaces the definition of the partition that has p's values.
func (c *Catalog) UpdatePartition(ctx context.Context, of stream.Realm, database, table string, p Partition) error {
	s, err := c.OpenPartitions(ctx, of, database, table)
	if err != nil {
		return err
	}
	return s.update(ctx, p.Values, func(e *entry) error {
		p.CreationTime = e.Partition.CreationTime
		e.Partition = p
		return nil
	})
}

// update changes a partition that exists.
func (s *PartitionSet) update(ctx context.Context, values []string, change func(*entry) error) error {
	return single(s.edit(ctx, [][]string{values}, func(_ int, old *entry) (*entry, error) {
		if old == nil {
			return nil, noPartition()
		}
		return old, change(old)
	}))
}
