// Package health collects the conditions of one node that need an operator's attention. The cluster
// status, the doctor, the console and the metrics all read them from here, so they cannot disagree.
package health

import (
	"cmp"
	"slices"
	"sync"
)

// Kind names a class of conditions. Kinds are metric labels and JSON values, so they never change.
type Kind string

// The kinds of conditions.
const (
	// Damage means that stored bytes on this node are corrupt and are not repaired yet.
	Damage Kind = "damage"
	// RecordsLost means that no replica and no tiered object has an intact copy of some records.
	RecordsLost Kind = "records_lost"
	// TierObjectMissing means that an object of tiered storage is missing or corrupt.
	TierObjectMissing Kind = "tier_object_missing"
	// ServiceFailed means that a service has panicked or its background work has failed.
	ServiceFailed Kind = "service_failed"
	// StorageCap means that a stream or an account has reached its cap of stored bytes.
	StorageCap Kind = "storage_cap"
)

// Condition is one problem.
type Condition struct {
	Kind Kind `json:"Kind"`
	// Subject names what is affected, such as a stream. It is unique within the kind.
	Subject string `json:"Subject"`
	// Message states the problem, and makes sense without the other fields.
	Message string `json:"Message"`
	// Remedy says what the operator should do.
	Remedy string `json:"Remedy"`
}

// Source returns the conditions that hold now. It must answer from memory, without blocking.
type Source func() []Condition

// Board holds a node's sources of conditions. It is safe for concurrent use. The zero value is
// ready to use, and a nil Board ignores its sources.
type Board struct {
	mu      sync.Mutex
	sources []Source
}

// Add registers a source for the life of the node.
func (b *Board) Add(source Source) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sources = append(b.sources, source)
}

// Conditions returns the conditions of all sources, sorted by kind and subject.
func (b *Board) Conditions() []Condition {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	sources := slices.Clone(b.sources)
	b.mu.Unlock()
	var all []Condition
	for _, source := range sources {
		all = append(all, source()...)
	}
	slices.SortFunc(all, func(a, b Condition) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Subject, b.Subject))
	})
	return all
}
