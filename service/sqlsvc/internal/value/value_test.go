package value

import (
	"encoding/hex"
	"math"
	"testing"
)

var golden = []struct {
	v    Value
	hex  string
	size int
}{
	{Value{}, "00", 16},
	{OfInt(0), "0100", 16},
	{OfInt(-2), "0103", 16},
	{OfInt(math.MinInt64), "01ffffffffffffffffff01", 16},
	{OfBool(true), "0102", 16},
	{OfFloat(1), "0180808080808080f07f", 16},
	{OfText(""), "0200", 16},
	{OfText("é"), "0202c3a9", 18},
	{OfFields(nil), "0300", 16},
	{OfFields([]Value{{}, OfText("a")}), "030200020161", 49},
}

func TestEncoding(t *testing.T) {
	for _, c := range golden {
		b := Append(nil, c.v)
		if got := hex.EncodeToString(b); got != c.hex || c.v.Size() != c.size {
			t.Errorf("got %s of size %d, want %s of size %d", got, c.v.Size(), c.hex, c.size)
		}
		for n := range b {
			if _, _, err := Decode(b[:n]); err == nil {
				t.Errorf("%s decodes from its first %d bytes", c.hex, n)
			}
		}
		v, rest, err := Decode(b)
		if clear(b); err != nil || len(rest) > 0 || !v.Equal(c.v) {
			t.Errorf("%s decodes to %x, %x, %v", c.hex, Append(nil, v), rest, err)
		}
	}
}

func TestEqual(t *testing.T) {
	if !OfFloat(math.Copysign(0, -1)).Equal(OfFloat(0)) {
		t.Error("negative zero is distinct from zero")
	}
	for i, pair := range [][2]Value{{{}, OfInt(0)}, {{}, OfText("")}, {OfText("a"), OfText("b")}, {OfFields([]Value{OfInt(1)}), OfFields([]Value{OfInt(2)})}} {
		if pair[0].Equal(pair[1]) {
			t.Errorf("pair %d is equal", i)
		}
	}
}

func TestCloneSharesNoMemory(t *testing.T) {
	source := []byte("abc")
	clone := OfFields([]Value{OfBytes(source)}).Clone()
	if clear(source); clone.Fields()[0].Text() != "abc" {
		t.Errorf("the clone changed to %q", clone.Fields()[0].Text())
	}
}

func TestNumbersAreNeverReadAsMemory(t *testing.T) {
	for _, n := range []int64{1 << 40, -1} {
		if v := OfInt(n); v.Text() != "" || v.Fields() != nil {
			t.Errorf("%d has text or fields", n)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, c := range golden {
		f.Add(Append(nil, c.v))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		v, _, err := Decode(b)
		if err != nil {
			return
		}
		if again, _, err := Decode(Append(nil, v.Clone())); err != nil || !again.Equal(v) {
			t.Errorf("%x does not survive encoding: %v", b, err)
		}
	})
}
