// Package cert makes the certificates of a cluster and tells when they expire.
//
// There are two authorities: who has a certificate of the one for nodes may be a node, and
// so may read and change everything. Servers and operators have theirs of the other one,
// whose certificate clients are given. Files that are there are never written over, but by Cluster, which renews them.
package cert
