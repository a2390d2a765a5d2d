package kv

import (
	"bytes"
	"fmt"
	"log/slog"

	"github.com/runnel-io/runnel/cluster/kind"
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
	NewChecker:          newChecker,
	CheckRow:            checkRow,
	Redact:              redactRow,
	Bulk:                func(group uint32) storage.Span { return spanOf(key.KVBounds(group)) },
	WritesToOtherGroups: true,
}

// checkRow returns an error unless k and v are an intact row of a key-value group.
func checkRow(k, v []byte) error {
	_, err := parseRow(k, v)
	return err
}

// parseRow decodes any row of a key-value group. The result may alias v.
func parseRow(k, v []byte) (row, error) {
	var r row
	if _, _, _, err := key.ParseKVItem(k); err == nil {
		r = &itemRow{}
	} else if _, _, _, _, err := key.ParseKVEvent(k); err == nil {
		r = &eventRow{}
	} else if _, _, _, err := key.ParseKVOutbox(k); err == nil {
		r = &outboxRow{}
	} else if group, ok := key.GroupOf(k); ok && bytes.Equal(k, groupKey(group)) {
		r = &groupRow{}
	} else {
		return nil, fmt.Errorf("%w: %.64x is not a key of the key-value store", storage.ErrCorrupt, k)
	}
	return r, decodeRow(k, v, r)
}
