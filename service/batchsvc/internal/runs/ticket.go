package runs

import (
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/stream"
)

const maxUnfinished = 250

// ticket is the small row that a run has until it ends. All nodes watch the tickets, and every change of
// a run is conditional on its ticket.
type ticket struct {
	Group
	ID      string `json:"id"`
	Needs   string `json:"needs,omitempty"`
	Cluster string `json:"cluster"` // see package restorehold
	DueMs   int64  `json:"dueMs"`
	Blocked bool   `json:"blocked,omitempty"` // by Run.MaxConcurrent

	// The rest is set while an attempt runs.
	Node  string `json:"node,omitempty"`
	Claim string `json:"claim,omitempty"` // unique; begins with the ID of the node's process
	Stop  bool   `json:"stop,omitempty"`
}

// leaseKey is a row of its own, so that a renewal does not make all nodes reload the tickets.
func (t *ticket) leaseKey() []byte { return []byte("run-lease/" + t.Claim) }

var ticketDefinition = resource.Definition[ticket]{
	Partition: Partition, Kind: "active-run", Noun: "Run", Watched: true, Layout: resource.Layout[ticket]{Unique: true},
	Quota: resource.Quota{Limit: maxUnfinished, Exceeded: func(of stream.Realm, _ string) error {
		return stream.Errorf(stream.CodeLimitExceeded, "Account %s has %d unfinished runs in %s. Stop some, or wait until they end.", of.Account, maxUnfinished, of.Region)
	}},
}

var hold = restorehold.Hold[ticket]{
	Type:    "run",
	Key:     func(t *ticket) (stream.Realm, string) { return t.Realm, t.path(t.ID) },
	Cluster: func(t *ticket) *string { return &t.Cluster },
}

// PausedByRestore lists the runs that a restore has paused in a data directory.
func PausedByRestore(read func(kv.Partition) ([]kv.Item, error), cluster string) ([]health.Paused, error) {
	return hold.In(ticketDefinition, read, cluster)
}
