package check

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

type pump struct {
	plan.Pump
	at    syntax.Node
	reads []int // indexes of streams
}

func (c *checker) streamIndex(name string) int {
	return slices.IndexFunc(c.streams, func(s plan.Stream) bool { return s.Name == name })
}

// findStream returns the index of the named stream, or -1 for the reference table.
func (c *checker) findStream(name syntax.Name) int {
	if i := c.streamIndex(name.Text); i >= 0 {
		return i
	}
	if name.Spelling == plan.ErrorStream {
		panic(syntax.Errorf(name, "SQL cannot read or write %s; add an output with that name to receive its rows", plan.ErrorStream))
	}
	known := mapSlice(c.streams, func(s plan.Stream) string { return s.Name })
	if c.catalog.Table != "" {
		known = append(known, c.catalog.Table)
	}
	return c.streamIndex(c.find("stream or table", name, known))
}

func requireReplace(what string, header syntax.Create) {
	if !header.Replace {
		panic(syntax.Errorf(header.Name, "%s %s already exists; use another name or CREATE OR REPLACE", what, syntax.Quote(header.Name.Text)))
	}
}

func (c *checker) createStream(s *syntax.CreateStream) {
	stream := plan.Stream{Name: s.Name.Text, Columns: declare("column", s.Columns)}
	for _, def := range s.Columns {
		if def.Name.Text == rowTime && def.Type.Kind != value.Timestamp {
			panic(syntax.Errorf(def.Name, "ROWTIME must be a TIMESTAMP, not %s", def.Type))
		}
	}
	i, quoted := c.streamIndex(stream.Name), syntax.Quote(stream.Name)
	switch {
	case stream.Name == plan.ErrorStream:
		panic(syntax.Errorf(s.Name, "%s is reserved for the application's errors; use another name", quoted))
	case stream.Name == c.catalog.Table:
		panic(syntax.Errorf(s.Name, "%s is the reference table; use another name", quoted))
	case i < 0:
		c.streams = append(c.streams, stream)
		return
	case c.streams[i].Input:
		panic(syntax.Errorf(s.Name, "%s is an input, which the input schema defines; use another name", quoted))
	}
	requireReplace("stream", s.Create)
	for _, p := range c.pumps {
		if p.Target == i || slices.Contains(p.reads, i) {
			panic(syntax.Errorf(s.Name, "cannot replace stream %s, because pump %s uses it", quoted, syntax.Quote(p.Name)))
		}
	}
	c.streams[i] = stream
}

func declare(what string, defs []syntax.ColumnDef) []value.Column {
	names := nameSet{}
	return mapSlice(defs, func(def syntax.ColumnDef) value.Column {
		names.add(what, def.Name)
		limitColumns(def.Name, len(names))
		return value.Column{Name: def.Name.Text, Type: def.Type, NotNull: def.NotNull}
	})
}

func (c *checker) createPump(s *syntax.CreatePump) {
	if i := slices.IndexFunc(c.pumps, func(p *pump) bool { return p.Name == s.Name.Text }); i >= 0 {
		requireReplace("pump", s.Create)
		c.pumps = slices.Delete(c.pumps, i, i+1)
	}
	target := c.findStream(s.Target)
	if target < 0 || c.streams[target].Input {
		panic(syntax.Errorf(s.Target, "cannot insert into %s; a pump can only write a stream that the code creates", syntax.Quote(s.Target.Text)))
	}
	p := &pump{at: s.Name, Pump: plan.Pump{Name: s.Name.Text, Target: target, Query: c.insert(s, c.streams[target].Columns)}}
	plan.Walk(p.Query, func(n plan.Node) {
		if scan, ok := n.(*plan.Scan); ok {
			p.reads = append(p.reads, scan.Stream)
		}
	})
	c.pumps = append(c.pumps, p)
}

// insert converts the columns of a pump's query, by position, to those of its target.
func (c *checker) insert(s *syntax.CreatePump, target []value.Column) plan.Node {
	c.spend(s.Target, len(target))
	names := columnNames(target)
	if s.Columns != nil {
		known, seen := append(names, rowTime), nameSet{}
		names = mapSlice(s.Columns, func(name syntax.Name) string {
			seen.add("column", name)
			return c.find("column", name, known)
		})
	}
	result := c.streamingQuery(s.Query)
	selected := result.positional(len(names))
	if len(selected) != len(names) {
		panic(syntax.Errorf(s.Target, "the number of columns differs: the INSERT into %s has %d, and the query has %d",
			syntax.Quote(s.Target.Text), len(names), len(result.columns)))
	}
	byName := map[string]column{}
	for i, name := range names {
		byName[name] = selected[i]
	}
	node := &plan.Project{Input: result.node}
	if col, ok := byName[rowTime]; ok && !result.trendOf(col.value).isRowTime() {
		node.Time = requireTimestamp(col)
	}
	for _, to := range target {
		col, listed := byName[to.Name]
		switch {
		case listed:
		case to.Name == rowTime:
			col = column{value: expr.RowTime(), at: s.Target}
		case to.NotNull:
			panic(syntax.Errorf(s.Target, "column %s is NOT NULL, so the INSERT must list it", syntax.Quote(to.Name)))
		default:
			col = column{value: expr.Null(), at: s.Target}
		}
		converted, err := expr.Assign(col.value, to, "column "+syntax.Quote(s.Target.Text)+"."+syntax.Quote(to.Name))
		if err != nil {
			panic(syntax.Errorf(col.at, "cannot insert into column %s: %v", syntax.Quote(to.Name), err))
		}
		node.Exprs = append(node.Exprs, converted)
	}
	return node
}

// sortedPumps returns the pumps in the code's order, except that a stream's writers precede its readers.
func (c *checker) sortedPumps() (sorted []*plan.Pump) {
	finished := map[*pump]bool{} // false while a pump is being visited
	var visit func(*pump)
	visit = func(p *pump) {
		if done, seen := finished[p]; done {
			return
		} else if seen {
			panic(syntax.Errorf(p.at, "pump %s is part of a cycle: the rows that it inserts into %s would come back to it",
				syntax.Quote(p.Name), syntax.Quote(c.streams[p.Target].Name)))
		}
		finished[p] = false
		for _, writer := range c.pumps {
			if slices.Contains(p.reads, writer.Target) {
				visit(writer)
			}
		}
		finished[p] = true
		sorted = append(sorted, &p.Pump)
	}
	for _, p := range c.pumps {
		visit(p)
	}
	return sorted
}
