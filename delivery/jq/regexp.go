package jq

import (
	"strings"
	"unicode/utf8"
)

func regexpBuiltins() map[string]builtin {
	return map[string]builtin{
		"test/2": withPattern(func(m *machine, s string, p *pattern) any { return p.find(m, s, 0) != nil }),
		"_match/2": withPattern(func(m *machine, s string, p *pattern) any {
			var all []any
			runes := runeCounter{m: m, s: s}
			p.each(m, s, func(spans []span) { all = m.push(all, p.describe(m, &runes, spans)) })
			return all
		}),
		"_capture/2": withPattern(func(m *machine, s string, p *pattern) any {
			var all []any
			p.each(m, s, func(spans []span) { all = m.push(all, p.named(m, s, spans)) })
			return all
		}),
		"_split/2": withPattern(func(m *machine, s string, p *pattern) any {
			var parts []any
			from := 0
			p.each(m, s, func(spans []span) {
				parts, from = m.push(parts, s[from:max(from, spans[0].from)]), spans[0].to
			})
			return m.push(parts, s[from:])
		}),
		"_sub/3": func(args []filter) filter {
			return func(m *machine, e *env, in item, out emit) error {
				return generator(func(m *machine, in item, values []any, out emit) error {
					return substitute(m, in.v, values, func(groups any) ([]any, error) { return args[2].collect(m, e, groups) }, out)
				})(args[:2])(m, e, in, out)
			}
		},
	}
}

func withPattern(f func(m *machine, s string, p *pattern) any) builtin {
	return function(func(m *machine, in any, args []any) (any, error) {
		s, p, err := m.pattern(in, args[0], args[1])
		if err != nil {
			return nil, err
		}
		return f(m, s, p), nil
	})
}

type patternKey struct{ source, flags string }

// pattern checks the operands of a regular expression builtin, and compiles the expression.
func (m *machine) pattern(in, source, flags any) (string, *pattern, error) {
	s, ok := in.(string)
	if !ok {
		return "", nil, m.mismatch(in, "cannot be matched, as it is not a string")
	}
	var key patternKey
	if key.source, ok = source.(string); !ok {
		return "", nil, m.mismatch(source, "is not a string")
	}
	if key.flags, ok = flags.(string); !ok && flags != nil {
		return "", nil, m.mismatch(flags, "is not a string")
	}
	size := len(key.source) + len(key.flags)
	m.scan(size)
	if p := m.batch.patterns[key]; p != nil {
		return s, p, nil
	}
	if strings.Trim(key.flags, "gixnsmp") != "" {
		return "", nil, m.throw("%s is not a valid modifier string", key.flags)
	}
	p, err := compilePattern(m, key.source, key.flags)
	if err != nil {
		return "", nil, m.throw("Regex failure: %v", err)
	}
	const cached, cachedBytes = 32, 1024
	if len(m.batch.patterns) == cached || m.batch.patterns == nil {
		m.batch.patterns = map[patternKey]*pattern{}
	}
	if size <= cachedBytes {
		m.batch.patterns[patternKey{strings.Clone(key.source), strings.Clone(key.flags)}] = p
	}
	return s, p, nil
}

// each calls f with the first match, or with all under the flag g. After an empty match jq 1.6
// advances the start of the search, not of the match, so it can report that match again.
func (p *pattern) each(m *machine, s string, f func(spans []span)) {
	for from := 0; ; {
		spans := p.find(m, s, from)
		if spans == nil {
			return
		}
		f(spans)
		if _, n := utf8.DecodeRuneInString(s[from:]); spans[0].from == spans[0].to {
			from += n
		} else {
			from = spans[0].to
		}
		if !p.global || from >= len(s) {
			return
		}
	}
}

// runeCounter converts byte offsets that are near each other to offsets in characters.
type runeCounter struct {
	m            *machine
	s            string
	bytes, runes int
}

func (c *runeCounter) at(offset int) float64 {
	between := c.s[min(offset, c.bytes):max(offset, c.bytes)]
	c.m.step(len(between) / 16)
	n := utf8.RuneCountInString(between)
	if offset < c.bytes {
		n = -n
	}
	c.bytes, c.runes = offset, c.runes+n
	return float64(c.runes)
}

// describe returns the object that match yields. The order of its keys is that of jq 1.6, which
// also leaves out the groups of an empty match.
func (p *pattern) describe(m *machine, runes *runeCounter, spans []span) *object {
	whole := func(sp span, key string, v any) *object {
		offset := runes.at(sp.from)
		return m.newObject("offset", offset, "length", runes.at(sp.to)-offset, "string", runes.s[sp.from:sp.to], key, v)
	}
	var groups []any
	for i := 1; i < len(spans) && spans[0].from < spans[0].to; i++ {
		switch sp, name := spans[i], p.names[i]; {
		case sp.from < 0:
			groups = m.push(groups, m.newObject("offset", -1.0, "string", nil, "length", 0.0, "name", name))
		case sp.from == sp.to:
			groups = m.push(groups, m.newObject("offset", runes.at(sp.from), "string", "", "length", 0.0, "name", name))
		default:
			groups = m.push(groups, whole(sp, "name", name))
		}
	}
	return whole(spans[0], "captures", groups)
}

// named returns the texts of the named groups.
func (p *pattern) named(m *machine, s string, spans []span) *object {
	o := m.newObject()
	for i := 1; i < len(spans) && spans[0].from < spans[0].to; i++ {
		if name, ok := p.names[i].(string); ok && spans[i].from >= 0 {
			m.put(o, name, s[spans[i].from:spans[i].to])
		} else if ok {
			m.put(o, name, nil)
		}
	}
	return o
}

// substitute is sub and gsub. As in jq 1.6, each search starts afresh on the text after the last
// match, where ^ matches again.
func substitute(m *machine, in any, args []any, replace func(groups any) ([]any, error), out emit) error {
	s, p, err := m.pattern(in, args[0], args[1])
	if err != nil {
		return err
	}
	pieces := []any{}
	var choices [][]any // the results of the replacement, for each match
	for more := true; more; more = p.global && s != "" {
		spans := p.find(m, s, 0)
		if spans == nil {
			break
		}
		if spans[0].to == 0 && p.global && s != "" {
			panic(abort{errEndlessGsub})
		}
		results, err := replace(p.named(m, s, spans))
		if err != nil || len(results) == 0 {
			return err
		}
		pieces, choices, s = m.push(pieces, s[:spans[0].from], results[0]), append(choices, results), s[spans[0].to:]
	}
	pieces = m.push(pieces, s)
	// Emit every combination of results, counting through them like an odometer.
	for chosen := make([]int, len(choices)); ; {
		if err := out.result(m.sum(pieces)); err != nil {
			return err
		}
		carry := true
		for i := 0; i < len(choices) && carry; i++ {
			chosen[i] = (chosen[i] + 1) % len(choices[i])
			pieces[2*i+1], carry = choices[i][chosen[i]], chosen[i] == 0
		}
		if carry {
			return nil
		}
	}
}
