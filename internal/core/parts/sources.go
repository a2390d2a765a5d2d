package parts

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// held is a replica and the node that has it.
type held struct {
	Replica

	by Offer
}

// chooseSources picks the best replica of each group. It returns the groups by ID, the metadata first.
func chooseSources(holders []Offer) (founder Offer, groups []Group, err error) {
	copies := rank(holders)
	if len(copies[metadataGroup]) == 0 {
		return founder, nil, missingError(holders, []uint32{metadataGroup})
	}
	founder = copies[metadataGroup][0].by
	missing := map[uint32]bool{metadataGroup: true}
	for _, o := range holders {
		for _, id := range o.Part.Required {
			if founder.Part.knows(id) {
				missing[id] = true
			}
		}
	}
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(copies)) {
		if !founder.Part.knows(id) {
			errs = append(errs, checkUnknown(copies[id]))
			continue
		}
		g, err := chooseSource(copies[id])
		if g.best.State != Unconfirmed {
			delete(missing, id)
		}
		groups, errs = append(groups, g), append(errs, err)
	}
	if len(missing) > 0 {
		errs = append(errs, missingError(holders, slices.Sorted(maps.Keys(missing))))
	}
	return founder, groups, errors.Join(errs...)
}

// rank returns the usable replicas of each group, the best first.
func rank(holders []Offer) map[uint32][]held {
	copies := map[uint32][]held{}
	for _, o := range holders {
		for _, r := range o.Part.Replicas {
			if r.State < Unreadable {
				copies[r.Group] = append(copies[r.Group], held{r, o})
			}
		}
	}
	for _, replicas := range copies {
		sorting.Stable(replicas, func(a, b held) int { return a.compare(b.Replica) })
	}
	return copies
}

// knows reports whether the part's metadata has a group. That of a backup has them all.
func (p *Part) knows(group uint32) bool {
	_, ok := p.Kinds[group]
	return ok || group == metadataGroup || p.Backup != ""
}

// chooseSource fails if the choice would erase entries that only a quarantined replica has.
func chooseSource(ranked []held) (Group, error) {
	best := ranked[0]
	g := Group{ID: best.Group, Source: best.by.ID, best: best.Replica}
	for _, other := range ranked[1:] {
		if other.State == Quarantined && other.compareLogs(best.Replica) < 0 {
			return g, fmt.Errorf("group %d is intact up to entry %d at %s, but the quarantined replica at %s is newer and ends at entry %d; "+
				`repeat "runnel cluster recover" with --discard-groups %[1]d on the node whose replica is to be erased`,
				g.ID, best.EndIndex, best.by.Peer, other.by.Peer, other.EndIndex)
		}
		// canFollow relies on elections, and a recovery starts a term without one.
		if other.by.Part.Origin == best.by.Part.Origin && other.canFollow(best.Replica) {
			g.Followers = append(g.Followers, other.by.ID)
		}
	}
	return g, nil
}

// checkUnknown rejects the replicas of a group that the founder's metadata lacks, unless they are empty.
// They cannot stay, because the new cluster will create another group with the same ID.
func checkUnknown(replicas []held) error {
	var peers []string
	for _, r := range replicas {
		if r.State != Unconfirmed {
			peers = append(peers, r.by.Peer)
		}
	}
	if len(peers) == 0 {
		return nil
	}
	return fmt.Errorf("group %d is newer than the surviving metadata; include a survivor with newer metadata, or "+
		`erase the group by repeating "runnel cluster recover" with --discard-groups %[1]d on the nodes at %v`, replicas[0].Group, peers)
}

func missingError(holders []Offer, groups []uint32) error {
	return fmt.Errorf("no part of %s has a readable replica of groups %v; include more survivors, or restore a backup", holders[0].Part.source(), groups)
}
