package orcread

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

// The kinds of streams.
const (
	presentStream    = 0
	dataStream       = 1
	lengthStream     = 2
	dictionaryStream = 3
	secondaryStream  = 5
)

const (
	valueBytes        = 32 // the memory of a value, without its text
	secondsPerDay     = 86400
	firstGregorianDay = -141427
)

var errTime = errors.New("a date is out of range, or is in the Julian calendar")

// values returns the next value of a column.
type values func() any

func null() any { return nil }

type stripe struct {
	*File
	ranges     map[[2]uint64][2]uint64 // the offset and length of each stream, by column and kind
	encodings  [][]byte
	zone       string // of the writer
	columnName string // for errors
}

func (f *File) openStripe(info []byte) *stripe {
	f.stripeBytes = 0
	offset := f.number(info, 1)
	footer := f.footer(offset+f.number(info, 2)+f.number(info, 3), f.number(info, 4))
	s := &stripe{File: f, ranges: map[[2]uint64][2]uint64{}, encodings: f.messages(footer, 2), zone: string(slices.Concat(f.messages(footer, 3)...))}
	for _, m := range f.messages(footer, 1) {
		length := f.number(m, 3)
		s.ranges[[2]uint64{f.number(m, 2), f.number(m, 1)}] = [2]uint64{offset, length}
		offset += length
	}
	return s
}

// open returns a stream, which is empty if the stripe lacks it.
func (s *stripe) open(id, kind uint64) *byteStream {
	at := s.ranges[[2]uint64{id, kind}]
	return s.stream(at[0], at[1])
}

func (s *stripe) integers(id, kind uint64, signed bool) *integers {
	const directV2 = 2
	s.inStripe(longestRun, 8)
	return &integers{byteStream: s.open(id, kind), signed: signed, version2: s.number(s.encodings[id], 1) >= directV2}
}

// presence returns nil if a column has no nulls.
func (s *stripe) presence(id uint64) func() bool {
	if present := s.open(id, presentStream); present.offset < present.end {
		return bitRuns(present)
	}
	return nil
}

// child reads a part of a compound type as the type t.
func (s *stripe) child(parent node, position int, t *hive.Type) values {
	if position < 0 || position >= len(parent.children) {
		return null
	}
	id := parent.children[position]
	n := s.node(id)
	if id >= uint64(len(s.encodings)) {
		s.fail(errCorrupt)
	} else if !readable(n.kind, t.Kind) {
		s.fail(fmt.Errorf("column %.100q has another type in the ORC file than in the table", s.columnName))
	}
	if !s.inStripe(1, 8*valueBytes) {
		return null
	}
	next, present := s.column(id, n, t), s.presence(id)
	if present == nil {
		return next
	}
	return func() any {
		if present() {
			return next()
		}
		return nil
	}
}

func readable(from, to hive.Kind) bool {
	text := func(k hive.Kind) bool { return k == hive.String || k == hive.Varchar }
	integer := func(k hive.Kind) bool { return k >= hive.TinyInt && k <= hive.BigInt }
	return from == to || text(from) && text(to) || integer(from) && integer(to) || from == hive.Float && to == hive.Double
}

func (s *stripe) column(id uint64, n node, t *hive.Type) values {
	data := s.open(id, dataStream)
	switch n.kind {
	case hive.Boolean:
		next := bitRuns(data)
		return func() any { return next() }
	case hive.TinyInt:
		next := byteRuns(data)
		return func() any { return int64(int8(next())) }
	case hive.SmallInt, hive.Int, hive.BigInt, hive.Date:
		return s.whole(id, t)
	case hive.Float:
		return func() any { return float64(math.Float32frombits(bits.ReverseBytes32(uint32(data.bigEndian(4))))) }
	case hive.Double:
		return func() any { return math.Float64frombits(bits.ReverseBytes64(data.bigEndian(8))) }
	case hive.Decimal:
		return s.decimals(id, t)
	case hive.Timestamp:
		return s.timestamps(id, n)
	case hive.Struct:
		return s.structs(n, t)
	case hive.Array, hive.Map:
		return s.collections(id, n, t)
	}
	return s.texts(id)
}

func (s *stripe) misfit() error {
	return fmt.Errorf("column %.100q has a value that does not fit its type in the table", s.columnName)
}

func (s *stripe) whole(id uint64, t *hive.Type) values {
	data, misfit := s.integers(id, dataStream, true), s.misfit()
	unused := map[hive.Kind]int{hive.TinyInt: 56, hive.SmallInt: 48, hive.Int: 32, hive.Date: 32}[t.Kind]
	return func() any {
		v := data.next()
		if v<<unused>>unused != v {
			s.fail(misfit)
		} else if s.julian && t.Kind == hive.Date && v < firstGregorianDay {
			s.fail(errTime)
		}
		return v
	}
}

func (s *stripe) texts(id uint64) values {
	lengths := s.integers(id, lengthStream, false)
	if direct := s.number(s.encodings[id], 1)%2 == 0; direct {
		data := s.open(id, dataStream)
		return func() any {
			if n := lengths.next(); s.inRow(uint64(n), 1) {
				return data.text(int(n))
			}
			return nil
		}
	}
	size := s.number(s.encodings[id], 2)
	if !s.inStripe(size, 4) {
		return null
	}
	ends := make([]uint32, size+1)
	for i := range size {
		n := lengths.next()
		if !s.inStripe(uint64(n), 1) {
			return null
		}
		ends[i+1] = ends[i] + uint32(n)
	}
	dictionary, indexes := s.open(id, dictionaryStream).text(int(ends[size])), s.integers(id, dataStream, false)
	return func() any {
		if i := uint64(indexes.next()); i < size && s.inRow(uint64(ends[i+1]-ends[i]), 1) {
			return dictionary[ends[i]:ends[i+1]]
		}
		s.fail(errCorrupt)
		return nil
	}
}

func powerOfTen(n int64) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(n), nil) }

func (s *stripe) decimals(id uint64, t *hive.Type) values {
	const maxDigits = 38
	data, scales, limit, misfit := s.open(id, dataStream), s.integers(id, secondaryStream, true), powerOfTen(int64(t.Precision)), s.misfit()
	return func() any {
		high, low := data.varint()
		v := new(big.Int).SetUint64(low >> 1)
		if high != 0 {
			v.Or(v, new(big.Int).Lsh(new(big.Int).SetUint64(high), 63))
		}
		if low&1 == 1 {
			v.Not(v)
		}
		var remainder big.Int
		switch shift := int64(t.Scale) - scales.next(); {
		case shift < -maxDigits || shift > maxDigits:
			s.fail(errCorrupt)
		case shift > 0:
			v.Mul(v, powerOfTen(shift))
		case shift < 0:
			v.QuoRem(v, powerOfTen(-shift), &remainder)
		}
		if remainder.Sign() != 0 || v.CmpAbs(limit) >= 0 {
			s.fail(misfit)
		}
		return v
	}
}

// timestamps returns what the writer's clock showed. The file counts seconds from the start of 2015 in the writer's zone.
func (s *stripe) timestamps(id uint64, n node) values {
	const maxSeconds = 9e12
	zone := time.UTC
	if !n.instant && s.zone != "GMT" {
		var err error
		if zone, err = time.LoadLocation(s.zone); err != nil || zone == time.Local {
			s.fail(fmt.Errorf("the time zone %.50q of the ORC file is unknown", s.zone))
			return null
		}
	}
	base := time.Date(2015, 1, 1, 0, 0, 0, 0, zone).Unix()
	whole, fractions := s.integers(id, dataStream, true), s.integers(id, secondaryStream, false)
	return func() any {
		seconds, fraction := base+whole.next(), fractions.next()
		nanos := fraction >> 3 * [8]int64{1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8}[fraction&7]
		if seconds < 0 && nanos >= 1e6 { // writers round the milliseconds toward zero
			seconds--
		}
		if seconds < -maxSeconds || seconds > maxSeconds || s.julian && seconds < firstGregorianDay*secondsPerDay {
			s.fail(errTime)
			return nil
		}
		at := time.Unix(seconds, nanos).In(zone)
		_, offset := at.Zone()
		return at.UnixMicro() + int64(offset)*1e6
	}
}

// structs matches fields by name.
func (s *stripe) structs(n node, t *hive.Type) values {
	places := map[string]int{}
	for i, name := range n.names {
		places[strings.ToLower(name)] = i + 1
	}
	fields := lists.Map(t.Fields, func(f hive.Field) values { return s.child(n, places[strings.ToLower(f.Name)]-1, f.Type) })
	return func() any {
		if !s.inRow(uint64(len(fields)), valueBytes) {
			return nil
		}
		return lists.Map(fields, func(next values) any { return next() })
	}
}

func (s *stripe) collections(id uint64, n node, t *hive.Type) values {
	lengths, element := s.integers(id, lengthStream, false), s.child(n, len(n.children)-1, t.Element)
	var key values
	if t.Kind == hive.Map {
		key = s.child(n, 0, t.Key)
	}
	entryBytes := uint64(hive.Leaves(t)) * valueBytes // in columns, even a null struct has a value for each leaf
	return func() any {
		count := lengths.next()
		if !s.inRow(uint64(count), entryBytes) {
			return nil
		}
		all := make([]any, 0, int(count)*len(n.children))
		for range count {
			if v := element(); key == nil {
				all = append(all, v)
			} else if k := key(); k != nil { // Trino drops the others too
				all = append(all, k, v)
			}
		}
		return all
	}
}
