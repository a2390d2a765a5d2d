package regex

import (
	"cmp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// span is a range of code points that includes both ends.
type span struct{ lo, hi rune }

// set is an immutable set of code points. Its spans are sorted and do not touch.
type set []span

// spans returns the set of the ranges whose ends are the consecutive pairs of characters in ends.
func spans(ends string) set { return pairs([]rune(ends)) }

func pairs(ends []rune) (s set) {
	for pair := range slices.Chunk(ends, 2) {
		s = append(s, span{pair[0], pair[1]})
	}
	return normalize(s)
}

func normalize(list []span) (s set) {
	sorting.Sort(list, func(a, b span) int { return cmp.Compare(a.lo, b.lo) })
	for _, next := range list {
		if last := len(s) - 1; last >= 0 && next.lo <= s[last].hi+1 {
			s[last].hi = max(s[last].hi, next.hi)
		} else {
			s = append(s, next)
		}
	}
	return s
}

func (s set) complement() (others set) {
	var from rune
	for _, next := range s {
		if from < next.lo {
			others = append(others, span{from, next.lo - 1})
		}
		from = next.hi + 1
	}
	if from <= unicode.MaxRune {
		others = append(others, span{from, unicode.MaxRune})
	}
	return others
}

func (s set) intersect(t set) set {
	return normalize(append(s.complement(), t.complement()...)).complement()
}

func (s set) contains(r rune) bool {
	i, _ := slices.BinarySearchFunc(s, r, func(s span, r rune) int { return cmp.Compare(s.hi, r) })
	return i < len(s) && s[i].lo <= r
}

// fold adds the other cases of the letters in s, ignoring code points above limit.
func (s set) fold(limit rune) set {
	list := slices.Clone(s)
	for _, cased := range unicode.CaseRanges {
		for _, in := range s {
			for r := max(in.lo, rune(cased.Lo)); r <= min(in.hi, rune(cased.Hi), limit); r++ {
				for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
					if other <= limit && (other < in.lo || other > in.hi) {
						list = append(list, span{other, other})
					}
				}
			}
		}
	}
	return normalize(list)
}

var (
	everything = set{{0, unicode.MaxRune}}
	lineEnds   = spans("\n\n\r\r\u0085\u0085\u2028\u2029")

	// escapeSets holds the classes such as \d. The capital letter is the complement.
	escapeSets = map[rune]set{
		'd': spans("09"), 'w': spans("09AZ__az"), 's': spans("\t\r  "),
		'v': spans("\n\r\u0085\u0085\u2028\u2029"),
		'h': spans("\t\t  \u00a0\u00a0\u1680\u1680\u180e\u180e\u2000\u200a\u202f\u202f\u205f\u205f\u3000\u3000"),
	}
	posixSets = map[string]set{
		"Lower": spans("az"), "Upper": spans("AZ"), "Alpha": spans("AZaz"), "Digit": spans("09"),
		"Alnum": spans("09AZaz"), "XDigit": spans("09AFaf"), "Punct": spans("!/:@[`{~"), "Graph": spans("!~"),
		"Print": spans(" ~"), "Blank": spans("\t\t  "), "Space": spans("\t\r  "), "ASCII": spans("\x00\x7f"),
		"Cntrl": spans("\x00\x1f\x7f\x7f"),
	}
)

// namedSet returns a POSIX class, Unicode category or script, or nil if there is none of that name.
func namedSet(name string) set {
	if s, ok := posixSets[name]; ok {
		return s
	}
	parsed, err := syntax.Parse(`\p{`+strings.TrimPrefix(name, "Is")+`}`, syntax.Perl)
	switch {
	case err != nil:
		return nil
	case parsed.Op == syntax.OpLiteral:
		return set{{parsed.Rune[0], parsed.Rune[0]}}
	}
	return pairs(parsed.Rune)
}

// class is a set with a fast test for ASCII.
type class struct {
	ascii [2]uint64
	set   set
}

func newClass(s set) *class {
	c := &class{set: s}
	for _, in := range s {
		for r := in.lo; r <= min(in.hi, unicode.MaxASCII); r++ {
			c.ascii[r/64] |= 1 << (r % 64)
		}
	}
	return c
}

// scan skips at most limit members of c from text[pos:], and returns the new position and their count.
func (c *class) scan(text string, pos, limit int) (end, count int) {
	for ; count < limit && pos < len(text); count++ {
		if b := text[pos]; b < utf8.RuneSelf {
			if c.ascii[b/64]&(1<<(b%64)) == 0 {
				break
			}
			pos++
			continue
		}
		r, size := utf8.DecodeRuneInString(text[pos:])
		if !c.set.contains(r) {
			break
		}
		pos += size
	}
	return pos, count
}
