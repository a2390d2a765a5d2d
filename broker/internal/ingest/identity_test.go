package ingest

import (
	"testing"

	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/stream"
)

// Nodes of different releases must compute the same ID during an upgrade.
func TestIDIsPinned(t *testing.T) {
	a := invocation.Attempt{Principal: "arn", ID: "id", Number: 1}
	c := newCall(&a, []stream.PutRecord{{PartitionKey: "k", Data: []byte("d")}, {ExplicitHashKey: &stream.HashKey{Hi: 1, Lo: 2}}})
	if want := (invocation.ID{Hi: 0x82ad935907b47dde, Lo: 0xc35c46a77f2b1d00}); c.ID != want {
		t.Errorf("the ID is %#v, want %#v", c.ID, want)
	}
}
