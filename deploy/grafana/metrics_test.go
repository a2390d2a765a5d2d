package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

var (
	metricRow   = regexp.MustCompile("(?m)^\\| `(\\w+)` \\| [^|]+ \\| [^|]* \\| [^|]+ \\|$") // name, unit, labels, meaning
	metricKind  = regexp.MustCompile(`(?m)^# TYPE ((?:runnel|aws)_\w+) `)
	destination = strings.NewReplacer("_to_s3_", "_to_KIND_", "_to_http_endpoint_", "_to_KIND_")
)

// documented holds the table of docs/reference/metrics.md to what nodes serve that do all there is to do.
func documented(ctx context.Context, t *testing.T, admins []string) {
	text, err := os.ReadFile("../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	told := map[string]bool{}
	for _, row := range metricRow.FindAllStringSubmatch(string(text), -1) {
		told[row[1]] = true
	}
	if rows := strings.Count(string(text), "\n| `"); rows != len(told) {
		t.Errorf("of %d rows %d have a name of their own, a unit and a meaning", rows, len(told))
	}
	usual, _, _ := strings.Cut(string(text), "\nThe following metrics appear only")
	always := maps.Clone(told)
	maps.DeleteFunc(always, func(name string, _ bool) bool { return !strings.Contains(usual, "\n| `"+name+"`") })
	err = testenv.Poll(ctx, func() error {
		absent := maps.Clone(always)
		for _, admin := range admins {
			for _, name := range served(t, admin) {
				if !told[name] {
					t.Fatalf("docs/reference/metrics.md does not tell of %s", name)
				}
				delete(absent, name)
			}
		}
		if len(absent) > 0 {
			return fmt.Errorf("docs/reference/metrics.md tells of what no node has: %v", slices.Sorted(maps.Keys(absent)))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// served are the names of a node's metrics.
func served(t *testing.T, admin string) (names []string) {
	t.Helper()
	resp, err := http.Get("http://" + admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range metricKind.FindAllStringSubmatch(string(text), -1) {
		names = append(names, destination.Replace(kind[1]))
	}
	return names
}
