package main

import (
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/clustercmd"
)

func TestReplaceTellsNodesAtOneAddressApart(t *testing.T) {
	at := func(id string, reached bool) client.NodeStatus {
		return client.NodeStatus{ClusterNode: client.ClusterNode{ID: id, Peer: "host:7072", State: client.NodeActive}, Reached: reached}
	}
	for _, nodes := range [][]client.NodeStatus{{at("new", true), at("lost", false)}, {at("lost", false), at("new", true)}} {
		for reached, want := range map[bool]string{false: "lost", true: "new"} {
			if n, err := clustercmd.NodeOrNamesake(&client.ClusterStatus{Nodes: nodes}, "host:7072", reached); err != nil || n.ID != want {
				t.Errorf("got node %q, want %q: %v", n.ID, want, err)
			}
		}
	}
}
