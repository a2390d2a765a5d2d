// Package peer connects a node with the other nodes of its cluster: one gRPC
// connection to each, by mutual TLS if there is any, over which every call says
// who calls, from which cluster, in which version, and which node it means. A
// node refuses what is not meant for it, in words that both sides can act on.
//
// Watch probes these connections, and replaces a broken one with a tunnel through a third node.
//
// It knows nothing of what is called: Raft's messages, forwarded calls and
// joining are services of others on these connections.
package peer
