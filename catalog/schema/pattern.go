package schema

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// Bounds of regular expressions. A repeat multiplies what is in it, so that few letters can take
// gigabytes.
const (
	maxPatternBytes = 4000
	maxPatternSteps = 50_000 // of all in a definition together
)

// pattern is a regular expression that charges what it takes to match.
type pattern struct {
	*regexp.Regexp
	size int
	work *meter
}

// MatchString implements jsonschema.Regexp.
func (p *pattern) MatchString(s string) bool {
	p.work.must(len(s) * p.size / bytesPerStep)
	return p.Regexp.MatchString(s)
}

// patterns compile those of one definition, each once.
type patterns struct {
	budget
	known map[string]*pattern
	work  *meter
}

func (p *patterns) compile(text string) (jsonschema.Regexp, error) {
	if known := p.known[text]; known != nil {
		return known, nil
	}
	parsed, err := parsePattern(text)
	if err != nil {
		return nil, err
	}
	size := sizeOf(parsed)
	if p.spend(size) != nil {
		return nil, errors.New("the definition's patterns are too large")
	}
	compiled, err := regexp.Compile(text)
	if err != nil {
		return nil, err
	}
	p.known[text] = &pattern{compiled, size, p.work}
	return p.known[text], nil
}

func parsePattern(text string) (*syntax.Regexp, error) {
	if len(text) > maxPatternBytes {
		return nil, fmt.Errorf("a pattern is longer than %d bytes", maxPatternBytes)
	}
	return syntax.Parse(text, syntax.Perl)
}

// sizeOf is about how many instructions a pattern becomes.
func sizeOf(re *syntax.Regexp) int {
	n := 1 + len(re.Rune)
	if re.Op == syntax.OpCharClass {
		n = 1 + len(re.Rune)/8
	}
	for _, sub := range re.Sub {
		n += sizeOf(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return min(n, maxPatternSteps+1)
}
