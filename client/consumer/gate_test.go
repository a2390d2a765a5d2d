package consumer

import (
	"testing"
)

func TestGate(t *testing.T) {
	g := newGate()
	for _, step := range []struct {
		do     string
		pause  bool
		shards []string
		paused string // of a, b and c, which has come last
	}{
		{"pause one", true, []string{"a"}, "a"},
		{"pause all", true, nil, "abc"},
		{"resume one of all", false, []string{"a"}, "bc"},
		{"pause it again", true, []string{"a"}, "abc"},
		{"resume two", false, []string{"a", "b"}, "c"},
		{"resume all", false, nil, ""},
		{"pause two", true, []string{"b", "c"}, "bc"},
		{"resume one of them", false, []string{"b"}, "c"},
	} {
		g.pause(step.shards, step.pause)
		got := ""
		for _, shard := range []string{"a", "b", "c"} {
			if g.paused(shard) {
				got += shard
			}
		}
		if got != step.paused {
			t.Errorf("%s: %q are paused, want %q", step.do, got, step.paused)
		}
	}
}
