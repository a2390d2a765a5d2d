package damage

import (
	"encoding/json"
	"errors"
	"time"
)

// Small files in a store's directory; see docs/internals/formats/repair.md.
const (
	// LedgerFile lists the damage that is not repaired yet.
	LedgerFile = "damage"
	// RosterFile lists the other nodes. It exists only while they can rebuild this node's replicas.
	RosterFile = "roster"
)

// DefaultScrubPeriod is the time in which a node reads all of its data.
const DefaultScrubPeriod = 7 * 24 * time.Hour

// The default rates at which a node downloads tiered objects to check them, in bytes per second. Object stores
// can charge for each byte, and the scrubber runs without being asked.
const (
	DefaultScrubTierRate  = 256 << 10
	DefaultVerifyTierRate = 64 << 20
)

// Roster lets a node find its cluster when its metadata is unreadable.
type Roster struct {
	Version int               `json:"Version"`
	Peers   map[string]string `json:"Peers"` // addresses by node ID
}

// ReadRoster reads RosterFile with a store's ReadFile.
func ReadRoster(read func(name string) ([]byte, error)) (r Roster, err error) {
	b, err := read(RosterFile)
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	if err == nil && r.Version != 1 {
		err = errors.New("the roster has an unknown version")
	}
	return r, err
}

// Node is the part of repair that concerns the whole process.
type Node interface {
	// Restart ends the process because of damage that only its next start can repair. With discardStore,
	// that start sets the store aside even if it opens.
	Restart(reason error, discardStore bool)
	// Recovered is called once after a start, when no replica waits for a rebuild.
	Recovered()
}
