// Package parts decides how several data directories become one new cluster.
//
// A part is a data directory that holds some groups of a lost cluster: a share of a backup, or a
// surviving node. Each is prepared on its own machine, without knowledge of the others. When the
// nodes start, they exchange descriptions of their parts, and Decide turns these into a Plan.
//
// The package is pure; node/internal/assembly carries a Plan out. The JSON of its types is stored
// and sent to peers, as described in docs/internals/formats/parts.md.
package parts

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Max is the largest number of parts.
const Max = 256

// metadataGroup is the ID of the group that every part has.
const metadataGroup = 0

// Part describes a prepared data directory.
type Part struct {
	Number int `json:"number"` // from 1
	Count  int `json:"count"`
	// Backup is the ID of the restored backup, or empty for a survivor.
	Backup string `json:"backup,omitempty"`
	// Origin is the ID of the lost cluster, in hex.
	Origin string `json:"origin"`
	// Attempts lists the founders that the node has pledged to as a part. If a founder is lost while the
	// cluster forms, some of its parts have a new Origin and others do not, but all share an attempt.
	Attempts []string `json:"attempts,omitempty"`
	// Kinds has the kind of each data group that a survivor's metadata knows, including its unapplied log.
	Kinds map[uint32]uint8 `json:"kinds,omitempty"`
	// Cluster is the ID that the new cluster gets if this part supplies its metadata, in hex.
	Cluster string `json:"cluster"`
	// Version is the format version of the data.
	Version uint32 `json:"version"`
	// Replication is the number of replicas that the metadata prescribes, or 0 if it does not.
	Replication int `json:"replication,omitempty"`
	// MustFit rejects a cluster whose disks are too small for all replicas.
	MustFit bool `json:"must_fit,omitempty"`
	// Required lists the data groups that some part must have.
	Required []uint32  `json:"required"`
	Replicas []Replica `json:"replicas"`
}

// Replica describes a part's copy of a group.
type Replica struct {
	Group uint32 `json:"group"`
	Kind  uint8  `json:"kind,omitempty"`
	State State  `json:"state,omitempty"`
	// EndTerm and EndIndex identify the last entry that the lost cluster wrote.
	EndTerm  uint64 `json:"end_term"`
	EndIndex uint64 `json:"end_index"`
	// Last is the end of the log. It exceeds EndIndex if an earlier recovery has appended entries.
	Last uint64 `json:"last"`
	// Term is the latest Raft term that the replica has seen.
	Term uint64 `json:"term"`
	// Next is the next position or revision.
	Next  uint64 `json:"next"`
	Bytes int64  `json:"bytes"`
}

// State ranks the replicas of a group; lower is better.
type State uint8

// States of a replica.
const (
	Intact State = iota
	Quarantined
	// Unconfirmed is a copy that was bootstrapped but never opened. Another node may have created the group.
	Unconfirmed
	Unreadable
	// Discarded is a replica that the operator has given up.
	Discarded
)

// compare orders replicas from best to worst: by state, and then as an election would.
func (r Replica) compare(o Replica) int {
	return cmp.Or(cmp.Compare(r.State, o.State), r.compareLogs(o))
}

func (r Replica) compareLogs(o Replica) int {
	return cmp.Or(cmp.Compare(o.EndTerm, r.EndTerm), cmp.Compare(o.EndIndex, r.EndIndex))
}

// canFollow reports whether r can catch up from best by ordinary replication, which requires that best
// has every entry that r has applied.
//
// If both logs end in the same term, r's is a prefix of the other. Otherwise best has all that was
// committed before its last term, which suffices unless r has heard from a later leader.
func (r Replica) canFollow(best Replica) bool {
	return r.State == Intact && r.Last == r.EndIndex && (r.EndTerm == best.EndTerm || r.Term <= best.EndTerm)
}

// source names what the part was made from.
func (p *Part) source() string {
	if p.Backup != "" {
		return "backup " + p.Backup
	}
	return "the survivors of cluster " + p.Origin
}

func (p *Part) String() string { return fmt.Sprintf("part %d/%d of %s", p.Number, p.Count, p.source()) }

// Parse reads a part's number and the count of parts from text such as "2/5".
func Parse(text string) (number, count int, err error) {
	before, after, _ := strings.Cut(text, "/")
	number, numberErr := strconv.Atoi(before)
	count, countErr := strconv.Atoi(after)
	if numberErr != nil || countErr != nil {
		return 0, 0, fmt.Errorf("%q is not a part; use NUMBER/COUNT, such as 2/5", text)
	}
	return number, count, Check(number, count)
}

// Check returns an error unless there can be such a part.
func Check(number, count int) error {
	if number < 1 || number > count || count > Max {
		return fmt.Errorf("there is no part %d/%d; parts are numbered from 1 to their count, which is at most %d", number, count, Max)
	}
	return nil
}

// Split assigns items to count parts of similar size, largest first, and returns the number of each
// item's part. Every machine computes this for itself, so the result must not change between releases.
func Split(sizes []int64, count int) []int {
	order := make([]int, len(sizes))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(sizes[b], sizes[a]) })
	numbers, totals := make([]int, len(sizes)), make([]int64, count)
	for _, i := range order {
		smallest := slices.Index(totals, slices.Min(totals))
		totals[smallest] += sizes[i]
		numbers[i] = smallest + 1
	}
	return numbers
}
