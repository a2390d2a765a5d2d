package pattern

import (
	"encoding/json"
	"strconv"
	"strings"
)

// step is one element of a selector such as $.users[0].*.
type step struct {
	container byte // '{' or '['
	all       bool
	name      string
	index     int
}

// json parses what follows the opening brace.
func (p *parser) json() Matcher {
	holds := disjunction(p, p.jsonCondition)
	p.expect("}")
	return func(message string) bool {
		message = strings.Trim(message, spaces)
		if strings.HasPrefix(message, "[") && json.Valid([]byte(message)) {
			return holds(message)
		}
		// Lambda's runtimes print a time and a request ID before the object.
		start := strings.IndexByte(message, '{')
		return start >= 0 && json.Valid([]byte(message[start:])) && holds(message[start:])
	}
}

func (p *parser) jsonCondition() func(document string) bool {
	path := p.selector()
	var test Matcher
	switch {
	case p.take("NOT"):
		p.expect("EXISTS")
		return func(document string) bool { return !anyAt(document, path, func(string) bool { return true }) }
	case p.take("IS"):
		want := strings.ToLower(p.word("TRUE, FALSE or NULL", operators))
		if want != "true" && want != "false" && want != "null" {
			p.fail("expected TRUE, FALSE or NULL")
		}
		test = func(value string) bool { return value == want }
	default:
		compare := p.comparison()
		test = func(value string) bool {
			return value[0] != '{' && value[0] != '[' && value != "null" && compare(unquote(value))
		}
	}
	return func(document string) bool { return anyAt(document, path, test) }
}

func (p *parser) selector() (path []step) {
	for p.expect("$"); ; {
		switch {
		case p.take(".["), p.take("["):
			path = append(path, p.subscript())
			p.expect("]")
		case p.take("."):
			name := p.word("the name of a property", operators+".")
			path = append(path, step{container: '{', name: name, all: name == "*"})
		default:
			if path == nil {
				p.fail("expected a selector such as $.name")
			}
			return path
		}
	}
}

func (p *parser) subscript() step {
	if p.at(`'"`) {
		return step{container: '{', name: p.quoted()}
	}
	if p.take("*") {
		return step{container: '[', all: true}
	}
	index, err := strconv.Atoi(p.word("an index", operators))
	if err != nil || index < 0 {
		p.fail("expected an index, * or a quoted name")
	}
	return step{container: '[', index: index}
}

// anyAt reports whether test holds for a value that path selects in valid JSON. It works on the text,
// because a decoded message can take fifty times its size.
func anyAt(value string, path []step, test Matcher) bool {
	if len(path) == 0 {
		return test(value)
	}
	s := path[0]
	if value[0] != s.container {
		return false
	}
	for i, rest := 0, strings.Trim(value[1:len(value)-1], spaces); rest != ""; i++ {
		var element string
		element, rest = cutValue(rest)
		selected := i == s.index
		if s.container == '{' {
			selected = unquote(element) == s.name
			element, rest = cutValue(rest)
		}
		if (selected || s.all) && anyAt(element, path[1:], test) {
			return true
		}
	}
	return false
}

// cutValue splits the contents of an object or array at its first comma or colon.
func cutValue(text string) (value, rest string) {
	depth, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		case depth == 0 && (c == ',' || c == ':'):
			return strings.Trim(text[:i], spaces), text[i+1:]
		}
	}
	return strings.Trim(text, spaces), ""
}

// unquote returns the text of a JSON string, and any other value as it is.
func unquote(value string) string {
	if !strings.Contains(value, `\`) {
		return strings.Trim(value, `"`)
	}
	var text string
	_ = json.Unmarshal([]byte(value), &text) // the document is valid
	return text
}
