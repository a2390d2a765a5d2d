// Package trino expresses common functions of Trino, which is Athena's engine version 3, in DuckDB's SQL.
//
// Calls are replaced in the caller's text. DuckDB's macros would not do: they cannot take lambdas or
// OVER, and they would also change the SQL that reads tables.
package trino

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb/internal/sqltext"
)

var clocks = map[string]string{
	"current_date":      "(DATE '2006-01-02')",
	"current_timestamp": "(TIMESTAMPTZ '2006-01-02 15:04:05.000+00')",
	"localtimestamp":    "(TIMESTAMP '2006-01-02 15:04:05.000')",
}

// IsClock reports whether word is a keyword for the current date or time.
func IsClock(word string) bool { return clocks[word] != "" }

// Clock returns the value of such a keyword as a constant.
func Clock(word string, now time.Time) string { return now.UTC().Format(clocks[word]) }

var (
	lambdaFunctions = []string{"transform", "filter", "reduce", "any_match", "all_match", "none_match", "list_transform", "list_filter", "list_reduce"}
	arrowLambda     = regexp.MustCompile(`^(?:([\w"]+)|\(([\w",\s]+)\))\s*->`)
	quotedMember    = regexp.MustCompile(`\["([^"]*)"\]|\['([^']*)'\]`)
	pathMode        = regexp.MustCompile(`^'(?:lax|strict)\s+`)
	evidentDate     = regexp.MustCompile(`(?is)^\s*(?:\(?DATE\s*'[^']*'\)?|date\([^()]*\)|CAST\(.*\sAS\s+DATE\))$`)
	groupReference  = regexp.MustCompile(`\\[\\$]|\$\d`)
)

// Call returns the replacement for a function call, or "" if it needs none. Arguments are SQL text.
func Call(name string, arguments []string, now time.Time) (string, error) {
	arguments = slices.Clone(arguments)
	if slices.Contains(lambdaFunctions, name) {
		for i := 1; i < len(arguments); i++ {
			arguments[i] = arrowLambda.ReplaceAllString(arguments[i], "lambda $1$2: ")
		}
	}
	if text := variadic(name, arguments); text != "" {
		return text, nil
	}
	signature := fmt.Sprint(name, "/", len(arguments))
	var err error
	switch signature {
	case "now/0":
		return Clock("current_timestamp", now), nil
	case "today/0", "current_date/0":
		return Clock("current_date", now), nil
	case "date_format/2", "date_parse/2":
		arguments[1], err = convertLiteral(arguments[1], fromMySQL)
	case "format_datetime/2":
		arguments[1], err = convertLiteral(arguments[1], fromJoda)
	case "parse_datetime/2":
		arguments[1], err = convertLiteral(arguments[1], fromJoda)
		// Joda reads the letter Z as an offset. DuckDB needs a second format for it.
		if zulu := strings.NewReplacer("%%", "%%", "%z", "Z").Replace(arguments[1]); zulu != arguments[1] {
			arguments[1] = "[" + arguments[1] + ", " + zulu + "]"
		}
	case "at_timezone/2", "with_timezone/2", "from_unixtime/2":
		arguments[1] = zoneName(arguments[1])
	case "sequence/2":
		if slices.ContainsFunc(arguments, evidentDate.MatchString) {
			step := fmt.Sprintf("to_days(CASE WHEN (%s) > (%s) THEN -1 ELSE 1 END)", arguments[0], arguments[1])
			return Call(name, append(arguments, step), now)
		}
	case "json_exists/2":
		arguments[1] = pathMode.ReplaceAllString(arguments[1], "'")
	case "json_value/2":
		// Only Trino's paths have a mode. DuckDB would take such a path for a key, and return NULL.
		if pathMode.MatchString(arguments[1]) {
			return Call("json_extract_scalar", []string{arguments[0], pathMode.ReplaceAllString(arguments[1], "'")}, now)
		}
	case "regexp_replace/3":
		if text, ok := sqltext.Unquote(arguments[2]); ok {
			arguments[2] = sqltext.Quote(groupReference.ReplaceAllStringFunc(text, strings.NewReplacer(`\$`, "$", "$", `\`).Replace))
		}
	case "json_extract/2", "json_extract_scalar/2", "json_extract_string/2", "json_size/2":
		if path, ok := sqltext.Unquote(arguments[1]); ok {
			arguments[1] = sqltext.Quote(quotedMember.ReplaceAllString(path, `."$1$2"`))
		}
	case "substr/2", "substr/3", "substring/2", "substring/3":
		if arguments[1] == "0" {
			return "left(" + arguments[0] + ", 0)", nil
		}
	case "md5/1", "sha1/1", "sha256/1":
		// Trino hashes only bytes, to bytes. DuckDB's form, from text to hex digits, stays as it is.
		if !strings.HasPrefix(strings.TrimSpace(arguments[0]), "encode(") {
			return "", nil
		}
	}
	template := templates[signature]
	if template == "" || err != nil {
		return "", err
	}
	var pairs []string
	for i, argument := range arguments {
		pairs = append(pairs, fmt.Sprint("$", i+1), argument)
	}
	return strings.NewReplacer(pairs...).Replace(template), nil
}

func variadic(name string, arguments []string) string {
	if len(arguments) < 2 {
		return ""
	}
	switch name {
	case "concat":
		return "((" + strings.Join(arguments, ") || (") + "))"
	case "greatest", "least":
		return "(CASE WHEN (" + strings.Join(arguments, ") IS NOT NULL AND (") + ") IS NOT NULL THEN " + name + "(" + strings.Join(arguments, ", ") + ") END)"
	case "format":
		// DuckDB's format has {} for its fields, and would return Trino's pattern unchanged.
		if pattern, _ := sqltext.Unquote(arguments[0]); strings.Contains(pattern, "%") && !braceField.MatchString(pattern) {
			return "printf(" + strings.Join(arguments, ", ") + ")"
		}
	}
	return ""
}

var braceField = regexp.MustCompile(`\{\d*[:}]`)

func convertLiteral(sql string, convert func(string) (string, error)) (string, error) {
	pattern, ok := sqltext.Unquote(sql)
	if !ok {
		return "", errors.New("the format must be a string literal")
	}
	converted, err := convert(pattern)
	return sqltext.Quote(converted), err
}
