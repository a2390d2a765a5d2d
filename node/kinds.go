package node

import (
	"github.com/runnel-io/runnel/broker"
	kernel "github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/kv"
)

// groupKinds lists the kinds of data group that this binary has. An entry makes the
// node host the kind, and backup, restore, recovery and inspect support it.
var groupKinds = []struct {
	offline *kind.Kind
	// host registers the kind with a cluster that is about to open.
	host func(*Node, *kernel.Cluster)
}{
	{broker.ShardKind(), func(*Node, *kernel.Cluster) {}}, // broker.Open registers it
	{kv.Kind, func(n *Node, c *kernel.Cluster) {
		n.kv = kv.New(c, kv.Config{Memory: n.memory, Keys: n.dataKeys, OnCorrupt: n.replicaCorrupt})
	}},
}

// Kinds returns the kinds of data group that this binary has.
func Kinds() kind.Set {
	set := make(kind.Set, len(groupKinds))
	for i, k := range groupKinds {
		set[i] = k.offline
	}
	return set
}

func (n *Node) hostKinds(c *kernel.Cluster) {
	for _, k := range groupKinds {
		k.host(n, c)
	}
}
