package testcluster

import (
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
)

// StartPeer starts a node that joins the cluster of n, and that ends with the test.
func (n *Node) StartPeer(change ...func(*node.Config)) *Node {
	n.t.Helper()
	peer := &Node{t: n.t, addr: testnet.Addr(n.t), files: storage.NewCrashableMem(), cfg: node.Config{DataDir: "data", Join: n.cfg.Join}}
	peer.cfg.Broker = peer.cfg.Broker.WithClock(nil, testnet.Elapsed(n.t))
	peer.cfg.Broker.Advertised.Peer = testnet.Addr(n.t)
	n.t.Cleanup(peer.Stop)
	peer.Restart(change...)
	return peer
}
