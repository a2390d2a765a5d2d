// Package controller moves a cluster towards its desired state. It runs on every node and acts only
// on the metadata leader, where it changes the members of Raft groups, repairs and rebalances
// replicas, adds groups as nodes join, and carries out an operator's requests. The decisions
// themselves are the pure functions of package placement.
package controller
