package duckdb

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Explain returns the plan of rel as an indented tree. With analyze it runs the query, and adds rows
// and times. DuckDB's own drawing is not used, because it wraps the host's paths over several lines.
func (s *Session) Explain(ctx context.Context, rel Relation, analyze bool) (string, error) {
	options := "FORMAT json"
	if analyze {
		options = "ANALYZE, " + options
	}
	text, err := s.text(ctx, rel, "EXPLAIN ("+options+") "+rel.from())
	if err != nil {
		return "", err
	}
	p, err := s.processFor(rel.Files)
	if err != nil {
		return "", err
	}
	var plan any
	decoder := json.NewDecoder(strings.NewReader(text[max(0, strings.IndexAny(text, "[{")):]))
	decoder.UseNumber()
	if err := decoder.Decode(&plan); err != nil {
		return "", errorf(Internal, "cannot read the plan: %v", err)
	}
	var out strings.Builder
	writePlan(&out, plan, "", func(detail string) string { return s.hidePaths(detail, p) })
	return out.String(), nil
}

// writePlan accepts the member names of DuckDB 1.5 and 2.0, with and without ANALYZE.
func writePlan(out *strings.Builder, plan any, indent string, hide func(string) string) {
	const maxDetailBytes = 300
	if list, ok := plan.([]any); ok {
		for _, item := range list {
			writePlan(out, item, indent, hide)
		}
	}
	operator := asNode(plan)
	if operator == nil {
		return
	}
	if name := cmp.Or(operator.text("name"), operator.text("operator_name"), operator.text("type")); name != "" && name != "EXPLAIN_ANALYZE" {
		out.WriteString(indent + strings.TrimSpace(name))
		if timing, ok := cmp.Or(operator["operator_timing"], operator["timing"]).(json.Number); ok {
			seconds, _ := timing.Float64()
			fmt.Fprintf(out, " (%v rows, %.3f s)", cmp.Or[any](operator["operator_cardinality"], operator["intermediate_rows"], 0), seconds)
		}
		out.WriteByte('\n')
		indent += "  "
		details := operator.child("extra_info")
		for _, key := range slices.Sorted(maps.Keys(details)) {
			detail := cmp.Or(details.text(key), strings.Join(details.texts(key), ", "))
			if detail == "" || strings.HasPrefix(key, "Filename") {
				continue
			}
			if len(detail) > maxDetailBytes {
				// Cut before any path, because a part of one would not be recognized.
				detail, _, _ = strings.Cut(strings.ToValidUTF8(detail[:maxDetailBytes], ""), "/")
				detail += "..."
			}
			fmt.Fprintf(out, "%s- %s: %s\n", indent, key, hide(detail))
		}
	}
	writePlan(out, operator["operator"], indent, hide)
	writePlan(out, operator["children"], indent, hide)
}
