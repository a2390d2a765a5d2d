// Package nodeapi is how the brokers of a cluster call each other: a server that
// does what another node asks of this one (broker.Local), and the client of it
// (broker.Peers). Records go over the same put streams as those of clients.
//
// Who may call is decided below it, by internal/host/peer; how nodes that are no
// members yet find each other is in join.go.
package nodeapi
