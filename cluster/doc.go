// Package cluster runs a node's Raft groups and connects it to the other nodes. It bootstraps and
// joins clusters, hosts the replicas that the metadata assigns to this node, finds leaders and
// carries typed calls between nodes. It does not know what a data group stores: that is the
// business of the group's [Kind].
//
// A Cluster is set up in three steps: [New], then [Cluster.AddKind] and [Handle] for each kind and
// peer call, then [Cluster.Open]. After Open, all methods are safe for concurrent use. Errors that
// can reach a client are *stream.Error.
//
// Package controller decides where replicas and leaders belong.
package cluster
