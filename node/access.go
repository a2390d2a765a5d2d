package node

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/node/internal/access"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

// home is the account and region of callers who name no others.
func (n *Node) home() stream.Realm {
	c := n.cfg.Broker
	return stream.Realm{Account: cmp.Or(c.Account, "000000000000"), Region: cmp.Or(c.Region, "us-east-1")}
}

// guard returns the node's one guard, with which the services have registered roles and resource policies.
func (n *Node) guard() *auth.Guard {
	if g := n.serviceEnv.Guard; g != nil {
		return g
	}
	return auth.New(auth.Config{Mode: n.cfg.Auth, Home: n.home(), Keys: access.NewView(n.broker, n.home(), n.queues), Now: n.cfg.Broker.Now})
}

// awaitPolicies waits until every node enforces a changed policy. Only strict mode enforces any.
func (n *Node) awaitPolicies(ctx context.Context) {
	if n.cfg.Auth == auth.Strict {
		service.AwaitPolicies(ctx, n.broker)
	}
}

// metadataIndex returns a number that changes whenever this node's keys or resource policies may have.
func (n *Node) metadataIndex() uint64 {
	return n.broker.Cluster().Raft(raftlog.MetadataGroup).Applied()
}
