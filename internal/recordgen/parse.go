package recordgen

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

type parser struct {
	text  string
	kind  Kind
	limit int
	next  int // offset of the first byte that is not parsed yet
}

func (p *parser) errorAt(offset int, format string, args ...any) error {
	before := p.text[:offset]
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return &Error{Line: 1 + strings.Count(before, "\n"), Column: 1 + utf8.RuneCountInString(line), Message: fmt.Sprintf(format, args...)}
}

func (p *parser) tooLarge(offset int) error {
	return p.errorAt(offset, "the output can exceed the limit of %d bytes here", p.limit)
}

// pieces parses up to the end of the template, or up to an {{or}} or {{end}}, which it returns.
func (p *parser) pieces(depth int) (all []piece, end *action, err error) {
	size := 0
	for p.next < len(p.text) {
		var next piece
		if p.actionStart() > p.next {
			next = p.literal()
		} else {
			a, err := p.action()
			if err != nil {
				return nil, nil, err
			}
			if a.name == "or" || a.name == "end" {
				return all, a, nil
			}
			if next, err = p.compile(a, depth); err != nil {
				return nil, nil, err
			}
		}
		if size += next.size.most; size > p.limit {
			return nil, nil, p.tooLarge(next.offset)
		}
		all = append(all, next)
	}
	return all, nil, nil
}

// actionStart returns the offset of the next action in the current line, or else of the next line.
// Of three or more opening braces, the last two start the action.
func (p *parser) actionStart() int {
	for i := p.next; i < len(p.text); i++ {
		if p.text[i] == '\n' {
			return i + 1
		}
		if rest := p.text[i:]; strings.HasPrefix(rest, "{{") && !strings.HasPrefix(rest, "{{{") {
			return i
		}
	}
	return len(p.text)
}

// literal parses text up to the next action or line.
func (p *parser) literal() piece {
	offset, end := p.next, p.actionStart()
	text := p.text[offset:end]
	p.next = end
	if p.kind == JSON { // a JSON string cannot span lines, so this white space has no meaning
		if offset == 0 || p.text[offset-1] == '\n' {
			text = strings.TrimLeft(text, " \t")
			offset = end - len(text)
		}
		if strings.HasSuffix(text, "\n") {
			text = strings.TrimRight(text, " \t\r\n")
		}
	}
	return piece{offset: offset, text: text, size: span{len(text), len(text)}}
}

// action parses {{NAME ARGUMENT...}}, which must end in the line where it starts.
func (p *parser) action() (*action, error) {
	a := &action{parser: p, offset: p.next}
	p.next += len("{{")
	for {
		rest := strings.TrimLeft(p.text[p.next:], " \t")
		p.next = len(p.text) - len(rest)
		if rest == "" || rest[0] == '\n' || strings.HasPrefix(rest, "{{") || rest[0] == '}' && !strings.HasPrefix(rest, "}}") {
			return nil, p.errorAt(a.offset, `this action is not closed with }}; for two literal braces, write {{choice "{{"}}`)
		}
		if strings.HasPrefix(rest, "}}") {
			p.next += len("}}")
			break
		}
		arg, err := p.argument()
		if err != nil {
			return nil, err
		}
		a.args = append(a.args, arg)
	}
	if len(a.args) == 0 || a.args[0].quoted {
		return nil, p.errorAt(a.offset, "an action must start with its name, as in {{uuid}}")
	}
	a.name, a.nameOffset, a.args = a.args[0].text, a.args[0].offset, a.args[1:]
	return a, nil
}

// argument parses a word, or a quoted string with an optional :WEIGHT.
func (p *parser) argument() (argument, error) {
	arg := argument{offset: p.next}
	if p.text[p.next] != '"' {
		arg.text = p.word()
		return arg, nil
	}
	quoted, err := strconv.QuotedPrefix(p.text[p.next:])
	if err == nil {
		arg.text, err = strconv.Unquote(quoted)
	}
	if err != nil || !utf8.ValidString(arg.text) {
		return arg, p.errorAt(arg.offset, `this string is not closed, or has an invalid escape; write \" for a quote and \\ for a backslash`)
	}
	arg.quoted = true
	p.next += len(quoted)
	if strings.HasPrefix(p.text[p.next:], ":") {
		p.next++
		arg.weight = &argument{offset: p.next}
		arg.weight.text = p.word()
	}
	return arg, nil
}

// word parses up to white space, a closing brace or the start of another action.
func (p *parser) word() string {
	start := p.next
	for p.next < len(p.text) && strings.IndexByte(" \t\n}", p.text[p.next]) < 0 && !strings.HasPrefix(p.text[p.next:], "{{") {
		p.next++
	}
	return p.text[start:p.next]
}

// compile turns an action into a piece. For a block, it parses up to the block's {{end}}.
func (p *parser) compile(a *action, depth int) (piece, error) {
	var emit emitter
	var size span
	a.depth = depth
	switch value, known := values[a.name]; {
	case p.kind == Key && (a.name == "key" || a.name == "perkey"):
		a.fail(a.nameOffset, "a key template cannot use {{%s}}", a.name)
	case known:
		a.usage = value.usage
		emit, size = value.compile(a)
	case a.name == "repeat":
		emit, size = a.repeat()
	case a.name == "oneof":
		emit, size = a.oneOf()
	case a.name == "perkey":
		emit, size = a.perKey()
	default:
		names := strings.Join(slices.Sorted(maps.Keys(values)), ", ")
		a.fail(a.nameOffset, "unknown action %.40q; use %s, or a block: oneof, perkey, repeat", a.name, names)
	}
	// An action without output still takes time, so it counts against the limit.
	size.most = max(size.most, 1)
	return piece{offset: a.offset, emit: emit, size: size}, a.finish()
}
