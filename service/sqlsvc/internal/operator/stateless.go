package operator

import (
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// scan is a pump's subscription to a stream.
type scan struct {
	pump *pump
	emit sink
}

func (p *pump) newScan(n *plan.Scan) port {
	source, s := p.graph.streams[n.Stream], &scan{pump: p}
	source.readers = append(source.readers, s)
	return port{pump: p, sink: &s.emit, clock: source.clock, types: n.Types(), lineage: lineageOf(source, len(n.Columns))}
}

// filter is WHERE and HAVING.
type filter struct {
	base
	condition expr.Func
}

func newFilter(in port, n *plan.Filter) port {
	f := &filter{condition: in.pump.compile(n.Condition)}
	return f.attach(in, f.push, in.types)
}

func (f *filter) push(row *value.Row) {
	if pass, err := f.condition(row); err != nil {
		f.reject(row, err)
	} else if pass.Bool() {
		f.emit(row)
	}
}

// project is a select list.
type project struct {
	base
	exprs exprList
}

func newProject(in port, n *plan.Project) port {
	if n.Time != nil {
		return newRetime(in, n)
	}
	p := &project{exprs: in.pump.compileList(n.Exprs)}
	out := p.attach(in, p.push, n.Types())
	out.lineage = in.lineage.project(p.exprs)
	return out
}

func (p *project) push(row *value.Row) {
	if err := p.exprs.eval(row, p.out.Values); err != nil {
		p.reject(row, err)
		return
	}
	p.out.Time = row.Time
	p.emit(&p.out)
	clear(p.out.Values) // no limit counts what the buffer would keep alive
}

func (p *pump) newUnion(n *plan.Union) (out port) {
	branches := lists.Map(n.Branches, p.build)
	var emit sink
	for _, out = range p.align(branches...) {
		*out.sink = func(row *value.Row) { emit(row) }
	}
	out.sink, out.lineage = &emit, lineage{}
	return out
}

// insert applies the limits to the rows that a pump writes.
type insert struct{ base }

func newInsert(in port) port {
	i := &insert{}
	return i.attach(in, i.push, in.types)
}

func (i *insert) push(row *value.Row) {
	size := value.SizeOf(row.Values)
	if size > value.MaxRowBytes {
		i.reject(row, errRowTooLarge)
		return
	}
	i.pump.produce(size)
	i.emit(row)
}
