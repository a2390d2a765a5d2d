package hive

import (
	"runtime"
	"strconv"
	"testing"
)

func TestBoxedValuesAreOrdinaryInterfaces(t *testing.T) {
	var table Table
	var got []any
	for i := range 1000 {
		got = append(got, box(&table.strings, strconv.Itoa(i)), box(&table.integers, int64(i)), box(&table.floats, float64(i)))
	}
	table = Table{}
	runtime.GC() // only the interfaces keep the slabs alive
	for i := range 1000 {
		for j, want := range []any{strconv.Itoa(i), int64(i), float64(i)} {
			if got[3*i+j] != want {
				t.Fatalf("got %#v, want %#v", got[3*i+j], want)
			}
		}
	}
}

func TestAppendingToARowChangesNoOther(t *testing.T) {
	var s slab[any]
	first, second := s.take(2), s.take(2)
	if first = append(first, 1); second[0] != nil {
		t.Errorf("%v has grown into %v", first, second)
	}
}
