package operator

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// groupRank is GROUP_RANK.
type groupRank struct {
	base
	node   *plan.GroupRank
	buffer *sortBuffer
	end    *timer
	idle   *timer // on the main clock; it can precede end only after AS ROWTIME
}

func newGroupRank(in port, n *plan.GroupRank) port {
	g := &groupRank{node: n}
	out := g.attach(in, g.push, n.Types())
	key := plan.SortKey{Expr: expr.Column(n.Column, in.types[n.Column]), Descending: n.Descending}
	g.buffer = newSortBuffer(&g.base, []plan.SortKey{key}, in.types)
	g.end, g.idle = in.pump.newTimer(in.clock, g.flush), in.pump.newTimer(&in.pump.graph.clock, g.flush)
	in.pump.keep(g)
	return out
}

func (g *groupRank) push(row *value.Row) {
	if err := g.buffer.add(row); err != nil {
		g.reject(row, err)
		return
	}
	g.end.set(after(row.Time))
	if g.node.MaxIdleMs > 0 {
		g.idle.set(before(g.idle.clock.now + min(g.node.MaxIdleMs, MaxTimeMs)))
	}
}

func (g *groupRank) flush(instant) {
	graph := g.pump.graph
	order := graph.sorted(g.buffer.count, g.buffer.compare)
	ranks := make([]int, len(order))
	for place, index := range order {
		if ranks[index] = place + 1; place > 0 && g.buffer.compare(index, order[place-1]) == 0 {
			ranks[index] = ranks[order[place-1]]
		}
	}
	if g.node.OutputDescending {
		order = graph.sorted(len(order), func(a, b int) int { return ranks[b] - ranks[a] })
	}
	if g.node.Limit > 0 {
		order = order[:min(len(order), g.node.Limit)]
	}
	g.out.Time = g.clock.now
	width := len(g.inputTypes)
	for n, index := range order {
		g.buffer.rows.ReadRow(index, g.out.Values[:width])
		g.out.Values[width] = value.OfInt(int64(ranks[index]))
		graph.release(n)
		g.emit(&g.out)
	}
	g.reset()
}

func (g *groupRank) reset() {
	g.buffer.reset()
	g.end.set(never)
	g.idle.set(never)
}

func (g *groupRank) save(b []byte) []byte { return g.buffer.save(g.idle.save(g.end.save(b))) }

func (g *groupRank) load(r *state.Reader) {
	g.end.load(r)
	g.idle.load(r)
	g.buffer.load(r)
}
