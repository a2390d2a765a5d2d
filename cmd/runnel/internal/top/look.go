package top

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/scrape"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/stream"
)

// patience is how long nodes may take to tell their metrics. Those that do not are shown so.
const patience = 5 * time.Second

// Look is what all nodes told at one moment.
type Look struct {
	At      time.Time
	Cluster string // "" if the node runs alone
	Nodes   []NodeLook
}

// NodeLook is what one node told.
type NodeLook struct {
	ID, Address string // of its metrics
	Draining    bool
	scrape.Answer
}

// Cluster finds the nodes; client.Client does.
type Cluster interface {
	Topology(ctx context.Context) (client.Topology, error)
}

// Take looks at every node. alone is the admin address of a node that is in no cluster.
func Take(ctx context.Context, c Cluster, alone string, now func() time.Time) (Look, error) {
	t, err := c.Topology(ctx)
	var told *stream.Error
	switch {
	case errors.As(err, &told) && told.Code == stream.CodeInvalidArgument:
		t = client.Topology{Nodes: []client.ClusterNode{{ID: "alone", Admin: alone}}}
	case err != nil:
		return Look{}, err
	}
	addrs := lists.Map(t.Nodes, func(n client.ClusterNode) string { return n.Admin })
	answers := scrape.All(ctx, patience, addrs)
	if ctx.Err() != nil {
		return Look{}, context.Cause(ctx)
	}
	l := Look{At: now(), Cluster: t.Cluster}
	for i, n := range t.Nodes {
		l.Nodes = append(l.Nodes, NodeLook{n.ID, n.Admin, n.State == client.NodeDraining, answers[i]})
	}
	return l, nil
}
