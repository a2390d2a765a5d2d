package trino

import (
	"regexp"

	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb/internal/sqltext"
)

var offsetZone = regexp.MustCompile(`^'(?:UTC)?([-+]\d\d?(?::\d\d)?)'$`)

// zoneName respells a literal offset. DuckDB rejects '+05:30', and drops the minutes of 'UTC+05:30'.
func zoneName(sql string) string { return offsetZone.ReplaceAllString(sql, "'GMT$1'") }

func (s syntax) isAtTimeZone(i int) bool {
	return s.Is(i, "at") && s.Is(i+1, "time") && s.Is(i+2, "zone") && i+3 < len(s.Tokens)
}

func (s syntax) atTimeZone(i int) {
	zone, next := i+3, i+4
	if s.grouping[next] {
		next++
	}
	// In Trino a conversion keeps the instant, so only the last of several has an effect.
	if s.Tokens[zone].Kind == sqltext.String && s.isAtTimeZone(next) {
		clear(s.out[i : zone+1])
		return
	}
	// Trino converts a plain timestamp from UTC to the zone. DuckDB would convert the other way.
	s.out[i], s.out[zone] = "::TIMESTAMPTZ AT", zoneName(s.out[zone])
}

// opensGroup reports whether token i evidently is a parenthesis around an expression, not that of a call.
func (s syntax) opensGroup(i int) bool {
	return i > 0 && s.Is(i, "(") && (s.Tokens[i-1].Kind == sqltext.Symbol || s.Is(i-1, "select", "where", "and", "or", "by", "when", "then", "else", "from"))
}
