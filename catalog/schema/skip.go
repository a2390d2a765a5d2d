package schema

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/avro"
)

var errShort = errors.New("the data is truncated")

// skip goes over a value in Avro's binary form, and counts the values in it.
func skip(n *avro.SchemaNode, in []byte, work *budget) (rest []byte, err error) {
	if work.spend(1) != nil {
		return nil, fmt.Errorf("contains more than %d values", maxValues)
	}
	switch n.Type {
	case "null":
		return in, nil
	case "boolean":
		return cut(in, 1)
	case "int", "long", "enum":
		_, rest, err = number(in)
		return rest, err
	case "float":
		return cut(in, 4)
	case "double":
		return cut(in, 8)
	case "fixed":
		return cut(in, int64(n.Size))
	case "bytes", "string":
		return skipText(in)
	case "record":
		for i := range n.Fields {
			if in, err = skip(&n.Fields[i].Type, in, work); err != nil {
				return nil, err
			}
		}
		return in, nil
	case "array":
		return skipBlocks(in, func(in []byte) ([]byte, error) { return skip(n.Items, in, work) })
	case "map":
		return skipBlocks(in, func(in []byte) ([]byte, error) {
			if in, err = skipText(in); err != nil {
				return nil, err
			}
			return skip(n.Values, in, work)
		})
	case "union":
		at, rest, err := number(in)
		if err != nil || at < 0 || at >= int64(len(n.Branches)) {
			return nil, errors.New("invalid union branch index")
		}
		return skip(&n.Branches[at], rest, work)
	}
	return nil, fmt.Errorf("unknown type %.100q", n.Type)
}

func number(in []byte) (n int64, rest []byte, err error) {
	n, size := binary.Varint(in)
	if size <= 0 {
		return 0, nil, errShort
	}
	return n, in[size:], nil
}

func cut(in []byte, n int64) ([]byte, error) {
	if n < 0 || n > int64(len(in)) {
		return nil, errShort
	}
	return in[n:], nil
}

func skipText(in []byte) ([]byte, error) {
	n, in, err := number(in)
	if err != nil {
		return nil, err
	}
	return cut(in, n)
}

// skipBlocks goes over the blocks of a list or map. One with a negative count has its size, too.
func skipBlocks(in []byte, one func([]byte) ([]byte, error)) ([]byte, error) {
	for {
		count, rest, err := number(in)
		if err != nil || count == 0 {
			return rest, err
		}
		if count < 0 {
			count = -count
			if _, rest, err = number(rest); err != nil {
				return nil, err
			}
		}
		for in = rest; count > 0; count-- {
			if in, err = one(in); err != nil {
				return nil, err
			}
		}
	}
}
