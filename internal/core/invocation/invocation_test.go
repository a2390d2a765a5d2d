package invocation

import (
	"net/http"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

func TestParse(t *testing.T) {
	for request, want := range map[string]uint16{
		"attempt=1": 1, "attempt=2; max=3": 2, "ttl=20270104T000000Z; attempt=3; max=5": 3, "attempt=4;max=4": 4, "attempt=65535": 65535,
		"": 0, "max=3": 0, "attempt=0": 0, "attempt=-1": 0, "attempt=65536": 0, "attempt=": 0, "attempt=2x": 0, "myattempt=2": 0,
	} {
		if a, ok := Parse(http.Header{IDHeader: {"id"}, RequestHeader: {request}}); ok != (want > 0) || ok && a != (Attempt{ID: "id", Number: want}) {
			t.Errorf("%q is %+v, %v; want attempt %d", request, a, ok, want)
		}
	}
	for _, ids := range [][]string{nil, {""}, {"a", "b"}, {strings.Repeat("a", maxIDBytes+1)}} {
		if _, ok := Parse(http.Header{IDHeader: ids, RequestHeader: {"attempt=2"}}); ok {
			t.Errorf("the IDs %q are accepted", ids)
		}
	}
	if _, ok := Parse(http.Header{IDHeader: {"id"}}); ok {
		t.Error("an ID without an attempt is accepted")
	}
}

func FuzzField(f *testing.F) {
	value := func(field []byte) []byte {
		v, _ := protowire.ConsumeBytes(field[1:])
		return v
	}
	f.Add(value((&Call{ID: ID{1, 2}, Attempt: 3, Nonce: 4, Indexes: []uint16{0, 499}}).AppendField(nil, 7)))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, first, err := ParseField(b)
		if err != nil {
			return
		}
		again, at, err := ParseField(value(c.AppendField(nil, first)))
		if err != nil || at != first || !reflect.DeepEqual(again, c) {
			t.Errorf("%+v at %d becomes %+v at %d: %v", c, first, again, at, err)
		}
	})
}
