package orc

import (
	"encoding/binary"
	"errors"
	"math"
	"math/big"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// Kinds of streams, by their numbers in the format.
const (
	streamPresent   = 0
	streamData      = 1
	streamLength    = 2
	streamSecondary = 5
)

// column has the values of one node of the schema since the stripe began.
type column struct {
	t        *hive.Type
	id       uint64 // in the order of the types: a node before those below it
	children []*column

	present  bits
	hasNull  bool
	values   uint64 // that are no null
	everNull bool   // in the file
	total    uint64

	flags  bits
	small  bytesRun
	whole  ints   // data, or lengths
	raw    []byte // texts, numbers in binary, or decimals
	second ints   // fractions of times, scales of decimals
}

// newColumn makes the column of a type and those below it. next is the next id.
func newColumn(t *hive.Type, next *uint64) *column {
	c := &column{t: t, id: *next}
	*next++
	switch t.Kind {
	case hive.Struct:
		for _, f := range t.Fields {
			c.children = append(c.children, newColumn(f.Type, next))
		}
	case hive.Array:
		c.children = []*column{newColumn(t.Element, next)}
	case hive.Map:
		c.children = []*column{newColumn(t.Key, next), newColumn(t.Element, next)}
	}
	c.whole.signed = t.Kind < hive.String || t.Kind == hive.Date || t.Kind == hive.Timestamp
	c.second.signed = t.Kind == hive.Decimal
	return c
}

var errNullKey = errors.New("a map key is null")

func (c *column) add(v any) error {
	c.present.add(v != nil)
	if v == nil {
		c.hasNull = true
		return nil
	}
	c.values++
	switch c.t.Kind {
	case hive.Boolean:
		c.flags.add(v.(bool))
	case hive.TinyInt:
		c.small.add(byte(v.(int64)))
	case hive.SmallInt, hive.Int, hive.BigInt, hive.Date:
		c.whole.add(v.(int64))
	case hive.Float:
		c.raw = binary.LittleEndian.AppendUint32(c.raw, math.Float32bits(float32(v.(float64))))
	case hive.Double:
		c.raw = binary.LittleEndian.AppendUint64(c.raw, math.Float64bits(v.(float64)))
	case hive.Decimal:
		c.raw = appendBig(c.raw, v.(*big.Int))
		c.second.add(int64(c.t.Scale))
	case hive.Timestamp:
		c.addTime(v.(int64))
	case hive.String, hive.Char, hive.Varchar, hive.Binary:
		c.raw = append(c.raw, v.(string)...)
		c.whole.add(int64(len(v.(string))))
	default:
		return c.addInner(v.([]any))
	}
	return nil
}

func (c *column) addInner(all []any) error {
	if c.t.Kind != hive.Struct {
		c.whole.add(int64(len(all) / len(c.children)))
	}
	for i, v := range all {
		if c.t.Kind == hive.Map && i%2 == 0 && v == nil {
			return errNullKey
		}
		if err := c.children[i%len(c.children)].add(v); err != nil {
			return err
		}
	}
	return nil
}

// epoch is from when times count: the beginning of 2015, in seconds since 1970.
const epoch = 1_420_070_400

// addTime takes a time apart. A fraction has its zeros at the end cut off, and their number
// less one in its lowest three bits.
func (c *column) addTime(micros int64) {
	seconds, fraction := micros/1e6, micros%1e6*1000
	if fraction < 0 {
		seconds, fraction = seconds-1, fraction+1e9
	}
	if seconds < 0 && fraction > 999_999 { // as the first writers did, and readers undo
		seconds++
	}
	c.whole.add(seconds - epoch)
	zeros := int64(0)
	if fraction != 0 && fraction%100 == 0 {
		for fraction /= 100; fraction%10 == 0 && zeros < 6; zeros++ {
			fraction /= 10
		}
		zeros++
	}
	c.second.add(fraction<<3 | zeros)
}

// appendBig writes a number as a varint with its sign in the lowest bit.
func appendBig(b []byte, n *big.Int) []byte {
	if n.IsInt64() {
		return binary.AppendVarint(b, n.Int64())
	}
	zigzag := new(big.Int).Lsh(n, 1)
	if n.Sign() < 0 {
		zigzag.Not(zigzag)
	}
	low, rest := new(big.Int), big.NewInt(0x7f)
	for zigzag.BitLen() > 7 {
		b = append(b, byte(low.And(zigzag, rest).Uint64())|0x80)
		zigzag.Rsh(zigzag, 7)
	}
	return append(b, byte(zigzag.Uint64()))
}

// each gives the streams of this column and of those below it, and empties them.
func (c *column) each(give func(column uint64, kind uint64, data []byte) error) error {
	present := c.present.finish()
	if c.hasNull {
		if err := give(c.id, streamPresent, present); err != nil {
			return err
		}
	}
	c.everNull, c.total = c.everNull || c.hasNull, c.total+c.values
	c.hasNull, c.values = false, 0
	var data, length, second []byte
	switch c.t.Kind {
	case hive.Boolean:
		data = c.flags.finish()
	case hive.TinyInt:
		data = c.small.finish()
	case hive.SmallInt, hive.Int, hive.BigInt, hive.Date:
		data = c.whole.finish()
	case hive.Timestamp:
		data, second = c.whole.finish(), c.second.finish()
	case hive.Decimal:
		data, second = c.raw, c.second.finish()
	case hive.Float, hive.Double:
		data = c.raw
	case hive.String, hive.Char, hive.Varchar, hive.Binary:
		data, length = c.raw, c.whole.finish()
	case hive.Array, hive.Map:
		length = c.whole.finish()
	}
	c.raw = nil
	for _, s := range []struct {
		kind uint64
		data []byte
	}{{streamData, data}, {streamLength, length}, {streamSecondary, second}} {
		if len(s.data) > 0 {
			if err := give(c.id, s.kind, s.data); err != nil {
				return err
			}
		}
	}
	for _, child := range c.children {
		if err := child.each(give); err != nil {
			return err
		}
	}
	return nil
}

// buffered returns the size of the streams of this column and of those below it.
func (c *column) buffered() int {
	n := len(c.present.bytes.out) + len(c.flags.bytes.out) + len(c.small.out) + len(c.whole.out) + len(c.raw) + len(c.second.out)
	for _, child := range c.children {
		n += child.buffered()
	}
	return n
}

// all calls do with this column and with those below it, by id.
func (c *column) all(do func(*column)) {
	do(c)
	for _, child := range c.children {
		child.all(do)
	}
}
