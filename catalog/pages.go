package catalog

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// pages is the number of documents that hold a table's partitions until they move to rows.
const pages = 64

// hashOf selects the page and the segment of a partition. It must never change.
func hashOf(values []string) uint32 {
	h := fnv.New32a()
	for _, v := range values {
		_, _ = h.Write([]byte(v)) // it has no errors
		_, _ = h.Write([]byte{0})
	}
	return h.Sum32()
}

func (s *PartitionSet) pageName(number byte) string {
	return fmt.Sprintf("%s%02d", s.pagePrefix, number)
}

func (s *PartitionSet) pageOf(values []string) string {
	return s.pageName(byte(hashOf(values) % pages))
}

func find(in []Partition, values []string) (at int, found bool) {
	return slices.BinarySearchFunc(in, values, func(p Partition, values []string) int { return slices.Compare(p.Values, values) })
}

// entry returns a partition of a page, or nil.
func (c *content) entry(values []string) *entry {
	at, found := find(c.Partitions, values)
	if !found {
		return nil
	}
	return &entry{Partition: c.Partitions[at], Statistics: c.Statistics[statisticsKey(values)]}
}

// setEntry replaces a partition of a page, or removes it if e is nil.
func (c *content) setEntry(values []string, e *entry) {
	at, found := find(c.Partitions, values)
	if found {
		c.Partitions = slices.Delete(c.Partitions, at, at+1)
		delete(c.Statistics, statisticsKey(values))
	}
	if e != nil {
		c.Partitions = slices.Insert(c.Partitions, at, e.Partition)
		c.setStatistics(values, e.Statistics)
	}
}

// editPages is PartitionSet.edit for partitions in pages.
func (s *PartitionSet) editPages(ctx context.Context, which [][]string, change editor) []error {
	failed, byPage := make([]error, len(which)), map[string][]int{}
	for i, values := range which {
		name := s.pageOf(values)
		byPage[name] = append(byPage[name], i)
	}
	for name, indexes := range byPage {
		err := s.catalog.change(ctx, name, func(now *content) error {
			changed := false
			for _, i := range indexes {
				var e *entry
				if e, failed[i] = change(i, now.entry(which[i])); failed[i] == nil {
					now.setEntry(which[i], e)
					changed = true
				}
			}
			if !changed {
				return errStop
			}
			return checkStatisticsSize(s.Table.Name, now.Statistics)
		})
		if err != nil && err != errStop {
			for _, i := range indexes {
				failed[i] = err
			}
		}
	}
	return failed
}

// getFromPages is PartitionSet.get for a snapshot of the pages.
func (s *PartitionSet) getFromPages(documents []Document, wanted [][]string, visit func(int, *entry) error) (err error) {
	decoded := make([]*content, len(documents))
	for i, values := range wanted {
		name := s.pageOf(values)
		at := slices.IndexFunc(documents, func(d Document) bool { return d.Name == name })
		if at < 0 {
			continue
		}
		if decoded[at] == nil {
			if decoded[at], err = decode(&documents[at]); err != nil {
				return err
			}
		}
		if e := decoded[at].entry(values); e != nil {
			if err := visit(i, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// scanPages is PartitionSet.Scan for a snapshot of the pages.
func (s *PartitionSet) scanPages(documents []Document, q PartitionQuery, visit func(Partition, int) error) error {
	var all []Partition
	count, size := 0, 0
	for i := range documents {
		page, err := decode(&documents[i])
		if err != nil {
			return err
		}
		count, size = count+len(page.Partitions), size+len(documents[i].Value)
		for _, p := range page.Partitions {
			if slices.Compare(p.Values, q.After) > 0 && q.wants(p.Values) {
				all = append(all, p)
			}
		}
	}
	sorting.Sort(all, func(a, b Partition) int { return slices.Compare(a.Values, b.Values) })
	for _, p := range all {
		p.inherit(s.Table.StorageDescriptor)
		if err := visit(p, size/count); err != nil {
			return err
		}
	}
	return nil
}
