package parts

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// Member is a node of the new cluster.
type Member struct {
	ID       string `json:"id"`
	Peer     string `json:"peer"`
	Zone     string `json:"zone,omitempty"`
	CertName string `json:"cert_name,omitempty"`
	Supports uint32 `json:"supports"` // the newest format version of its binary
}

// Offer is what a node contributes to the new cluster.
type Offer struct {
	Member

	SpareBytes int64 `json:"spare_bytes"`    // free space above the store's reserve
	Part       *Part `json:"part,omitempty"` // nil if its directory is empty
}

// Plan describes the new cluster.
type Plan struct {
	Cluster string `json:"cluster"`
	// Founder is the node whose metadata is used.
	Founder string   `json:"founder"`
	Members []Member `json:"members"`
	Groups  []Group  `json:"groups"`
	// Followers keep their metadata, which can catch up from the founder's.
	Followers []string `json:"followers,omitempty"`
	// Kinds is that of the founder's part.
	Kinds map[uint32]uint8 `json:"kinds,omitempty"`
	// Floor is the position from which all groups continue. Decide sets it to the highest that any
	// replica has reached, and the founder raises it before it stores the plan.
	Floor uint64 `json:"floor"`
	// Shortage says why the disks cannot hold all replicas, or is empty.
	Shortage string `json:"shortage,omitempty"`
}

// Group says where a data group continues.
type Group struct {
	ID uint32 `json:"id"`
	// Source has the best replica, and becomes the only voter.
	Source string `json:"source"`
	// Followers keep their replicas, which can catch up from the source's. Any other is erased.
	Followers []string `json:"followers,omitempty"`
	// Nodes is the placement, sorted. It includes Source.
	Nodes []string `json:"nodes"`

	best Replica
}

// Includes reports whether a node is a member of the planned cluster.
func (p *Plan) Includes(node string) bool {
	return slices.ContainsFunc(p.Members, func(m Member) bool { return m.ID == node })
}

// ErrWaiting is matched by an error of Decide that starting the remaining nodes can resolve.
var ErrWaiting = errors.New("waiting for more nodes")

// Decide plans a cluster of expect nodes from the offers of those that have been found, at least one of
// which must have a part. replication applies unless the parts prescribe it. The choice of the founder
// depends only on the parts, so all nodes agree on it.
func Decide(offers []Offer, expect, replication int) (*Plan, error) {
	offers = sorting.Sorted(slices.Values(offers), func(a, b Offer) int { return cmp.Compare(a.ID, b.ID) })
	holders := slices.DeleteFunc(slices.Clone(offers), func(o Offer) bool { return o.Part == nil })
	sorting.Stable(holders, func(a, b Offer) int { return cmp.Compare(a.Part.Number, b.Part.Number) })
	if err := checkMatch(holders); err != nil {
		return nil, err
	}
	if err := checkComplete(holders, len(offers), expect); err != nil {
		return nil, err
	}
	founder, groups, err := chooseSources(holders)
	if err != nil {
		return nil, err
	}
	plan := &Plan{Cluster: founder.Part.Cluster, Founder: founder.ID, Groups: groups[1:], Kinds: founder.Part.Kinds}
	if founder.Part.Backup == "" { // each restored copy has its own cluster ID
		plan.Followers = groups[0].Followers
	}
	for _, o := range offers {
		if o.Supports < founder.Part.Version {
			return nil, fmt.Errorf("the data has format version %d, but the node at %s supports only version %d; upgrade it", founder.Part.Version, o.Peer, o.Supports)
		}
		plan.Members = append(plan.Members, o.Member)
	}
	mustFit := true
	for _, o := range holders {
		mustFit = mustFit && o.Part.MustFit
		for _, r := range o.Part.Replicas {
			plan.Floor = max(plan.Floor, r.Next)
		}
	}
	plan.Shortage = place(plan.Groups, offers, cmp.Or(founder.Part.Replication, replication))
	if plan.Shortage != "" && mustFit {
		return nil, fmt.Errorf("%s; add nodes with empty data directories and raise --bootstrap-expect, free some space, or lower --replication", plan.Shortage)
	}
	return plan, nil
}

// checkMatch rejects parts that do not belong together. holders must be ordered by part.
func checkMatch(holders []Offer) error {
	sameAttempt := slices.ContainsFunc(holders[0].Part.Attempts, func(founder string) bool {
		return !slices.ContainsFunc(holders, func(o Offer) bool { return !slices.Contains(o.Part.Attempts, founder) })
	})
	for i, o := range holders {
		if err := Check(o.Part.Number, o.Part.Count); err != nil {
			return fmt.Errorf("the node at %s: %w", o.Peer, err)
		}
		if i == 0 {
			continue
		}
		switch previous := holders[i-1]; {
		case o.Part.source() != previous.Part.source() && !sameAttempt || o.Part.Count != previous.Part.Count:
			return fmt.Errorf("the node at %s has %s, but the node at %s has %s; all parts must have the same source and count",
				previous.Peer, previous.Part, o.Peer, o.Part)
		case o.Part.Number == previous.Part.Number:
			return fmt.Errorf("the nodes at %s and %s both have %s; each part must be on exactly one node", previous.Peer, o.Peer, o.Part)
		}
	}
	return nil
}

// checkComplete returns nil if exactly the expected nodes were found, and every part among them.
func checkComplete(holders []Offer, found, expect int) error {
	first := holders[0].Part
	var missing []int
	for number := 1; number <= first.Count; number++ {
		if !slices.ContainsFunc(holders, func(o Offer) bool { return o.Part.Number == number }) {
			missing = append(missing, number)
		}
	}
	switch {
	case expect < first.Count:
		return fmt.Errorf("there are %d parts of %s, but --bootstrap-expect is %d; set it to the number of nodes in the new cluster", first.Count, first.source(), expect)
	case found > expect:
		return fmt.Errorf("found %d nodes, but --bootstrap-expect is %d; set it to the number of nodes in the new cluster", found, expect)
	case found < expect && len(missing) > 0:
		return fmt.Errorf("%w: found %d of %d; missing parts %v of %s", ErrWaiting, found, expect, missing, first.source())
	case found < expect:
		return fmt.Errorf("%w: found %d of %d, with all parts of %s", ErrWaiting, found, expect, first.source())
	case len(missing) > 0:
		return fmt.Errorf("found all %d nodes, but parts %v of %s are missing; check each node's --data-dir", found, missing, first.source())
	}
	return nil
}
