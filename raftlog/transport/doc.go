// Package transport carries Raft's messages between nodes: all groups share two
// gRPC streams to each peer, one for what must never wait (heartbeats, votes)
// and one for entries, and send snapshots one at a time on streams of their own.
// Messages are cut into frames that take turns by group, so that a large entry
// of one group delays no other.
//
// A group's messages keep their order on a stream. Every call ends by its
// deadline; a stream that is lost fails the calls under way on it at once and is
// made anew by the next call. A group that does not take its messages blocks
// only itself. Servers are named and addressed by their node's id; where a node
// is, and whether it may call at all, is the business of whoever gives the
// connections. docs/internals/formats/peer.md draws the bytes.
package transport
