// Package orcread reads the rows of Apache ORC files as values of package hive. Its memory is bounded whatever
// the file says: it holds one compression block of each needed stream, the stripe's dictionaries, and one row.
package orcread

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

const (
	maxFooterBytes = 4 << 20
	maxEntries     = 100_000 // of one repeated member of a footer
	maxBlockBytes  = 8 << 20
	maxStripeBytes = 64 << 20 // of blocks and dictionaries in memory
	maxRowBytes    = 16 << 20
)

var (
	errCorrupt = errors.New("the ORC file is corrupt")
	errFooter  = fmt.Errorf("an ORC footer has more than %d MiB or %d entries", maxFooterBytes>>20, maxEntries)
	errStripe  = fmt.Errorf("the selected columns of an ORC stripe need more than %d MiB of memory", maxStripeBytes>>20)
	errRow     = fmt.Errorf("a row is larger than %d MiB", maxRowBytes>>20)
)

// File is an open file. It is not safe for concurrent use.
type File struct {
	Names []string // of the columns

	source         *io.SectionReader
	codec          codec
	types, stripes [][]byte // undecoded messages
	julian         bool     // dates before 1582 are in the Julian calendar

	err                   error // the first one; reads then return zero values
	stripeBytes, rowBytes uint64
}

func (f *File) fail(err error) { f.err = cmp.Or(f.err, err) }

// Open reads the footer of a file. The numbers of members are those of the format's orc_proto.proto.
func Open(source *io.SectionReader) (*File, error) {
	f := &File{source: source}
	end := uint64(source.Size()) - 1
	length := uint64(f.stream(end, 1).byte())
	postscript := f.footer(end-length, length)
	f.codec = codec{kind: f.number(postscript, 2), blockBytes: int(min(cmp.Or(f.number(postscript, 3), 256<<10), maxBlockBytes))}
	if version := f.numbers(postscript, 4); len(version) > 0 && version[0] != 0 {
		f.fail(fmt.Errorf("version %d of the ORC format is not supported", version[0]))
	}
	end, length = end-length, f.number(postscript, 1)
	footer := f.footer(end-length, length)
	f.stripes, f.types, f.julian = f.messages(footer, 3), f.messages(footer, 4), f.number(footer, 11) == 1
	if len(f.messages(footer, 10)) > 0 {
		f.fail(errors.New("encrypted ORC files are not supported"))
	}
	root := f.node(0)
	if f.Names = root.names; root.kind != hive.Struct {
		f.fail(errCorrupt)
	}
	if len(f.Names) == 6 && f.Names[0] == "operation" && f.Names[5] == "row" {
		f.fail(errors.New("the ORC files of transactional Hive tables are not supported"))
	}
	return f, f.err
}

// Read visits each row with its approximate size; visit must not keep it. The row has a value for each field,
// from the file's column at the same place in positions, or nil if the file has no such position.
func (f *File) Read(ctx context.Context, fields []hive.Field, positions []int, visit func(row []any, bytes int) error) error {
	row, root := make([]any, len(fields)), f.node(0)
	for _, info := range f.stripes {
		s := f.openStripe(info)
		columns := make([]values, len(fields))
		for i, field := range fields {
			s.columnName = field.Name
			columns[i] = s.child(root, positions[i], field.Type)
		}
		present := s.presence(0)
		for left := f.number(info, 5); left > 0 && f.err == nil && ctx.Err() == nil; left-- {
			f.rowBytes = 0
			if present != nil && !present() {
				f.fail(errors.New("an ORC row that is itself null is not supported"))
			}
			for i, next := range columns {
				row[i] = next()
			}
			if f.err == nil {
				f.err = visit(row, int(f.rowBytes)+valueBytes)
			}
		}
		if f.fail(context.Cause(ctx)); f.err != nil {
			break
		}
	}
	return f.err
}

// spend counts memory against a limit, and reports whether it may be allocated.
func (f *File) spend(used *uint64, count, size, limit uint64, beyond error) bool {
	if *used += count * size; count > limit || *used > limit {
		f.fail(beyond)
	}
	return f.err == nil
}

func (f *File) inRow(count, size uint64) bool {
	return f.spend(&f.rowBytes, count, size, maxRowBytes, errRow)
}

func (f *File) inStripe(count, size uint64) bool {
	return f.spend(&f.stripeBytes, count, size, maxStripeBytes, errStripe)
}

func (f *File) footer(offset, length uint64) (message []byte) {
	for s := f.stream(offset, length); s.offset < s.end && s.fill(); {
		if message = append(message, s.rest...); len(message) > maxFooterBytes {
			f.fail(errFooter)
		}
	}
	return message
}

// messages returns the contents of each occurrence of a member in a protobuf message.
func (f *File) messages(message []byte, member protowire.Number) (all [][]byte) {
	for len(message) > 0 && f.err == nil {
		number, kind, n := protowire.ConsumeTag(message)
		size := -1
		if n > 0 && kind != protowire.StartGroupType {
			size = protowire.ConsumeFieldValue(number, kind, message[n:])
		}
		if size < 0 {
			f.fail(errCorrupt)
			break
		}
		value := message[n : n+size]
		if message = message[n+size:]; number != member {
			continue
		}
		if kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		if all = append(all, value); len(all) > maxEntries {
			f.fail(errFooter)
		}
	}
	return all
}

// numbers reads a repeated member, packed or not.
func (f *File) numbers(message []byte, member protowire.Number) (all []uint64) {
	for _, packed := range f.messages(message, member) {
		for len(packed) > 0 {
			v, n := protowire.ConsumeVarint(packed)
			if n < 0 || len(all) > maxEntries {
				f.fail(errCorrupt)
				return nil
			}
			all, packed = append(all, v), packed[n:]
		}
	}
	return all
}

func (f *File) number(message []byte, member protowire.Number) uint64 {
	return append(f.numbers(message, member), 0)[0]
}

// node is a type in the file's schema.
type node struct {
	kind     hive.Kind // 0 for a union or an unknown type
	instant  bool      // a timestamp does not depend on the writer's zone
	children []uint64
	names    []string
}

var kinds = []hive.Kind{
	hive.Boolean, hive.TinyInt, hive.SmallInt, hive.Int, hive.BigInt, hive.Float, hive.Double, hive.String, hive.Binary, hive.Timestamp,
	hive.Array, hive.Map, hive.Struct, 0, hive.Decimal, hive.Date, hive.Varchar, hive.Char, hive.Timestamp,
}

func (f *File) node(id uint64) (n node) {
	const timestampInstant = 18
	if id >= uint64(len(f.types)) {
		f.fail(errCorrupt)
		return n
	}
	message := f.types[id]
	f.inStripe(uint64(len(message)), 1) // a corrupt schema can use one large type many times
	if kind := f.number(message, 1); kind < uint64(len(kinds)) {
		n.kind, n.instant = kinds[kind], kind == timestampInstant
	}
	n.children, n.names = f.numbers(message, 2), lists.Map(f.messages(message, 3), func(name []byte) string { return string(name) })
	if want := map[hive.Kind]int{hive.Array: 1, hive.Map: 2, hive.Struct: len(n.names)}[n.kind]; n.kind != 0 && want != len(n.children) {
		f.fail(errCorrupt)
	}
	return n
}
