package plan

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
)

// Optimize finds the keys of joins, moves conditions toward the sources, and removes columns that
// nothing reads. It sets UsedColumns, which must have its length, and each pump's Fingerprint and
// UsesTable.
func (s *Script) Optimize() {
	for _, pump := range s.Pumps {
		query := pushDown(pump.Query, nil)
		pump.Query, _ = s.narrow(query, slices.Repeat([]bool{true}, len(query.Types())))
		Walk(pump.Query, func(n Node) {
			_, isTable := n.(*Table)
			pump.UsesTable = pump.UsesTable || isTable
		})
		sum := sha256.Sum256([]byte(Explain(pump.Query)))
		pump.Fingerprint = binary.BigEndian.Uint64(sum[:])
	}
}

// expressionSlots returns the fields of a node with one input that hold expressions over that
// input's columns. Some may be nil.
func expressionSlots(n Node) (slots []**expr.Expr) {
	add := func(calls []Call, lists ...[]*expr.Expr) {
		for i := range calls {
			slots = append(slots, &calls[i].Arg, &calls[i].Default)
		}
		for _, list := range lists {
			for i := range list {
				slots = append(slots, &list[i])
			}
		}
	}
	switch n := n.(type) {
	case *Filter:
		slots = append(slots, &n.Condition)
	case *Project:
		add(nil, n.Exprs)
		slots = append(slots, &n.Time)
	case *Aggregate:
		add(n.Calls, n.Keys, n.Bucket.ByValue)
	case *Stagger:
		add(n.Calls, n.Keys)
	case *Sliding:
		add(n.Calls, n.Partition)
	case *Distinct:
		add(nil, n.Keys, n.Bucket.ByValue)
	case *Sort:
		add(nil, n.Bucket.ByValue)
		for i := range n.Keys {
			slots = append(slots, &n.Keys[i].Expr)
		}
	}
	return slots
}

// columnSlots returns the fields of a table function that hold positions of its input's columns.
func columnSlots(n Node) (slots []*int) {
	var features []Feature
	switch n := n.(type) {
	case *TopK:
		return []*int{&n.Column}
	case *CountDistinct:
		return []*int{&n.Column}
	case *GroupRank:
		return []*int{&n.Column}
	case *Forest:
		features = n.Features
	case *Hotspots:
		features = n.Features
	}
	for i := range features {
		slots = append(slots, &features[i].Column)
	}
	return slots
}
