package jq

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

const whiteSpace = " \t\n\v\f\r"

// patternParser reads the Perl syntax of Oniguruma. After an error it has no text left, so that
// every loop ends.
type patternParser struct {
	m    *machine
	rest string
	err  error
	mode

	names    []any
	referred int // the highest group that a back reference names
}

// mode holds the flags that a group can change.
type mode struct{ fold, extended, dotAll, multiline bool }

func compilePattern(m *machine, source, flags string) (*pattern, error) {
	const nodeBytes = 128
	m.alloc(min(len(source), maxBytes/nodeBytes+1) * nodeBytes)
	p := &patternParser{m: m, rest: strings.Clone(source), names: []any{nil}}
	p.mode = mode{fold: strings.Contains(flags, "i"), extended: strings.Contains(flags, "x"), dotAll: strings.ContainsAny(flags, "mp")}
	root := p.alternatives()
	if p.rest != "" {
		p.fail("unmatched close parenthesis")
	}
	if p.referred >= len(p.names) {
		p.fail("invalid backref number/name")
	}
	return &pattern{root: root, names: p.names, global: strings.Contains(flags, "g"), notEmpty: strings.Contains(flags, "n")}, p.err
}

func (p *patternParser) fail(message string) node {
	p.err, p.rest = cmp.Or(p.err, errors.New(message)), ""
	return node{}
}

func (p *patternParser) accept(prefix string) (ok bool) {
	p.rest, ok = strings.CutPrefix(p.rest, prefix)
	return ok
}

func (p *patternParser) next() rune {
	r, n := utf8.DecodeRuneInString(p.rest)
	if p.rest = p.rest[n:]; n == 0 {
		p.fail("premature end of pattern")
	}
	return r
}

func (p *patternParser) until(end string) string {
	before, after, found := strings.Cut(p.rest, end)
	if p.rest = after; !found {
		p.fail("missing " + end)
	}
	return before
}

func (p *patternParser) alternatives() node {
	p.m.enter()
	defer p.m.leave()
	var all, current []node
	for p.skipIgnored(); p.rest != "" && p.rest[0] != ')'; p.skipIgnored() {
		if p.accept("|") {
			all, current = append(all, sequence(current)), nil
		} else {
			current = append(current, p.quantified(p.atom()))
		}
	}
	return choice(append(all, sequence(current)))
}

func (p *patternParser) skipIgnored() {
	for {
		switch {
		case p.accept("(?#"):
			p.until(")")
		case p.extended && p.accept("#"):
			_, p.rest, _ = strings.Cut(p.rest, "\n")
		case p.extended && p.rest != "" && strings.IndexByte(whiteSpace, p.rest[0]) >= 0:
			p.rest = p.rest[1:]
		default:
			return
		}
	}
}

func (p *patternParser) quantified(n node) node {
	for {
		p.skipIgnored()
		least, most, ok := p.quantifier()
		switch {
		case !ok:
			return n
		case p.accept("+"):
			n = atomic(repetition(n, least, most, false))
		default:
			n = repetition(n, least, most, p.accept("?"))
		}
	}
}

func (p *patternParser) quantifier() (least, most int, ok bool) {
	switch {
	case p.accept("*"):
		return 0, unbounded, true
	case p.accept("+"):
		return 1, unbounded, true
	case p.accept("?"):
		return 0, 1, true
	case !strings.HasPrefix(p.rest, "{"):
		return 0, 0, false
	}
	const longest, maxCount = len("{100000,100000}"), 100_000
	inner, _, closed := strings.Cut(p.rest[1:min(len(p.rest), longest)], "}")
	low, high, ranged := strings.Cut(inner, ",")
	if !ranged {
		high = low
	}
	a, errA := strconv.ParseUint(low, 10, 30)
	b, errB := strconv.ParseUint(cmp.Or(high, "0"), 10, 30)
	if !closed || errA != nil || errB != nil {
		return 0, 0, false // a literal brace
	}
	p.rest = p.rest[len(inner)+2:]
	if max(a, b) > maxCount {
		p.fail("too big number for repeat range")
	}
	if high == "" {
		return int(a), unbounded, true
	}
	return int(min(a, b)), int(max(a, b)), true
}

func (p *patternParser) atom() node {
	switch r := p.next(); r {
	case '(':
		return p.group()
	case '[':
		return p.bracket()
	case '\\':
		return p.escape()
	case '.':
		dotAll := p.dotAll
		return character(func(r rune) bool { return dotAll || r != '\n' }, 1)
	case '^':
		if p.multiline {
			return assertion(atLineStart)
		}
		return assertion(atStart)
	case '$':
		if p.multiline {
			return assertion(atLineEnd)
		}
		return assertion(atLastLineEnd)
	case '*', '+', '?':
		return p.fail("target of repeat operator is not specified")
	default:
		return p.literal(r)
	}
}

func (p *patternParser) literal(want rune) node {
	return p.folded(func(r rune) bool { return r == want }, 1)
}

// folded returns a node for a class, which also matches the other cases under the flag i.
func (p *patternParser) folded(class func(rune) bool, cost int) node {
	if !p.fold {
		return character(class, cost)
	}
	return character(func(r rune) bool {
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			if class(other) {
				return true
			}
		}
		return class(r)
	}, 2*cost)
}

// body reads the rest of a group. Flags that change within it end with it.
func (p *patternParser) body(outer mode) node {
	n := p.alternatives()
	if p.mode = outer; !p.accept(")") {
		p.fail("end pattern with unmatched parenthesis")
	}
	return n
}

func (p *patternParser) group() node {
	var name any
	switch {
	case !p.accept("?"):
	case p.accept("="):
		return lookahead(p.body(p.mode), true)
	case p.accept("!"):
		return lookahead(p.body(p.mode), false)
	case p.accept("<="):
		return lookbehind(p.body(p.mode), true)
	case p.accept("<!"):
		return lookbehind(p.body(p.mode), false)
	case p.accept(">"):
		return atomic(p.body(p.mode))
	case p.accept("<"), p.accept("P<"):
		name = p.groupName(">")
	case p.accept("'"):
		name = p.groupName("'")
	default:
		return p.flags()
	}
	p.names = append(p.names, name)
	group := len(p.names) - 1
	return capture(p.body(p.mode), group)
}

func (p *patternParser) groupName(end string) string {
	name := p.until(end)
	if first, _ := utf8.DecodeRuneInString(name); !isWord(first) || unicode.IsDigit(first) {
		p.fail(fmt.Sprintf("invalid group name <%.50s>", name))
	}
	return name
}

// flags reads (?flags:...), or (?flags), which lasts to the end of the enclosing group.
func (p *patternParser) flags() node {
	outer := p.mode
	for on := true; ; {
		switch p.next() {
		case '-':
			on = false
		case 'i':
			p.fold = on
		case 'x':
			p.extended = on
		case 's':
			p.dotAll = on
		case 'm':
			p.multiline = on
		case ':':
			return p.body(outer)
		case ')':
			return sequence(nil)
		default:
			return p.fail("undefined group option")
		}
	}
}

func (p *patternParser) escape() node {
	if class := p.namedClass(); class != nil {
		return character(class, 1)
	}
	switch {
	case p.accept("A"):
		return assertion(atStart)
	case p.accept("z"):
		return assertion(atEnd)
	case p.accept("Z"):
		return assertion(atLastLineEnd)
	case p.accept("b"):
		return assertion(atBoundary)
	case p.accept("B"):
		return assertion(func(s string, at int) bool { return !atBoundary(s, at) })
	case p.accept("Q"):
		var quoted string
		var nodes []node
		quoted, p.rest, _ = strings.Cut(p.rest, `\E`)
		for _, r := range quoted {
			nodes = append(nodes, p.literal(r))
		}
		return sequence(nodes)
	case p.accept("k<"):
		p.m.step(len(p.names))
		if group := slices.Index(p.names, any(p.until(">"))); group > 0 {
			return backReference(group, p.fold)
		}
		return p.fail("undefined name reference")
	case p.rest != "" && p.rest[0] >= '1' && p.rest[0] <= '9':
		group := int(p.next() - '0')
		p.referred = max(p.referred, group)
		return backReference(group, p.fold)
	case p.rest != "" && strings.IndexByte("GKRNOXYygo", p.rest[0]) >= 0:
		return p.fail(`\` + p.rest[:1] + " is not supported")
	}
	return p.literal(p.escapedRune())
}

// escapedRune reads what follows a backslash as one character.
func (p *patternParser) escapedRune() rune {
	r := p.next()
	if i := strings.IndexRune("tnrfaeb", r); i >= 0 {
		return rune("\t\n\r\f\a\x1b\b"[i])
	}
	digits, base := "", 16
	switch {
	case r == 'x' && p.accept("{"):
		digits = p.until("}")
	case r == 'x' || r == '0':
		valid := "0123456789abcdefABCDEF"
		if r == '0' {
			valid, base = valid[:8], 8
		}
		for len(digits) < 2 && p.rest != "" && strings.IndexByte(valid, p.rest[0]) >= 0 {
			digits += string(p.next())
		}
	case r == 'c':
		return p.next() & 0x1f
	default:
		return r
	}
	n, err := strconv.ParseUint("0"+digits, base, 21)
	if err != nil {
		p.fail("invalid code point value")
	}
	return rune(n)
}

func negated(class func(rune) bool, negate bool) func(rune) bool {
	if !negate || class == nil {
		return class
	}
	return func(r rune) bool { return !class(r) }
}

// namedClass reads \d, \p{L} and their kin after the backslash, or returns nil.
func (p *patternParser) namedClass() func(rune) bool {
	if p.accept("p{") {
		return p.property("}")
	}
	if p.accept("P{") {
		return negated(p.property("}"), true)
	}
	if p.rest == "" {
		return nil
	}
	i := strings.IndexByte("dwsDWS", p.rest[0])
	if i < 0 {
		return nil
	}
	p.next()
	return negated([]func(rune) bool{unicode.IsDigit, isWord, unicode.IsSpace}[i%3], i >= 3)
}

func isAlpha(r rune) bool { return unicode.In(r, unicode.L, unicode.Nl, unicode.Other_Alphabetic) }
func isGraph(r rune) bool { return unicode.IsGraphic(r) && !unicode.IsSpace(r) }

var posixClasses = map[string]func(rune) bool{
	"alpha": isAlpha, "digit": unicode.IsDigit, "upper": unicode.IsUpper, "lower": unicode.IsLower, "space": unicode.IsSpace,
	"cntrl": unicode.IsControl, "graph": isGraph, "print": unicode.IsGraphic, "word": isWord, "punct": unicode.IsPunct,
	"alnum":  func(r rune) bool { return isAlpha(r) || unicode.IsDigit(r) },
	"blank":  func(r rune) bool { return r == '\t' || unicode.Is(unicode.Zs, r) },
	"xdigit": func(r rune) bool { return unicode.Is(unicode.ASCII_Hex_Digit, r) },
	"ascii":  func(r rune) bool { return r < utf8.RuneSelf },
}

// property reads the name of a POSIX class, a Unicode category or a script.
func (p *patternParser) property(end string) func(rune) bool {
	negate := p.accept("^")
	name := p.until(end)
	class := posixClasses[strings.ToLower(name)]
	if table := cmp.Or(unicode.Categories[name], unicode.Scripts[name]); table != nil {
		class = func(r rune) bool { return unicode.Is(table, r) }
	}
	if class == nil {
		p.fail(fmt.Sprintf("invalid character property name {%.50s}", name))
	}
	return negated(class, negate)
}

func (p *patternParser) bracket() node {
	negate := p.accept("^")
	var members []func(rune) bool
	for len(members) == 0 || !p.accept("]") {
		if p.rest == "" {
			return p.fail("premature end of char-class")
		}
		members = append(members, p.bracketMember())
	}
	n := p.folded(func(r rune) bool {
		return slices.ContainsFunc(members, func(member func(rune) bool) bool { return member(r) })
	}, 1+len(members)/4)
	n.class = negated(n.class, negate)
	return n
}

func (p *patternParser) bracketMember() func(rune) bool {
	if strings.HasPrefix(p.rest, "[:") && strings.Contains(p.rest[2:min(len(p.rest), len("[:^xdigit:]"))], ":]") {
		p.accept("[:")
		return p.property(":]")
	}
	low := p.next()
	if low == '\\' {
		if class := p.namedClass(); class != nil {
			return class
		}
		low = p.escapedRune()
	}
	high := low
	if !strings.HasPrefix(p.rest, "-]") && p.accept("-") {
		if high = p.next(); high == '\\' {
			high = p.escapedRune()
		}
		if high < low {
			p.fail("empty range in char class")
		}
	}
	return func(r rune) bool { return r >= low && r <= high }
}
