package tabletest

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
)

func TestCheck(t *testing.T) {
	change := func(before, after register) string {
		const image = `{"id":{"S":"a"},"v":{"N":"%d"},"n":{"N":"%d"}}`
		return fmt.Sprintf(`{"dynamodb":{"OldImage":`+image+`,"NewImage":`+image+`}}`, before.v, before.n, after.v, after.n)
	}
	one, two := register{v: 10, n: 1}, register{v: 20, n: 2}
	first, second := change(register{}, one), change(one, two)
	for _, c := range []struct {
		name    string
		last    porcupine.Operation // follows the two writes
		changes []string
		want    string
	}{
		{"correct", operation(call{}, result{register: two}, 6), []string{first, second}, ""},
		{"unknown and not applied", operation(call{set: 30}, result{unknown: true}, math.MaxInt64), []string{first, second}, ""},
		{"stale read", operation(call{}, result{register: one}, 6), []string{first, second}, "not linearizable"},
		{
			"true condition rejected", operation(call{conditional: true, expect: 20, set: 30}, result{register: two, rejected: true}, 6),
			[]string{first, second},
			"not linearizable",
		},
		{"lost change", operation(call{}, result{register: two}, 6), []string{first}, "the table at"},
		{"repeated change", operation(call{}, result{register: two}, 6), []string{first, first, second}, "and then comes"},
		{"reordered changes", operation(call{}, result{register: two}, 6), []string{second, first}, "and then comes"},
	} {
		r := &Registers{final: map[string]register{"a": two}, history: map[string][]porcupine.Operation{"a": {
			{Input: call{set: 10}, Output: result{register: one}, Call: 1, Return: 2},
			{Input: call{conditional: true, expect: 10, set: 20}, Output: result{register: two}, Call: 3, Return: 4},
			c.last,
		}}}
		if err := r.Check(c.changes); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

func operation(c call, out result, returned int64) porcupine.Operation {
	return porcupine.Operation{Input: c, Output: out, Call: 5, Return: returned}
}
