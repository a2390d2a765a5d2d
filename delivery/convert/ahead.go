package convert

import (
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lib/ordered"
)

// Limits of one group of records that is converted ahead. Its rows take about a megabyte at most.
const (
	aheadRecords = 256
	aheadBytes   = 128 << 10
	aheadValues  = 16 << 10
)

// aheadGroup is a group of records with the table that converts them.
type aheadGroup struct {
	records []destination.Record
	bytes   int
	table   *hive.Table
}

// convertAhead gives records their rows on spare cores while the caller writes earlier ones. It leaves Row
// nil where conversion fails or exceeds the limits of a group. The caller converts those records, one at a
// time, so that memory stays bounded and failures keep their order.
func (f *form) convertAhead(in destination.Records, how hive.Reading) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		a := &ahead{form: f, how: how, yield: yield, open: new(aheadGroup)}
		for r, err := range in {
			r.Row = nil
			if err != nil || len(r.Data) > aheadBytes {
				if !a.drain() || !yield(r, err) {
					return
				}
			} else if !a.add(r) {
				return
			}
		}
		a.drain()
	}
}

// ahead is one run of convertAhead. Its methods report whether the run continues.
type ahead struct {
	form  *form
	how   hive.Reading
	yield func(destination.Record, error) bool

	open  *aheadGroup
	queue ordered.Queue[*aheadGroup]
	spare []*aheadGroup
}

func (a *ahead) add(r destination.Record) bool {
	g := a.open
	g.records, g.bytes = append(g.records, r), g.bytes+len(r.Data)
	// Half of the values are left for lists and long strings.
	if n := len(g.records); n < aheadRecords && g.bytes < aheadBytes && n*a.form.leaves < aheadValues/2 {
		return true
	}
	if g.table == nil {
		var err error
		if g.table, err = hive.NewTable(a.form.columns, a.how); err != nil {
			a.yield(destination.Record{}, err)
			return false
		}
	}
	a.queue.Add(func() *aheadGroup {
		g.convert(a.form)
		return g
	})
	if a.queue.Full() && !a.yieldOldest() {
		return false
	}
	if n := len(a.spare); n > 0 {
		a.open, a.spare = a.spare[n-1], a.spare[:n-1]
	} else {
		a.open = new(aheadGroup)
	}
	return true
}

// drain yields all records. Those of the open group are too few to be worth a task.
func (a *ahead) drain() bool {
	for a.queue.Len() > 0 {
		if !a.yieldOldest() {
			return false
		}
	}
	return a.yieldGroup(a.open)
}

func (a *ahead) yieldOldest() bool {
	g := a.queue.Next()
	a.spare = append(a.spare, g)
	return a.yieldGroup(g)
}

func (a *ahead) yieldGroup(g *aheadGroup) bool {
	for i := range g.records {
		if !a.yield(g.records[i], nil) {
			return false
		}
	}
	clear(g.records)
	g.records, g.bytes = g.records[:0], 0
	return true
}

func (g *aheadGroup) convert(f *form) {
	made := make([]rows, len(g.records))
	for i, left := 0, aheadValues; i < len(g.records) && left > 0; i++ {
		all, values, err := hive.RowsWithin(g.table, g.records[i].Data, left)
		if left -= values; err == nil {
			made[i] = rows{form: f, all: all}
			g.records[i].Row = &made[i]
		}
	}
}
