package schema

import (
	"errors"
	"fmt"
)

// Bounds of what is read at all. Memory and time go with the number of values and with how deep they
// are, much more than with bytes: a short record of compressed zeros can be a list of millions.
const (
	maxValues           = 100_000 // of a record
	maxDefinitionValues = 10_000
	maxNesting          = 64 // of a record
	maxDefinitionDepth  = 4 * maxDepth
)

// measure refuses JSON that has too much in it, before it is taken apart.
func measure(text []byte, values, nesting int) error {
	left, depth, quoted := values, 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{', c == '[':
			depth++
			left--
		case c == '}', c == ']':
			depth--
		case c == ',':
			left--
		}
		if depth > nesting {
			return fmt.Errorf("nested more than %d levels deep", nesting)
		}
		if left < 0 {
			return fmt.Errorf("contains more than %d values", values)
		}
	}
	return nil
}

// bytesPerStep is how much text is worth a step.
const bytesPerStep = 64

// weigh counts what it takes to look at all of a value.
func weigh(v any) int {
	n := 1
	switch v := v.(type) {
	case string:
		n += len(v) / bytesPerStep
	case []any:
		for _, one := range v {
			n += weigh(one)
		}
	case map[string]any:
		for name, one := range v {
			n += len(name)/bytesPerStep + weigh(one)
		}
	}
	return n
}

// budget is the work that one thing may take, of whatever kind.
type budget struct{ left int }

var errWork = errors.New("validation takes too many steps; simplify the schema or the record")

func (b *budget) spend(steps int) error {
	if steps > b.left || steps < 0 {
		b.left = 0
		return errWork
	}
	b.left -= steps
	return nil
}
