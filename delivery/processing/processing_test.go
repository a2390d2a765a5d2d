package processing

import (
	"slices"
	"testing"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/stream"
)

// run has records go through processors.
func run(t *testing.T, all []Config, data ...string) (out []string, failed []destination.Failure) {
	t.Helper()
	got, failed := runIn(t, all, &Surroundings{}, data...)
	return textsOf(got), failed
}

func records(t *testing.T, all []Config, s *Surroundings, data ...string) []destination.Record {
	t.Helper()
	got, _ := runIn(t, all, s, data...)
	return got
}

func runIn(t *testing.T, all []Config, s *Surroundings, data ...string) (out []destination.Record, failed []destination.Failure) {
	t.Helper()
	stages, err := New(all, s)
	if err != nil {
		t.Fatal(err)
	}
	records := source(data...)
	for _, s := range stages {
		records = s(t.Context(), records, func(f destination.Failure) { failed = append(failed, f) })
	}
	for r, err := range records {
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, r)
	}
	return out, failed
}

func source(data ...string) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		for i, d := range data {
			id := destination.ID{Sequence: stream.Sequence{Position: stream.Position(i + 1)}}
			if !yield(destination.Record{ID: id, Data: []byte(d)}, nil) {
				return
			}
		}
	}
}

func textsOf(records []destination.Record) (texts []string) {
	for _, r := range records {
		texts = append(texts, string(r.Data))
	}
	return texts
}

func TestAppendDelimiter(t *testing.T) {
	for delimiter, want := range map[string]string{"": "\n", `\n`: "\n", `\\n`: "\n", "Cg==": "\n", `\\t`: `\t`, "|": "|"} {
		c := Config{Type: "AppendDelimiterToRecord"}
		if delimiter != "" {
			c.Parameters = []Parameter{{"Delimiter", delimiter}}
		}
		if got, _ := run(t, []Config{c}, "a", ""); !slices.Equal(got, []string{"a" + want, want}) {
			t.Errorf("delimiter %q: %q", delimiter, got)
		}
	}
}

func TestRefused(t *testing.T) {
	one := Config{Type: "AppendDelimiterToRecord"}
	for name, all := range map[string][]Config{
		"unknown":         {{Type: "Sort"}},
		"twice":           {one, of(one.Type, "Delimiter", "|")},
		"two functions":   {of(lambda, "LambdaArn", theFunction), of(lambda, "LambdaArn", theFunction)},
		"parameter":       {{Type: one.Type, Parameters: []Parameter{{"Separator", "x"}}}},
		"parameter twice": {{Type: one.Type, Parameters: []Parameter{{"Delimiter", "x"}, {"Delimiter", "y"}}}},
	} {
		if _, err := New(all, &Surroundings{}); stream.CodeOf(err) != stream.CodeInvalidArgument {
			t.Errorf("%s: %v", name, err)
		}
	}
}
