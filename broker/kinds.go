package broker

import (
	"github.com/runnel-io/runnel/broker/internal/shardkind"
	"github.com/runnel-io/runnel/cluster/kind"
)

// ShardKind returns the description of the groups that hold shards, for the tools
// that work on stored rows.
func ShardKind() *kind.Kind { return shardkind.Kind }

func (d Deps) kinds() kind.Set {
	if d.Kinds == nil {
		return kind.Set{ShardKind()}
	}
	return d.Kinds
}
