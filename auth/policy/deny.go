package policy

import "github.com/runnel-io/runnel/auth/deny"

// Denies reports whether a Deny statement of p, which may be nil, applies to r. If r.Resource has
// placeholders, which are bytes that UTF-8 never uses, it is enough that the statement applies to one
// of the names that they stand for.
//
// If r is only implied by another request, as reading a stream is by receiving from its queue, actual
// is that request; otherwise it is nil. A statement that exempts actual by NotAction or NotResource
// then does not count, so that "deny everything but this queue" keeps its meaning.
func (p *Policy) Denies(r, actual *Request) bool {
	if p == nil {
		return false
	}
	for i := range p.statements {
		s := &p.statements[i]
		if !s.deny || !s.actions.hold(r.Action) || !s.resources.holdAny(r.Resource) {
			continue
		}
		if actual != nil && (s.actions.exempts(actual.Action) || s.resources.exempts(actual.Resource)) {
			continue
		}
		if s.principals.mean(r) != none && met(s.conditions, r) {
			return true
		}
	}
	return false
}

func (p *patterns) exempts(name string) bool { return p.not && !p.holdAny(name) }

// holdAny reports whether p holds one of a set of names. With NotResource it errs towards true: a
// single pattern must exempt the whole set.
func (p *patterns) holdAny(names string) bool {
	if p.list == nil || !deny.IsSet(names) {
		return p.hold(names)
	}
	for _, pattern := range p.list {
		if matchSet(pattern, names, p.not) {
			return !p.not
		}
	}
	return p.not
}

// standsFor reports whether a byte is a placeholder for one character, and c is among its values.
func standsFor(placeholder, c byte) bool {
	digit, letter := '0' <= c && c <= '9', 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
	return placeholder == deny.AnyDigit[0] && digit || placeholder == deny.AnyAlnum[0] && (digit || letter)
}

const arnSeparators = 5

// matchSet reports whether a pattern matches some of a set of names or, if all is set, certainly
// matches all of them.
func matchSet(pattern, names string, all bool) bool {
	// In the round for pattern[:p], now[n] is whether that much of the pattern can match names[:n].
	now, next := make([]bool, len(names)+1), make([]bool, len(names)+1)
	now[0] = true
	for p, colons := 0, 0; ; p++ {
		star := p < len(pattern) && pattern[p] == '*'
		// A placeholder is in the last field of an ARN, so it cannot supply a colon between fields.
		// Otherwise arn:aws:glue:*:*:crawler/x would match a table whose name ends in ":crawler/x".
		separator := p < len(pattern) && pattern[p] == ':' && colons < arnSeparators
		if separator {
			colons++
		}
		for n := range len(names) + 1 {
			if !now[n] {
				continue
			}
			text := n < len(names) && names[n] == deny.AnyText[0]
			if n < len(names) && (star || text && !all) {
				now[n+1] = true
			}
			switch {
			case p == len(pattern):
			case star || text && !all && !separator:
				next[n] = true
			case n == len(names) || text:
			case pattern[p] == '?', pattern[p] == names[n], !all && standsFor(names[n], pattern[p]):
				next[n+1] = true
			}
		}
		if p == len(pattern) {
			return now[len(names)]
		}
		now, next = next, now
		clear(next)
	}
}
