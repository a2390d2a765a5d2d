package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

func encoded(t interface{ Fatal(...any) }, s State, rows [][2][]byte) []byte {
	var b bytes.Buffer
	e := &encoder{to: &b}
	err := e.begin(group, s, nil)
	for _, r := range rows {
		err = errors.Join(err, e.row(r[0], r[1]))
	}
	if err = errors.Join(err, e.end()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func decoded(b []byte) (s State, rows [][2][]byte, err error) {
	d := &decoder{from: bytes.NewReader(b)}
	if s, err = d.begin(group); err != nil {
		return s, nil, err
	}
	for {
		k, v, err := d.row()
		if errors.Is(err, io.EOF) {
			return s, rows, nil
		}
		if err != nil {
			return s, rows, err
		}
		rows = append(rows, [2][]byte{bytes.Clone(k), bytes.Clone(v)})
	}
}

func TestStreamRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := State{Index: rapid.Uint64().Draw(t, "index"), Term: 3, Configuration: servers("a", "b")}
		var rows [][2][]byte
		for i := range rapid.IntRange(0, 20).Draw(t, "rows") {
			size := rapid.SampledFrom([]int{0, 1, 1000, chunkBytes, chunkBytes * 5}).Draw(t, "size")
			rows = append(rows, [2][]byte{fmt.Appendf(nil, "%d", i), make([]byte, size)})
		}
		got, back, err := decoded(encoded(t, s, rows))
		if err != nil || !reflect.DeepEqual(got, s) || len(back) != len(rows) {
			t.Fatalf("%d of %d rows of %+v: %v", len(back), len(rows), got, err)
		}
		for i := range rows {
			if !bytes.Equal(back[i][0], rows[i][0]) || !bytes.Equal(back[i][1], rows[i][1]) {
				t.Fatalf("row %d is another", i)
			}
		}
	})
}

// FuzzStream: no bytes are mistaken for a stream, and none make it panic.
func FuzzStream(f *testing.F) {
	b := encoded(f, State{Index: 1, Term: 1}, [][2][]byte{{[]byte("k"), []byte("v")}})
	f.Add(b)
	f.Add(b[:len(b)-1])
	f.Add(append(bytes.Clone(b), 0))
	f.Fuzz(func(t *testing.T, in []byte) {
		s, rows, err := decoded(in)
		if err == nil && !bytes.Equal(encoded(t, s, rows), in) {
			_, again, err := decoded(encoded(t, s, rows)) // chunks may be cut elsewhere
			if err != nil || len(again) != len(rows) {
				t.Errorf("%x reads as %d rows, and those as %d: %v", in, len(rows), len(again), err)
			}
		}
		if err != nil && !errors.Is(err, ErrStream) {
			t.Errorf("%x: %v", in, err)
		}
	})
}
