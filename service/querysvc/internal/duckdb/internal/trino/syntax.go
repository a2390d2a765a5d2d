package trino

import (
	"regexp"
	"strings"

	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb/internal/sqltext"
)

var (
	dateFields = map[string]string{
		"dow": "isodow", "day_of_week": "isodow", "day_of_month": "day", "day_of_year": "doy", "yow": "isoyear", "year_of_week": "isoyear",
	}
	zonedTime = regexp.MustCompile(`^('.*\d:\d\d(?:\.\d+)?)(?: ?([-+][\d:]+')|( ?[A-Za-z].*))$`)
	decimal   = regexp.MustCompile(`^'[-+]?\d+\.\d+'$`)
)

// syntax holds the original tokens, and the text that will replace each.
type syntax struct {
	sqltext.Tokens
	out      []string
	grouping map[int]bool // the tokens that close a parenthesized expression
}

// Syntax replaces spellings that DuckDB's parser rejects, or reads with another meaning.
func Syntax(sql string) string {
	s := syntax{Tokens: sqltext.Split(sql), grouping: map[int]bool{}}
	for i, token := range s.Tokens {
		if s.opensGroup(i) {
			s.grouping[token.Close] = true
		}
		s.out = append(s.out, token.Text)
	}
	for i := range len(s.Tokens) - 1 {
		if s.Tokens[i].Kind == sqltext.Word && !s.Is(i-1, ".") {
			s.spelling(i)
			s.clause(i)
			s.castToText(i)
			s.unnest(i)
			s.dateArithmetic(i)
		}
	}
	var out strings.Builder
	at := 0
	for i, token := range s.Tokens {
		out.WriteString(sql[at:token.Start] + s.out[i])
		at = token.End()
	}
	return out.String()
}

// closing returns the index of the parenthesis that closes token i, or 0.
func (s syntax) closing(i int) int {
	if !s.Is(i, "(") {
		return 0
	}
	return s.Tokens[i].Close
}

func (s syntax) spelling(i int) {
	switch next, end := s.Tokens[i+1], s.closing(i+1); {
	case s.Is(i, "array") && end > 0 && !s.Is(i+2, "select", "with", "from", "values", "("):
		s.out[i], s.out[i+1], s.out[end] = "", "", "[]"
	case s.Is(i, "if") && len(s.commas(i+1)) == 1:
		s.out[end] = ", NULL)"
	case s.Is(i, "extract") && end > 0 && dateFields[sqltext.Lower(s.out[i+2])] != "":
		s.out[i+2] = dateFields[sqltext.Lower(s.out[i+2])]
	case s.Is(i, "timestamp") && zonedTime.MatchString(next.Text):
		s.out[i], s.out[i+1] = "TIMESTAMPTZ", zonedTime.ReplaceAllString(next.Text, "$1$2$3")
	case s.Is(i, "decimal") && decimal.MatchString(next.Text): // DuckDB would round to three digits
		s.out[i], s.out[i+1] = "", "("+strings.Trim(next.Text, "'")+")"
	case s.Is(i, "x") && next.Kind == sqltext.String && next.Start == s.Tokens[i].End():
		s.out[i], s.out[i+1] = "unhex(", strings.ReplaceAll(next.Text, " ", "")+")"
	case s.Is(i-1, "as") && s.Is(i, "array", "map") && s.Is(i+1, "<"):
		s.angleBrackets(i + 1)
	case s.Is(i, "default") && s.Is(i+1, "."): // Athena's first database is a reserved word in DuckDB
		s.out[i] = `"default"`
	case s.isAtTimeZone(i):
		s.atTimeZone(i)
	}
}

// angleBrackets replaces the brackets of a type such as array<map<varchar, json>>. The first is token i.
func (s syntax) angleBrackets(i int) {
	var closers []string
	for ; i < len(s.Tokens) && !s.Is(i, "as"); i++ {
		switch {
		case s.Is(i, "<") && s.Is(i-1, "array"):
			s.out[i-1], s.out[i], closers = "", "", append(closers, "[]")
		case s.Is(i, "<"):
			s.out[i], closers = "(", append(closers, ")")
		case s.Is(i, ">"):
			last := len(closers) - 1
			if s.out[i], closers = closers[last], closers[:last]; last == 0 {
				return
			}
		}
	}
}

// clause moves or completes the clauses that follow a call.
func (s syntax) clause(i int) {
	switch end := s.closing(i + 1); {
	case end == 0:
	case s.Is(end+1, "ignore", "respect") && s.Is(end+2, "nulls"):
		s.out[end], s.out[end+2] = " ", "NULLS)"
	case s.Is(i, "listagg") && s.Is(end+1, "within") && s.Is(end+2, "group") && s.Is(end+3, "("):
		clear(s.out[end : end+4])
		if len(s.commas(i+1)) == 0 {
			s.out[end] = ", ''"
		}
	case s.Is(i-1, "tablesample") && s.Is(i, "bernoulli", "system") && end == i+3:
		s.out[end] = " PERCENT)"
	}
}

// castToText makes a cast to varchar remove the quotes of extracted JSON, and respect a length.
func (s syntax) castToText(i int) {
	end := s.closing(i + 1)
	if !s.Is(i, "cast", "try_cast") || end == 0 {
		return
	}
	as := end - 2
	if s.Is(end-5, "as") && s.Is(end-4, "varchar") && s.Is(end-3, "(") {
		as = end - 5
		s.out[i] = "left(" + s.out[i]
		s.out[end] += ", " + s.out[end-2] + ")"
	}
	if s.Is(as+1, "varchar") && s.Is(i+2, "json_extract") && s.closing(i+3) == as-1 {
		s.out[i+2] = "json_extract_string"
	}
}

// BareAlias inserts AS before the word at which DuckDB's parser failed, if that word ends an item of
// a select list. Unlike Trino, DuckDB needs AS before aliases such as day and value.
func BareAlias(sql string, at int) (string, bool) {
	if at <= 0 || at >= len(sql) {
		return "", false
	}
	rest := sqltext.Split(sql[at:])
	if len(rest) == 0 || rest[0].Kind != sqltext.Word || rest.Is(0, "asc", "desc", "end", "null", "select", "distinct", "then", "else") {
		return "", false
	}
	return sql[:at] + " AS " + sql[at:], len(rest) == 1 || rest.Is(1, ",", ")", "from", "union")
}

// commas returns the commas directly inside the parentheses that open at token i.
func (s syntax) commas(i int) (found []int) {
	for at := i + 1; at < s.closing(i); at = max(at, s.Tokens[at].Close) + 1 {
		if s.Is(at, ",") {
			found = append(found, at)
		}
	}
	return found
}

// unnest handles UNNEST(map) AS t(key, value) and UNNEST(a, b) AS t(x, y).
func (s syntax) unnest(i int) {
	end := s.closing(i + 1)
	if !s.Is(i, "unnest") || end == 0 {
		return
	}
	alias := end + 1
	if s.Is(alias, "as") {
		alias++
	}
	if alias >= len(s.Tokens) || s.Tokens[alias].Kind == sqltext.Symbol || s.Is(alias, "from", "in", "join", "using", "where", "on") {
		return
	}
	switch arguments, names := s.commas(i+1), s.commas(alias+1); {
	case len(arguments) == 0 && len(names) == 1:
		s.out[i], s.out[end] = "(SELECT unnest(map_entries", "), max_depth := 2))"
	case len(arguments) > 0 && len(arguments) == len(names):
		s.out[i], s.out[end] = "(SELECT unnest", "))"
		for _, comma := range arguments {
			s.out[comma] = "), unnest("
		}
	}
}

// dateArithmetic keeps the sum of an evident date and intervals a date. In DuckDB it is a timestamp,
// whose text would not equal a partition value such as '2026-03-01'.
func (s syntax) dateArithmetic(i int) {
	if last, end := s.dateSum(i); end > last && !s.Is(i-1, "-", "+", ":") {
		s.out[i] = "CAST(" + s.out[i]
		s.out[end] += " AS DATE)"
	}
}

// dateSum returns the last token of an evident date that begins at token i, and that of the intervals
// added to it. Both are 0 if there is no such date.
func (s syntax) dateSum(i int) (last, end int) {
	last = s.closing(i + 1)
	switch {
	case s.Is(i, "current_date"):
		last = i
	case s.Is(i, "date") && s.Tokens[i+1].Kind == sqltext.String:
		last = i + 1
	case s.Is(i, "date", "from_iso8601_date", "last_day_of_month") && last > 0, s.Is(i, "cast") && s.Is(last-1, "date"):
	case s.Is(i, "date_trunc", "date_add") && s.lastArgumentIsDate(i+1):
	default:
		return 0, 0
	}
	end = last
	for s.Is(end+1, "+", "-") && s.Is(end+2, "interval") && s.Is(end+4, "day", "month", "year") && !s.Is(end+5, "*", "/", "to") {
		end += 4
	}
	return last, end
}

func (s syntax) lastArgumentIsDate(open int) bool {
	commas := s.commas(open)
	if len(commas) == 0 {
		return false
	}
	_, end := s.dateSum(commas[len(commas)-1] + 1)
	return end == s.closing(open)-1
}
