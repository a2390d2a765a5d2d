// Package groupsets records the kind of each data group. It is part of the metadata's state machine.
package groupsets

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/metadata/internal/fieldcodec"
)

const kindShards = 0

// Set is the consecutive groups that one command added.
type Set struct {
	Kind         uint8
	First, Count uint32
}

// Sets are ordered by first group. A group that is in none of them holds shards.
type Sets []Set

// KindOf returns the kind of a group.
func (sets Sets) KindOf(group uint32) uint8 {
	for _, s := range sets {
		if group >= s.First && group-s.First < s.Count {
			return s.Kind
		}
	}
	return kindShards
}

// Groups returns the groups from 1 to last that have the given kind.
func (sets Sets) Groups(kind uint8, last uint32) (groups []uint32) {
	for g := uint32(1); g <= last; g++ {
		if sets.KindOf(g) == kind {
			groups = append(groups, g)
		}
	}
	return groups
}

// Initial returns the first set of a kind, or zeros.
func (sets Sets) Initial(kind uint8) (first, count uint32) {
	for _, s := range sets {
		if s.Kind == kind {
			return s.First, s.Count
		}
	}
	return 0, 0
}

// Has reports whether a kind has a set.
func (sets Sets) Has(kind uint8) bool {
	_, count := sets.Initial(kind)
	return count > 0
}

// Fields encodes or decodes the sets.
func (sets *Sets) Fields(f *fieldcodec.Codec) {
	fieldcodec.List(f, (*[]Set)(sets), 3, func(s *Set) {
		f.Byte(&s.Kind)
		f.Uint32(&s.First)
		f.Uint32(&s.Count)
	})
}

// Check verifies decoded sets against the cluster's numbers of groups. The founding groups hold shards.
func (sets Sets) Check(founding, groups uint32) error {
	last := uint64(founding)
	for i, s := range sets {
		end := uint64(s.First) + uint64(s.Count) - 1
		if s.Kind == kindShards || sets[:i].Has(s.Kind) && s.Count > 1 || s.Count == 0 || uint64(s.First) <= last || end > uint64(groups) {
			return fmt.Errorf("kind %d cannot have %d groups from group %d on", s.Kind, s.Count, s.First)
		}
		last = end
	}
	return nil
}
