package scan

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/service/querysvc/internal/partition"
	"github.com/runnel-io/runnel/service/querysvc/internal/serde"
	"github.com/runnel-io/runnel/stream"
)

const (
	// pruneBytes is the stored size of the partitions that DuckDB prunes at once.
	pruneBytes = 2 << 20
	// These limit the partitions that remain after pruning, and their values and locations.
	maxFolders     = 100_000
	maxFolderBytes = 32 << 20
	maxFormats     = 100
)

// Partitions is the part of *catalog.PartitionSet that a query uses.
type Partitions interface {
	Scan(ctx context.Context, q catalog.PartitionQuery, visit func(p catalog.Partition, bytes int) error) (resume []string, err error)
}

// registeredFolders reads the partitions that the query's conditions allow from the catalog, and
// prunes them in batches.
func (s *scanner) registeredFolders(ctx context.Context) ([]folder, error) {
	within, err := partition.Bound(ctx, s.Session, s.keys, s.Conjuncts)
	if err != nil {
		return nil, err
	}
	selected := selection{scanner: s, formats: []*serde.Format{s.format}}
	var batch []catalog.Partition
	size := 0
	_, err = s.Partitions.Scan(ctx, catalog.PartitionQuery{Within: within}, func(p catalog.Partition, bytes int) (err error) {
		if len(p.Values) != len(s.keys) {
			return invalid("the partition %.200q does not have one value for each of the %d partition keys", p.Values, len(s.keys))
		}
		if batch, size = append(batch, p), size+bytes; size >= pruneBytes {
			err = selected.add(ctx, batch)
			batch, size = batch[:0], 0
		}
		return err
	})
	if err == nil {
		err = selected.add(ctx, batch)
	}
	return selected.kept, err
}

// selection collects the folders of the partitions that survive pruning.
type selection struct {
	*scanner
	kept    []folder
	bytes   int
	formats []*serde.Format
}

func (s *selection) add(ctx context.Context, batch []catalog.Partition) error {
	batch, err := partition.Prune(ctx, s.Session, s.keys, s.Conjuncts, batch, func(p catalog.Partition, key int) string { return p.Values[key] })
	if err != nil {
		return err
	}
	for _, p := range batch {
		if err := context.Cause(ctx); err != nil { // a format may have thousands of properties
			return err
		}
		name, own := partition.Path(s.Table.PartitionKeys, p.Values), cmp.Or(p.StorageDescriptor, &catalog.StorageDescriptor{})
		location := cmp.Or(own.Location, strings.TrimSuffix(s.Table.StorageDescriptor.Location, "/")+"/"+name)
		if s.bytes += len(name) + len(location); len(s.kept) == maxFolders || s.bytes > maxFolderBytes {
			return stream.Errorf(stream.CodeLimitExceeded,
				"the query covers more than %d partitions, or %d MiB of their names; add conditions on the partition keys", maxFolders, maxFolderBytes>>20)
		}
		format, err := s.formatOf(name, own)
		if err != nil {
			return err
		}
		s.kept = append(s.kept, folder{partition.Partition{Values: p.Values, Location: location}, format})
	}
	return nil
}

// formatOf returns the same pointer for equal formats, so that their partitions share a reader.
func (s *selection) formatOf(name string, own *catalog.StorageDescriptor) (*serde.Format, error) {
	if own.SerdeInfo == nil || own.SerdeInfo == s.Table.StorageDescriptor.SerdeInfo || own.SerdeInfo.SerializationLibrary == "" {
		return s.format, nil
	}
	format, err := serde.ParseFormat(&s.Table.TableInput, own)
	if err != nil {
		return nil, invalid("partition %s: %v", name, err)
	}
	if at := slices.IndexFunc(s.formats, func(f *serde.Format) bool { return reflect.DeepEqual(f, format) }); at >= 0 {
		return s.formats[at], nil
	}
	if len(s.formats) == maxFormats {
		return nil, invalid("its partitions have more than %d different formats", maxFormats)
	}
	s.formats = append(s.formats, format)
	return format, nil
}
