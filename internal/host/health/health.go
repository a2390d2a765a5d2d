// Package health collects the conditions of one node that need an operator's attention. The cluster
// status, the doctor, the console and the metrics all read them from here, so they cannot disagree.
package health

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/internal/lib/sorting"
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
	mu       sync.Mutex
	sources  []Source
	resumers []Resumer
	disks    Disks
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
		all = append(all, source.read()...)
	}
	sorting.Sort(all, func(a, b Condition) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Subject, b.Subject))
	})
	return all
}

// read turns a panic into a condition. Sources belong to services, which must not be able to end the
// node or hide its other conditions.
func (s Source) read() (conditions []Condition) {
	defer func() {
		if cause := recover(); cause != nil {
			conditions = []Condition{{
				Kind: ServiceFailed, Subject: "health check", Message: fmt.Sprint("a health check panicked: ", cause), Remedy: "report this as a bug",
			}}
		}
	}()
	return s()
}
