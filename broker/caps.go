package broker

import (
	"github.com/runnel-io/runnel/broker/internal/capping"
	"github.com/runnel-io/runnel/stream"
)

// Caps returns the part of the broker that measures streams and holds the operator's caps.
func (b *Broker) Caps() *capping.Service { return b.caps }

// LedSize is the stored size of a stream in the groups that one node leads.
type LedSize = capping.LedSize

// CheckRegion returns CodeAccessDenied if the operator has limited an account to other regions. A
// service calls it before it creates a resource, and never for one that exists. It does not block.
func (b *Broker) CheckRegion(of stream.Realm) error { return b.caps.CheckRegion(of) }

// checkRegionOf is CheckRegion for a full name.
func (b *Broker) checkRegionOf(name string) error {
	of, _ := b.account.Realm().Split(name)
	return b.CheckRegion(of)
}
