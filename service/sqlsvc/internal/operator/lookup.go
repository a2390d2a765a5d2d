package operator

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// relation is a source of finitely many rows below a lookup.
type relation struct {
	constant [][]value.Value // nil for the reference table
	emit     sink
}

func (p *pump) newRelation(n plan.Node, constant [][]value.Value) port {
	r := &relation{constant: constant}
	p.relations = append(p.relations, r)
	return port{pump: p, sink: &r.emit, clock: &p.graph.clock, types: n.Types()}
}

// lookup joins a stream with a hash index of a finite relation. The index is not in snapshots.
type lookup struct {
	pairing
	kind          plan.JoinKind
	key, tableKey tuple
	pair          value.Row
	loader        *pump // the operators that compute the relation

	keys   state.Keys
	chains []chain  // by key id
	next   []uint32 // by row
	values state.Values
}

func newLookup(in port, n *plan.Lookup) port {
	g := in.pump.graph
	l := &lookup{kind: n.Kind, key: in.pump.newTuple(n.LeftKeys), tableKey: in.pump.newTuple(n.RightKeys), loader: &pump{graph: g, name: in.pump.name}}
	out := l.attach(in, l.push, n.Types())
	table := l.loader.build(n.Table)
	*table.sink = l.hold
	l.residual, l.pairTypes = in.pump.compile(n.Residual), slices.Concat(in.types, table.types)
	l.pair.Values = make([]value.Value, len(l.pairTypes))
	g.lookups = append(g.lookups, l)
	l.index(nil)
	return out
}

// index rebuilds the index for the given reference table.
func (l *lookup) index(table [][]value.Value) {
	l.meter.Reset()
	l.keys, l.chains, l.next, l.values = state.Keys{}, nil, nil, state.Values{}
	row := value.Row{Time: l.pump.graph.clock.now}
	for _, source := range l.loader.relations {
		rows := source.constant
		if rows == nil {
			rows = table
		}
		for _, row.Values = range rows {
			l.pump.graph.renew()
			source.emit(&row)
		}
	}
	for _, s := range l.loader.saved {
		s.reset()
	}
}

func (l *lookup) hold(row *value.Row) {
	if err := l.tableKey.eval(row); err != nil {
		l.loader.reject(row, l.pairTypes[len(l.inputTypes):], err)
		return
	}
	if l.tableKey.hasNull() {
		return
	}
	serial := uint32(len(l.next))
	if id, added := l.keys.Insert(&l.meter, l.tableKey.encode()); added {
		l.meter.Charge(state.SlotSize[chain]())
		l.chains = append(l.chains, chain{first: serial, last: serial, length: 1})
	} else {
		c := &l.chains[id]
		l.next[c.last], c.last = serial, serial
		c.length++
	}
	l.meter.Charge(state.SlotSize[uint32]())
	l.next = append(l.next, 0)
	l.values.Push(&l.meter, row.Values...)
}

func (l *lookup) push(row *value.Row) {
	if err := l.key.eval(row); err != nil {
		l.reject(row, err)
		return
	}
	id, matched := l.keys.Find(l.key.encode())
	if matched {
		matched = l.match(row, l.chains[id])
	}
	switch {
	case l.kind == plan.Exists:
		l.extend(row)[0] = value.OfBool(matched)
		l.emit(&l.out)
	case l.kind == plan.Left && !matched:
		clear(l.extend(row))
		l.emit(&l.out)
	}
}

// match reports whether row has a partner, and emits the pairs unless the kind is Exists.
func (l *lookup) match(row *value.Row, candidates chain) (matched bool) {
	l.pair.Time = row.Time
	partner, serial := l.pair.Values[copy(l.pair.Values, row.Values):], candidates.first
	for range candidates.length {
		if l.values.ReadRow(int(serial), partner); l.accepts(&l.pair) {
			if matched = true; l.kind == plan.Exists {
				break
			}
			l.pump.produce(0)
			l.emit(&l.pair)
		}
		serial = l.next[serial]
	}
	return matched
}
