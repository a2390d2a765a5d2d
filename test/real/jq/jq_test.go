//go:build real

package jq

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery/jq"
)

var (
	seed   = flag.Uint64("seed", 1, "seed of the generated queries and inputs")
	rounds = flag.Int("rounds", 20, "number of programs that each test generates")
)

const program = "../../../bin/real/jq"

// outcome wraps a query so that it yields one string: all of its results as JSON, or "error".
// tojson runs outside the try, because a try in jq 1.6 also catches the errors of later filters.
func outcome(query string) string { return `([try [` + query + `] catch "error"] | tojson)` }

// reference returns the outcome of each query for each input. One process runs them all, because
// jq 1.6 is slow to start.
func reference(t *testing.T, queries, inputs []string) ([][]string, error) {
	wrapped := make([]string, len(queries))
	for i, q := range queries {
		wrapped[i] = outcome(q)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "-c", "["+strings.Join(wrapped, ",")+"]")
	cmd.Env, cmd.Stdin = []string{"TZ=UTC"}, strings.NewReader(strings.Join(inputs, "\n"))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	all, lines := make([][]string, len(inputs)), json.NewDecoder(bytes.NewReader(out))
	for i := 0; i < len(all) && err == nil; i++ {
		if err = lines.Decode(&all[i]); err == nil && len(all[i]) != len(queries) {
			err = fmt.Errorf("%d outcomes of %d queries", len(all[i]), len(queries))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %.300s", err, &stderr)
	}
	return all, nil
}

// tally counts comparisons, to show that the generators do not produce only errors.
type tally struct{ compared, values, crashes int }

func (n *tally) compare(t *testing.T, queries, inputs []string) {
	want, err := reference(t, queries, inputs)
	switch {
	case err != nil && len(queries) > 1:
		n.compare(t, queries[:len(queries)/2], inputs)
		n.compare(t, queries[len(queries)/2:], inputs)
		return
	case err != nil && strings.HasPrefix(err.Error(), "signal:"):
		n.crashes++ // jq 1.6 fails assertions on some inputs, which leaves nothing to compare with
		t.Logf("jq crashes on %s: %v", queries[0], err)
		return
	case err != nil:
		t.Errorf("%s: %v", queries[0], err)
		return
	}
	for i, query := range queries {
		q, err := jq.Compile("{k: " + outcome(query) + "}")
		if err != nil {
			t.Error(err)
			continue
		}
		for j, input := range inputs {
			n.compared++
			if want[j][i] != `["error"]` {
				n.values++
			}
			if got, err := q.Object(t.Context(), []byte(input)); err != nil || got["k"] != want[j][i] {
				t.Errorf("%s | %s\n got  %v (%v)\n want %s", input, query, got["k"], err, want[j][i])
				break
			}
		}
	}
}

// differential compares the queries and inputs that generate returns, for several rounds.
func differential(t *testing.T, rounds int, generate func(g *generator) (queries, inputs []string)) {
	if version, err := exec.Command(program, "--version").Output(); err != nil || string(version) != "jq-1.6\n" {
		t.Fatalf("%s is not jq 1.6; run install.sh: %q, %v", program, version, err)
	}
	g, n := newGenerator(*seed), &tally{}
	for range rounds {
		queries, inputs := generate(g)
		for some := range slices.Chunk(queries, 50) {
			n.compare(t, some, inputs)
		}
	}
	t.Logf("%+v", *n)
	if n.values < n.compared/5 || n.crashes*1000 > n.compared {
		t.Errorf("too few results were compared: %+v", *n)
	}
}

func several(n int, one func() string) []string {
	all := make([]string, n)
	for i := range all {
		all[i] = one()
	}
	return all
}

func TestEveryBuiltin(t *testing.T) {
	differential(t, 1+*rounds/20, func(g *generator) (queries, inputs []string) {
		for _, form := range slices.Concat(leaves, forms) {
			queries = append(queries, g.fill(form, 0))
		}
		return queries, several(150, func() string { return g.value(3) })
	})
}

func TestExpressions(t *testing.T) {
	differential(t, *rounds, func(g *generator) (queries, inputs []string) {
		return several(50, func() string { return g.expression(3) }), several(30, func() string { return g.value(3) })
	})
}

func TestRegularExpressions(t *testing.T) {
	differential(t, *rounds, func(g *generator) (queries, inputs []string) {
		return several(50, g.regexpQuery), several(30, g.subject)
	})
}

func TestNumbers(t *testing.T) {
	differential(t, *rounds/4+1, func(g *generator) (queries, inputs []string) { return numberQueries, several(200, g.number) })
}

func TestTimes(t *testing.T) {
	differential(t, *rounds/4+1, func(g *generator) (queries, inputs []string) {
		return timeQueries(), several(50, g.seconds)
	})
}

func TestStrptime(t *testing.T) {
	differential(t, *rounds/4+1, func(g *generator) (queries, inputs []string) {
		return []string{`.[1] as $f | .[0] | strptime($f)`, `.[1] as $f | .[0] | strptime($f) | mktime, strftime("%c %j %U")`, `.[0] | fromdate`}, several(4000, g.timeText)
	})
}

func TestStrftime(t *testing.T) {
	differential(t, *rounds/4+1, func(g *generator) (queries, inputs []string) {
		return []string{`.[1] as $f | .[0] | strftime($f)`, `.[1] as $f | .[0] | strflocaltime($f)`, `.[0] | mktime`, `.[0] | gmtime, todate`}, several(4000, g.timeAndFormat)
	})
}

// This difference is intended: it turns an error of jq 1.6 into the right result.
func TestFromdateWithAnOffsetDiffers(t *testing.T) {
	const input = `"1970-01-01T02:00:07+02:00"`
	if want, err := reference(t, []string{"fromdate"}, []string{input}); err != nil || want[0][0] != `["error"]` {
		t.Errorf("jq 1.6 gives %v, %v", want, err)
	}
	q, err := jq.Compile("{k: " + outcome("fromdate") + "}")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := q.Object(t.Context(), []byte(input)); err != nil || got["k"] != "[[7]]" {
		t.Errorf("got %v, %v", got, err)
	}
}
