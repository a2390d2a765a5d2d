package fraction

import "slices"

// use is a set of things that a statement does with a value.
type use uint8

const (
	compared       use = 1 << iota
	resultCompared     // the result of arithmetic on it is compared
	converted          // by a cast to a decimal
	stored             // in a decimal column
	visible            // anything else: the value's type can affect the result
)

// flow stands for a literal, or for an expression or column whose type depends on literals. A use of it is a use of all
// its sources. The flow of any other value is nil.
type flow struct {
	sources  []*flow
	uses     use
	computed bool // by arithmetic that decimals do without rounding
	double   bool // the value is a double whatever its use
}

// join returns the flow of a value that is one of the given values, or contains them.
func join(sources ...*flow) *flow {
	sources = slices.DeleteFunc(slices.Clone(sources), func(f *flow) bool { return f == nil })
	if len(sources) == 0 {
		return nil
	}
	return &flow{sources: sources}
}

// unify is join for the rows of one column, where a single double makes all values doubles.
func unify(a, b *flow) *flow {
	f := join(a, b)
	if a != nil && a.double || b != nil && b.double {
		f.double = true
		f.mark(visible)
	}
	return f
}

// compute returns the flow of a sum or a similar result. It is exact only on its way into a decimal column or cast:
// SET balance = balance + 0.01 must not round the balance, but 0.1 + 0.2 = 0.3 is false, as in Athena.
func compute(operands ...*flow) *flow {
	f := join(operands...)
	if f != nil {
		f.computed = true
	}
	return f
}

func (f *flow) mark(u use) {
	if f == nil || f.uses&u == u {
		return
	}
	if f.uses |= u; f.computed && u&compared != 0 {
		u |= resultCompared
	}
	for _, source := range f.sources {
		source.mark(u)
	}
}

// add gives f another source, to which its earlier uses apply too.
func (f *flow) add(source *flow) {
	f.sources = append(f.sources, source)
	source.mark(f.uses)
}
