package attempts

import (
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func FuzzMarks(f *testing.F) {
	f.Add((&Mark{ArrivedMs: 5, Pieces: []Piece{{Shard: 1, First: 7, Indexes: []uint16{0, 499}}}}).Append((&Mark{}).Append(nil)))
	f.Fuzz(func(t *testing.T, list []byte) {
		if Check(list) != nil {
			return
		}
		same, err := Without(list, func(stream.Position) bool { return false })
		for err == nil && len(list) > 0 {
			var a, b []byte
			a, list = cut(list)
			b, same = cut(same)
			was, _ := decode(a)
			if is, _ := decode(b); len(was.Pieces) > 0 && !reflect.DeepEqual(is, was) {
				t.Fatalf("%+v is encoded as %+v", was, is)
			}
		}
	})
}

func TestLargestMarkFitsItsLength(t *testing.T) {
	m := Mark{ArrivedMs: 1 << 62}
	for i := range stream.MaxPutRecords {
		m.Pieces = append(m.Pieces, Piece{Shard: 1<<32 - 1, First: 1<<62 + stream.Position(i)<<23, Indexes: []uint16{uint16(i)}})
	}
	encoded, rest := cut(m.Append(nil))
	if got, err := decode(encoded); err != nil || len(rest) != 0 || !reflect.DeepEqual(got, m) {
		t.Errorf("the mark has changed: %v", err)
	}
}
