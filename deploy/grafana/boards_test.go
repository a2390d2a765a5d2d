package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestCurrent(t *testing.T) {
	for _, b := range boards {
		want, err := b.render()
		if err != nil {
			t.Fatal(err)
		}
		have, err := os.ReadFile(b.uid + ".json")
		if err != nil || string(have) != string(want) {
			t.Errorf("%s.json is not what the program says (%v): run go run ./deploy/grafana", b.uid, err)
		}
	}
}

func TestEveryGraphGivesAdvice(t *testing.T) {
	for _, b := range boards {
		for _, r := range b.rows {
			for _, g := range r.graphs {
				if g.title == "" || g.unit == "" || g.advice == "" || len(g.lines) == 0 {
					t.Errorf("%s, %s, %q lacks something", b.title, r.title, g.title)
				}
			}
		}
	}
}

var metric = regexp.MustCompile(`\brunnel_[a-z_]+`)

// TestDocumented keeps boards and alerts to metrics that the documentation explains, and
// gives every alert a paragraph for whoever it wakes.
func TestDocumented(t *testing.T) {
	read := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	metrics, alerts := read("../../docs/reference/metrics.md")+read("../../docs/operations/backup.md"), read("../prometheus/alerts.yml")
	var used []string
	for _, b := range boards {
		text, err := b.render()
		if err != nil {
			t.Fatal(err)
		}
		used = append(used, metric.FindAllString(string(text), -1)...)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(append(used, metric.FindAllString(alerts, -1)...)))) {
		if !strings.Contains(metrics, "`"+strings.TrimSuffix(name, "_bucket")+"`") {
			t.Errorf("neither docs/reference/metrics.md nor docs/operations/backup.md explains %s", name)
		}
	}
	operations := read("../../docs/operations/troubleshooting.md")
	for _, m := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(alerts, -1) {
		if !strings.Contains(operations, "**"+m[1]+"**") {
			t.Errorf("docs/operations/troubleshooting.md does not say what to do about %s", m[1])
		}
	}
}
