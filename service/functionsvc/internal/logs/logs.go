package logs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/internal/fanout"
)

const (
	// MaxLines is the number of lines in the largest page.
	MaxLines = 10_000

	pageBytes   = 3 << 20         // fits into a gRPC message of the default size
	peerTimeout = 2 * time.Second // for which a node that hangs delays the lines of the others
)

var callRead = cluster.Call[readRequest, readResponse]{Name: "function.logs", Idempotent: true}

// Logs is this node's Store, with access to the stores of the other nodes.
type Logs struct {
	Store
	cluster *cluster.Cluster
}

// New registers the peer call with a cluster that has not been opened yet.
func New(c *cluster.Cluster) *Logs {
	l := &Logs{cluster: c}
	read := func(_ context.Context, req readRequest) (readResponse, error) { return l.read(req), nil }
	cluster.Handle(c, callRead, supervise.Handler(c.Supervisor().Service(supervise.Functions), read))
	return l
}

// Query selects the newest lines of a function.
type Query struct {
	Function string           // an unqualified ARN
	SinceNs  int64            // excludes older lines
	After    map[string]int64 // the previous Page.Positions, which excludes the lines up to that page
	Limit    int              // 1 to MaxLines
}

// NodeLine is a line and the node on which it was written.
type NodeLine struct {
	Line
	Node string
}

// Page is the result of a Query.
type Page struct {
	Lines []NodeLine // the oldest first
	// Positions has one position for each node, so that clock skew can neither hide nor repeat lines.
	Positions   map[string]int64
	Omitted     bool     // older lines that the query selects were evicted or exceeded a limit
	Unreachable []string // nodes whose lines are missing; a later page includes them
}

// Read merges the lines of all nodes. It does not wait for new lines.
func (l *Logs) Read(ctx context.Context, q Query) Page {
	return gather(ctx, q, fanout.Nodes(l.cluster), func(ctx context.Context, node string, req readRequest) (readResponse, error) {
		return cluster.AtNode(ctx, l.cluster, node, callRead, req)
	})
}

func gather(ctx context.Context, q Query, nodes []string, ask func(context.Context, string, readRequest) (readResponse, error)) Page {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	afterNs := func(node string) int64 { return max(q.After[node], q.SinceNs-1, 0) }
	responses := fanout.Ask(ctx, nodes, func(node string) (readResponse, error) {
		return ask(ctx, node, readRequest{Function: q.Function, AfterNs: afterNs(node), Limit: q.Limit})
	})
	page := Page{Positions: map[string]int64{}}
	for _, r := range responses {
		page.Positions[r.Node] = afterNs(r.Node)
		if r.Err != nil {
			page.Unreachable = append(page.Unreachable, r.Node)
			continue
		}
		page.Omitted = page.Omitted || r.Value.OmittedNs > afterNs(r.Node)
		for _, line := range r.Value.Lines {
			page.Lines = append(page.Lines, NodeLine{line, r.Node})
			page.Positions[r.Node] = line.TimeNs
		}
		page.keepNewest(q.Limit)
	}
	slices.Sort(page.Unreachable)
	return page
}

// keepNewest sorts the lines and drops the oldest ones that exceed limit or pageBytes.
func (p *Page) keepNewest(limit int) {
	sorting.Sort(p.Lines, func(a, b NodeLine) int { return cmp.Or(cmp.Compare(a.TimeNs, b.TimeNs), cmp.Compare(a.Node, b.Node)) })
	bytes := 0
	for i, line := range slices.Backward(p.Lines) {
		if bytes += line.size(); bytes > pageBytes || len(p.Lines)-i > limit {
			p.Lines, p.Omitted = p.Lines[i+1:], true
			return
		}
	}
}
