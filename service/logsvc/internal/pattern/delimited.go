package pattern

import (
	"slices"
	"strings"
)

// fieldList is a pattern for space-delimited fields.
type fieldList struct {
	names      []string
	ellipsis   int // how many names precede "...", or -1
	conditions []func(fields []string) bool
}

// delimited parses what follows the opening bracket.
func (p *parser) delimited() Matcher {
	l := &fieldList{ellipsis: -1}
	var tested []string
	condition := func() func([]string) bool {
		name, test := p.word("the name of a field", operators), p.comparison()
		tested = append(tested, name)
		return func(fields []string) bool { return test(fields[slices.Index(l.names, name)]) }
	}
	for more := !p.at("]"); more; more = p.take(",") {
		if l.ellipsis < 0 && p.take("...") {
			l.ellipsis = len(l.names)
			continue
		}
		name, alone := p.fieldName()
		if name == "..." || name != "" && slices.Contains(l.names, name) {
			p.fail("the field %s appears twice", name)
		}
		if l.names = append(l.names, name); !alone {
			l.conditions = append(l.conditions, disjunction(p, condition))
		}
	}
	for _, name := range tested {
		if !slices.Contains(l.names, name) {
			p.fail("there is no field %s", name)
		}
	}
	p.expect("]")
	return l.match
}

// fieldName returns the first name in an element of the list, which may be empty. It consumes the
// name only if it stands alone, without a condition.
func (p *parser) fieldName() (name string, alone bool) {
	element, rest := p.rest, strings.TrimLeft(p.rest, spaces+"(")
	end := strings.IndexAny(rest+",", spaces+operators)
	if !p.at("(") {
		p.rest = rest[end:]
	}
	if alone = p.atEnd() || p.at(",]"); !alone {
		p.rest = element
	}
	return rest[:end], alone
}

func (l *fieldList) match(message string) bool {
	fields := make([]string, 0, len(l.names))
	for rest := strings.Trim(message, spaces); rest != "" && len(l.names) > 0; {
		field, after := cutField(rest)
		if l.ellipsis < 0 && len(fields) == len(l.names)-1 && after != "" {
			field, after = rest, "" // the last field takes the rest of the message
		}
		if fields, rest = append(fields, field), after; len(fields) > len(l.names) {
			fields = slices.Delete(fields, l.ellipsis, l.ellipsis+1)
		}
	}
	return len(fields) == len(l.names) && !slices.ContainsFunc(l.conditions, func(holds func([]string) bool) bool { return !holds(fields) })
}

// cutField returns the first field of a text. Quotes and brackets enclose a field with spaces, up to the
// end of the text if they are not closed.
func cutField(text string) (field, rest string) {
	ends := spaces
	switch text[0] {
	case '"':
		text, ends = text[1:], `"`
	case '[':
		text, ends = text[1:], "]"
	}
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && ends == `"` {
			i++
		} else if strings.IndexByte(ends, text[i]) >= 0 {
			return text[:i], strings.TrimLeft(text[i+1:], spaces)
		}
	}
	return text, ""
}
