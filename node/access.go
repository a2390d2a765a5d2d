package node

import (
	"cmp"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/node/internal/access"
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
