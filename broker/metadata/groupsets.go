package metadata

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/metadata/internal/fieldcodec"
)

// groupSet is the consecutive groups that one command added.
type groupSet struct {
	Kind         uint8
	First, Count uint32
}

// groupSets are ordered by first group. A group that is in none of them holds shards.
type groupSets []groupSet

// KindOf returns the kind of a group.
func (sets groupSets) KindOf(group uint32) uint8 {
	for _, s := range sets {
		if group >= s.First && group-s.First < s.Count {
			return s.Kind
		}
	}
	return KindShards
}

// Groups returns the groups from 1 to last that have the given kind.
func (sets groupSets) Groups(kind uint8, last uint32) (groups []uint32) {
	for g := uint32(1); g <= last; g++ {
		if sets.KindOf(g) == kind {
			groups = append(groups, g)
		}
	}
	return groups
}

// Initial returns the first set of a kind, or zeros.
func (sets groupSets) Initial(kind uint8) (first, count uint32) {
	for _, s := range sets {
		if s.Kind == kind {
			return s.First, s.Count
		}
	}
	return 0, 0
}

// Has reports whether a kind has a set.
func (sets groupSets) Has(kind uint8) bool {
	_, count := sets.Initial(kind)
	return count > 0
}

// Fields encodes or decodes the sets.
func (sets *groupSets) Fields(f *fieldcodec.Codec) {
	fieldcodec.List(f, (*[]groupSet)(sets), 3, func(s *groupSet) {
		f.Byte(&s.Kind)
		f.Uint32(&s.First)
		f.Uint32(&s.Count)
	})
}

// Check verifies decoded sets against the cluster's numbers of groups. The founding groups hold shards.
func (sets groupSets) Check(founding, groups uint32) error {
	last := uint64(founding)
	for i, s := range sets {
		end := uint64(s.First) + uint64(s.Count) - 1
		if s.Kind == KindShards || sets[:i].Has(s.Kind) && s.Count > 1 || s.Count == 0 || uint64(s.First) <= last || end > uint64(groups) {
			return fmt.Errorf("kind %d cannot have %d groups from group %d on", s.Kind, s.Count, s.First)
		}
		last = end
	}
	return nil
}
