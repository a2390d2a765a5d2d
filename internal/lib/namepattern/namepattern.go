// Package namepattern compiles the patterns with which callers filter the names of databases and tables.
package namepattern

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"
)

// maxSize bounds the memory of a compiled pattern, and the work for each character of a name.
const maxSize = 10_000

// Compile returns an expression that matches whole names. Clients send both regular expressions and
// Hive's patterns, so * stands for any text unless it follows a dot or a closing bracket.
func Compile(pattern string) (*regexp.Regexp, error) { return compile("", pattern) }

// CompileFolded is like Compile, but ignores letter case.
func CompileFolded(pattern string) (*regexp.Regexp, error) { return compile("(?i)", pattern) }

func compile(flags, pattern string) (*regexp.Regexp, error) {
	var b strings.Builder
	for i := range len(pattern) {
		if pattern[i] == '*' && (i == 0 || strings.IndexByte(".])", pattern[i-1]) < 0) {
			b.WriteByte('.')
		}
		b.WriteByte(pattern[i])
	}
	expression := flags + "^(?:" + b.String() + ")$"
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil, err
	}
	if size(parsed) > maxSize {
		return nil, errors.New("the pattern repeats too much; use * in place of large counts")
	}
	return regexp.Compile(expression)
}

// size estimates the number of instructions. It stops counting above maxSize.
func size(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += size(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return min(n, maxSize+1)
}
