package kv

import (
	"log/slog"

	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// kindID identifies key-value groups in the cluster's metadata.
const kindID = 1

// Kind describes key-value groups to backup, restore, recovery and inspection.
var Kind = &kind.Kind{
	ID:   kindID,
	Name: "kv",
	NewMachine: func(group uint32, store *storage.Store, _ *slog.Logger) kind.Machine {
		return newMachine(group, store)
	},
	Raise:               func(_, floor uint64) []byte { return raiseCommand{floor}.encode() },
	NewChecker:          rowform.NewChecker,
	CheckRow:            rowform.Check,
	Redact:              redactRow,
	Bulk:                func(group uint32) storage.Span { return rowform.Span(key.KVBounds(group)) },
	WritesToOtherGroups: true,
}
