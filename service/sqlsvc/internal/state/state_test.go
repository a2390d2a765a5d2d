package state

import (
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

func newMeter() *Meter { return &Meter{Budget: &Budget{Limit: math.MaxInt64}} }

func TestKeysAgreeWithMap(t *testing.T) {
	random, m := rand.New(rand.NewPCG(1, 1)), newMeter()
	var keys Keys
	want := map[string]int{}
	const universe = 500
	for range 50_000 {
		n := random.IntN(universe)
		key := strings.Repeat(strconv.Itoa(n)+".", n%11) // empty, short and long
		wantID, known := want[key]
		if id, ok := keys.Find([]byte(key)); ok != known || ok && id != wantID {
			t.Fatalf("Find(%q) = %d, %t; want %d, %t", key, id, ok, wantID, known)
		}
		id, added := keys.Insert(m, []byte(key))
		if want[key] = id; added == known || id >= universe || string(keys.Key(id)) != key || keys.Len() != len(want) {
			t.Fatalf("Insert(%q) = %d, %t, with %d of %d keys", key, id, added, keys.Len(), len(want))
		}
		if random.IntN(2) == 0 {
			keys.Delete(m, id)
			delete(want, key)
		}
	}
	for _, id := range want {
		keys.Delete(m, id)
	}
	if m.Used() != 0 {
		t.Errorf("an empty table holds %d bytes", m.Used())
	}
}

func TestQueueAgreesWithSlice(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	var q Queue[int]
	var rest []int
	for n := range 20_000 {
		var got, want int
		switch pushPercent := 70 - 45*(n/2000%2); {
		case len(rest) == 0 || random.IntN(100) < pushPercent:
			q.Push(n)
			rest = append(rest, n)
			got, want = *q.At(len(rest) / 2), rest[len(rest)/2]
		case n%3 == 0:
			got, want, rest = q.PopBack(), rest[len(rest)-1], rest[:len(rest)-1]
		default:
			got, want, rest = q.Pop(), rest[0], rest[1:]
		}
		if got != want || q.Len() != len(rest) || len(q.ring) > max(16, 4*len(rest)) {
			t.Fatalf("step %d gave %d, want %d; %d of %d elements in a ring of %d", n, got, want, q.Len(), len(rest), len(q.ring))
		}
	}
}

func TestReaderChecksTypes(t *testing.T) {
	for kind, v := range map[value.Kind]value.Value{
		value.Integer: value.OfText("7"),
		value.VarChar: value.OfInt(7),
		value.Double:  value.OfFloat(math.NaN()),
		value.Record:  value.OfFields([]value.Value{{}}),
	} {
		if err := Read(value.Append(nil, v), func(r *Reader) { r.Value(value.Type{Kind: kind}) }); err != ErrCorrupt {
			t.Errorf("reading an invalid %s: %v", kind, err)
		}
	}
}
