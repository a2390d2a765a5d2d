package jq

import (
	"errors"
	"strings"
	"unicode"
	"unicode/utf8"
)

var errEndlessGsub = errors.New("the expression of gsub matches the empty string, so it never ends in jq 1.6; make it match at least one character")

// pattern is a compiled regular expression. No library can stand in for jq's Oniguruma: Go's
// regexp has no lookaround or back references, and regexp2 has no bound on its memory.
type pattern struct {
	root     node
	names    []any // of each group, a string or nil; group 0 is the whole match
	global   bool
	notEmpty bool
}

// span is the byte range of a group; from is negative if the group did not match.
type span struct{ from, to int }

// search is one backtracking search.
type search struct {
	*machine

	s     string
	spans []span
}

// node is a piece of a pattern. match calls next with each position at which a match of the piece
// from at can end, in order of preference, until next returns true.
type node struct {
	match func(x *search, at int, next func(int) bool) bool
	class func(rune) bool // not nil if the piece matches exactly one character
	cost  int             // steps for one call of class
	width int             // the most characters that it can match, or unbounded
}

const unbounded = 1 << 30

// find returns the groups of the first match that starts at or after from, or nil.
func (p *pattern) find(m *machine, s string, from int) []span {
	m.alloc(len(p.names) * elementBytes / 2)
	x := &search{m, s, make([]span, len(p.names))}
	for i := range x.spans {
		x.spans[i].from = -1
	}
	accept := func(end int) bool {
		x.spans[0] = span{from, end}
		return end > from || !p.notEmpty
	}
	for !x.try(p.root, from, accept) {
		if from == len(s) {
			return nil
		}
		_, n := utf8.DecodeRuneInString(s[from:])
		from += n
	}
	return x.spans
}

func (x *search) try(n node, at int, next func(int) bool) bool {
	if n.class != nil {
		end, ok := x.advance(n, at)
		return ok && next(end)
	}
	x.enter()
	ok := n.match(x, at, next)
	x.leave()
	return ok
}

// advance matches a node of one character.
func (x *search) advance(n node, at int) (end int, ok bool) {
	x.step(n.cost)
	r, size := utf8.DecodeRuneInString(x.s[at:])
	return at + size, size > 0 && n.class(r)
}

func (x *search) back(at int) int {
	_, size := utf8.DecodeLastRuneInString(x.s[:at])
	return at - size
}

func character(class func(rune) bool, cost int) node { return node{class: class, cost: cost, width: 1} }

func assertion(holds func(s string, at int) bool) node {
	return node{match: func(x *search, at int, next func(int) bool) bool { return holds(x.s, at) && next(at) }}
}

func sequence(nodes []node) node {
	if len(nodes) == 1 {
		return nodes[0]
	}
	var from func(x *search, i, at int, next func(int) bool) bool
	from = func(x *search, i, at int, next func(int) bool) bool {
		for ok := false; i < len(nodes) && nodes[i].class != nil; i++ {
			if at, ok = x.advance(nodes[i], at); !ok {
				return false
			}
		}
		if i == len(nodes) {
			return next(at)
		}
		return x.try(nodes[i], at, func(end int) bool { return from(x, i+1, end, next) })
	}
	n := node{match: func(x *search, at int, next func(int) bool) bool { return from(x, 0, at, next) }}
	for i := range nodes {
		n.width = min(n.width+nodes[i].width, unbounded)
	}
	return n
}

func choice(nodes []node) node {
	if len(nodes) == 1 {
		return nodes[0]
	}
	n := node{match: func(x *search, at int, next func(int) bool) bool {
		for i := range nodes {
			if x.try(nodes[i], at, next) {
				return true
			}
		}
		return false
	}}
	for i := range nodes {
		n.width = max(n.width, nodes[i].width)
	}
	return n
}

func capture(body node, group int) node {
	return node{width: body.width, match: func(x *search, at int, next func(int) bool) bool {
		return x.try(body, at, func(end int) bool {
			before := x.spans[group]
			if x.spans[group] = (span{at, end}); next(end) {
				return true
			}
			x.spans[group] = before
			return false
		})
	}}
}

func repetition(body node, least, most int, lazy bool) node {
	n := node{width: int(min(int64(body.width)*int64(most), unbounded))}
	if body.class != nil {
		n.match = func(x *search, at int, next func(int) bool) bool {
			return x.repeatCharacter(body, least, most, lazy, at, next)
		}
		return n
	}
	var from func(x *search, count, at int, next func(int) bool) bool
	from = func(x *search, count, at int, next func(int) bool) bool {
		enough := count >= least
		if enough && lazy && next(at) {
			return true
		}
		again := func(end int) bool {
			if end == at && enough { // an empty round ends the loop
				return next(end)
			}
			return from(x, count+1, end, next)
		}
		return count < most && x.try(body, at, again) || enough && !lazy && next(at)
	}
	n.match = func(x *search, at int, next func(int) bool) bool { return from(x, 0, at, next) }
	return n
}

// repeatCharacter needs no recursion, so .* works on a text of any length.
func (x *search) repeatCharacter(body node, least, most int, lazy bool, at int, next func(int) bool) bool {
	count := 0
	for ; ; count++ {
		if lazy && count >= least && next(at) {
			return true
		}
		end, ok := x.advance(body, at)
		if !ok || count == most {
			break
		}
		at = end
	}
	for ; !lazy && count >= least; count-- {
		if x.step(1); next(at) {
			return true
		}
		at = x.back(at)
	}
	return false
}

// once returns a node that calls decide a single time, and continues where it says. It restores
// the groups on failure, which the nodes within no longer can.
func once(width int, decide func(x *search, at int) (end int, ok bool)) node {
	return node{width: width, match: func(x *search, at int, next func(int) bool) bool {
		var before []span
		if len(x.spans) > 1 {
			x.alloc(len(x.spans) * elementBytes / 2)
			before = append(before, x.spans...)
		}
		if end, ok := decide(x, at); ok && next(end) {
			return true
		}
		copy(x.spans, before)
		return false
	}}
}

func atomic(body node) node {
	return once(body.width, func(x *search, at int) (end int, ok bool) {
		ok = x.try(body, at, func(to int) bool { end = to; return true })
		return end, ok
	})
}

func lookahead(body node, wanted bool) node {
	return once(0, func(x *search, at int) (int, bool) {
		return at, x.try(body, at, func(int) bool { return true }) == wanted
	})
}

func lookbehind(body node, wanted bool) node {
	return once(0, func(x *search, at int) (int, bool) {
		for from, n := at, 0; ; from, n = x.back(from), n+1 {
			found := x.try(body, from, func(end int) bool { return end == at })
			if found || from == 0 || n == body.width {
				return at, found == wanted
			}
		}
	})
}

func backReference(group int, fold bool) node {
	return node{width: unbounded, match: func(x *search, at int, next func(int) bool) bool {
		sp := x.spans[group]
		end := at + sp.to - sp.from
		if sp.from < 0 || end > len(x.s) {
			return false
		}
		x.step((end - at) / 8)
		before, here := x.s[sp.from:sp.to], x.s[at:end]
		return (before == here || fold && strings.EqualFold(before, here)) && next(end)
	}}
}

func isWord(r rune) bool {
	if r < utf8.RuneSelf {
		return r == '_' || r >= '0' && r <= '9' || r|0x20 >= 'a' && r|0x20 <= 'z'
	}
	return unicode.In(r, unicode.L, unicode.M, unicode.Nd, unicode.Nl, unicode.Pc)
}

func atBoundary(s string, at int) bool {
	before, _ := utf8.DecodeLastRuneInString(s[:at])
	after, _ := utf8.DecodeRuneInString(s[at:])
	return isWord(before) != isWord(after)
}

func atStart(_ string, at int) bool       { return at == 0 }
func atEnd(s string, at int) bool         { return at == len(s) }
func atLastLineEnd(s string, at int) bool { return at == len(s) || s[at:] == "\n" }
func atLineStart(s string, at int) bool   { return at == 0 || s[at-1] == '\n' && at < len(s) }
func atLineEnd(s string, at int) bool     { return at == len(s) || s[at] == '\n' }
