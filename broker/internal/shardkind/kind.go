// Package shardkind describes the groups that hold shards to backup, restore,
// recovery and inspect.
package shardkind

import (
	"log/slog"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Kind is the kind of the groups that hold shards. Its bulk rows are the blocks of records.
var Kind = &kind.Kind{
	ID:   metadata.KindShards,
	Name: "shards",
	NewMachine: func(group uint32, store *storage.Store, log *slog.Logger) kind.Machine {
		return machine{shardlog.New(shardlog.Config{Group: group, Store: store, Cache: tailcache.New(0), Logger: log})}
	},
	Raise: func(term, floor uint64) []byte {
		return shardlog.Encode(nil, shardlog.Stamp{Term: term}, shardlog.Raise{To: stream.Position(floor)})
	},
	NewChecker: newChecker,
	Bulk: func(group uint32) storage.Span {
		lo, hi := key.AllBlockBounds(group)
		return storage.Span{Lo: lo, Hi: hi}
	},
	Segments: segments{},
	Objects:  objects{},
}

type machine struct{ *shardlog.Machine }

func (m machine) Progress() (next uint64, timeMs int64) {
	return uint64(m.NextPosition()), m.GroupTimeMs()
}
