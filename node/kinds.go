package node

import (
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster/kind"
)

// Kinds returns the kinds of data group that this binary has. Backup, restore,
// recovery and inspect support exactly these.
func Kinds() kind.Set { return kind.Set{broker.ShardKind()} }
