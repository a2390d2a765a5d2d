// Package pattern implements the filter patterns of CloudWatch Logs. A pattern has one of three forms:
//
//	ERROR "no space" -retry          terms
//	{ $.level = "error" && $.n > 3 } conditions on JSON
//	[host, ..., status = 5*, size]   conditions on space-delimited fields
//
// Matching takes time linear in the length of the message.
package pattern

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/stream"
)

const (
	maxLength       = 1024 // characters; this also bounds nesting
	maxRegexps      = 2
	maxInstructions = 500 // of a regular expression, after its repetitions are expanded
	spaces          = " \t\r\n"
)

// Matcher reports whether a message matches. It is safe for concurrent use.
type Matcher func(message string) bool

// Compile parses a pattern. An empty pattern matches everything.
func Compile(text string) (Matcher, error) {
	p := &parser{text: text, rest: text}
	var m Matcher
	switch {
	case utf8.RuneCountInString(text) > maxLength:
		p.fail("a pattern has at most %d characters", maxLength)
	case p.take("{"):
		m = p.json()
	case p.take("["):
		m = p.delimited()
	default:
		m = p.terms()
	}
	if !p.atEnd() {
		p.fail("expected the end of the pattern")
	}
	if p.err != nil {
		return nil, p.err
	}
	return m, nil
}

// parser keeps its first error, and has no input left after it, which ends every loop.
type parser struct {
	text, rest string
	regexps    int
	err        error
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		at := 1 + utf8.RuneCountInString(p.text[:len(p.text)-len(p.rest)])
		p.err = stream.Errorf(stream.CodeInvalidArgument, "Invalid filter pattern at character %d: %s.", at, fmt.Sprintf(format, args...))
	}
	p.rest = ""
}

func (p *parser) atEnd() bool {
	p.rest = strings.TrimLeft(p.rest, spaces)
	return p.rest == ""
}

// at reports whether the next character after spaces is one of chars.
func (p *parser) at(chars string) bool { return !p.atEnd() && strings.IndexByte(chars, p.rest[0]) >= 0 }

// take consumes a token in any case, if it comes next.
func (p *parser) take(token string) bool {
	if p.atEnd() || len(p.rest) < len(token) || !strings.EqualFold(p.rest[:len(token)], token) {
		return false
	}
	p.rest = p.rest[len(token):]
	return true
}

func (p *parser) expect(token string) {
	if !p.take(token) {
		p.fail("expected %s", token)
	}
}

// word consumes text up to a space or one of stops. what describes it in the error if there is none.
func (p *parser) word(what, stops string) string {
	p.atEnd()
	n := strings.IndexAny(p.rest, spaces+stops)
	if n < 0 {
		n = len(p.rest)
	}
	word := p.rest[:n]
	if p.rest = p.rest[n:]; n == 0 {
		p.fail("expected %s", what)
	}
	return word
}

// quoted consumes a string in the quotes that come next. A backslash escapes a quote or a backslash.
func (p *parser) quoted() string {
	var text strings.Builder
	quote := p.rest[0]
	for i := 1; i < len(p.rest); i++ {
		if p.rest[i] == quote {
			p.rest = p.rest[i+1:]
			return text.String()
		}
		if p.rest[i] == '\\' && i+1 < len(p.rest) && (p.rest[i+1] == quote || p.rest[i+1] == '\\') {
			i++
		}
		text.WriteByte(p.rest[i])
	}
	p.fail("the quotation mark is not closed")
	return ""
}

// regularExpression consumes what follows an opening percent sign.
func (p *parser) regularExpression() Matcher {
	text, rest, closed := strings.Cut(p.rest, "%")
	tree, err := syntax.Parse(text, syntax.Perl)
	switch p.regexps++; {
	case !closed:
		p.fail("the regular expression has no closing %%")
	case err != nil:
		p.fail("%v", err)
	case p.regexps > maxRegexps:
		p.fail("a pattern has at most %d regular expressions", maxRegexps)
	case expandedSize(tree) > maxInstructions:
		p.fail("the regular expression expands to more than %d elements", maxInstructions)
	default:
		p.rest = rest
		return regexp.MustCompile(text).MatchString
	}
	return nil
}

func expandedSize(tree *syntax.Regexp) int {
	size := 0
	if tree.Op == syntax.OpLiteral {
		size = len(tree.Rune)
	}
	for _, sub := range tree.Sub {
		size += expandedSize(sub)
	}
	if tree.Op == syntax.OpRepeat {
		size *= max(tree.Min, tree.Max, 1)
	}
	return max(size, 1)
}

func (p *parser) terms() Matcher {
	var required, excluded, optional []Matcher
	for !p.atEnd() {
		switch {
		case p.take("?"):
			optional = append(optional, p.term())
		case p.take("-"):
			excluded = append(excluded, p.term())
		default:
			required = append(required, p.term())
		}
	}
	return func(message string) bool {
		found := func(m Matcher) bool { return m(message) }
		if len(optional) > 0 && len(required)+len(excluded) == 0 { // AWS ignores optional terms beside others
			return slices.ContainsFunc(optional, found)
		}
		return !slices.ContainsFunc(excluded, found) && !slices.ContainsFunc(required, func(m Matcher) bool { return !found(m) })
	}
}

func (p *parser) term() Matcher {
	var text string
	switch {
	case p.take("%"):
		return p.regularExpression()
	case p.at(`"`):
		if text = p.quoted(); text == " " { // AWS's way to match everything
			text = ""
		}
	default:
		text = p.word("a term", `"`)
	}
	return func(message string) bool { return strings.Contains(message, text) }
}
