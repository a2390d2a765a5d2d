package format

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

type tokenKind uint8

const (
	tokenNull tokenKind = iota // also a path that found nothing
	tokenTrue
	tokenFalse
	tokenDecimal // a number of at most 18 digits without an exponent
	tokenNumber  // any other number
	tokenASCII   // a string of ASCII characters without escapes
	tokenString  // any other string
	tokenObject
	tokenArray
)

// token locates a JSON value in the scanner's text. The span of a string excludes its quotes.
type token struct {
	start, end int
	digits     int64 // a tokenDecimal is digits / 10^scale
	scale      uint8
	kind       tokenKind
}

func (t *token) isContainer() bool { return t.kind >= tokenObject }

// failed is the position that the scanner's methods return after a syntax error.
const failed = -1

// Limits of the memory that a scanner spends on predictions.
const (
	maxPredictions = 4096
	maxLeadBytes   = 96
)

// prediction remembers a member of the previous object at the same path. Producers write keys in
// a fixed order and style, so one comparison usually replaces scanning and looking up a key.
type prediction struct {
	lead  []byte // everything between the previous value, or the opening brace, and this value
	child *node  // nil if no path leads through the member
}

// scanner validates JSON and, in the same pass and without allocating, stores the values that a
// tree of paths selects. Its methods take a position in text and return the one after what they read.
type scanner struct {
	text        string
	predictions int
	ignored     node // receives the values that no path selects

	faultAt  int
	expected string
}

var shallowerNesting = fmt.Sprintf("at most %d levels of nesting", MaxDepth)

func (s *scanner) fail(i int, expected string) int {
	s.faultAt, s.expected = i, expected
	return failed
}

// fault describes the last syntax error.
func (s *scanner) fault() string {
	found := "the end"
	if s.faultAt < len(s.text) {
		found = quote(s.text[s.faultAt:])
	}
	return fmt.Sprintf("invalid JSON at byte %d: expected %s, found %s%s", s.faultAt+1, s.expected, found, encodingHint(s.text))
}

// at returns the byte at i, or 0 at the end of the text.
func (s *scanner) at(i int) byte {
	if uint(i) < uint(len(s.text)) {
		return s.text[i]
	}
	return 0
}

func (s *scanner) skipSpace(i int) int {
	for {
		if c := s.at(i); c > ' ' || c != ' ' && c != '\n' && c != '\r' && c != '\t' {
			return i
		}
		i++
	}
}

// value reads a value into n and its descendants. A nil n only validates it.
func (s *scanner) value(i int, n *node, depth int) int {
	if n == nil {
		n = &s.ignored
	}
	t := &n.token
	switch c := s.at(i); {
	case c == '"':
		return s.string(i+1, t)
	case c-'0' <= 9 || c == '-':
		return s.number(i, t)
	case c == '{' || c == '[':
		if depth == MaxDepth {
			return s.fail(i, shallowerNesting)
		}
		if c == '{' {
			t.end, t.kind = s.object(i+1, n, depth+1), tokenObject
		} else {
			t.end, t.kind = s.array(i+1, n, depth+1), tokenArray
		}
	case strings.HasPrefix(s.text[i:], "true"):
		t.end, t.kind = i+len("true"), tokenTrue
	case strings.HasPrefix(s.text[i:], "false"):
		t.end, t.kind = i+len("false"), tokenFalse
	case strings.HasPrefix(s.text[i:], "null"):
		t.end, t.kind = i+len("null"), tokenNull
	default:
		if next := s.skipSpace(i); next > i {
			return s.value(next, n, depth)
		}
		return s.fail(i, "a value")
	}
	t.start = i
	return t.end
}

// object reads the members that follow an opening brace.
func (s *scanner) object(i int, n *node, depth int) int {
	for count := 0; i != failed; count++ {
		if count < len(n.predictions) {
			p := &n.predictions[count]
			if end := i + len(p.lead); end <= len(s.text) && s.text[i:end] == string(p.lead) {
				i = s.value(end, p.child, depth)
				continue
			}
		}
		start := i
		if i = s.skipSpace(i); s.at(i) == '}' {
			return i + 1
		}
		var key token
		if i = s.key(i, count == 0, &key); i == failed {
			break
		}
		var child *node
		if n.members != nil {
			name := s.textOf(&key)
			if child = n.members[name]; child == nil && n.watcher != nil {
				n.watcher.unknownMember(n, name)
			}
			s.predict(n, count, s.text[start:i], child)
		}
		i = s.value(i, child, depth)
	}
	return failed
}

func (s *scanner) predict(n *node, index int, lead string, child *node) {
	if len(lead) > maxLeadBytes {
		return
	}
	if index == len(n.predictions) && s.predictions < maxPredictions {
		n.predictions = append(n.predictions, prediction{})
		s.predictions++
	}
	if index < len(n.predictions) {
		p := &n.predictions[index]
		p.lead, p.child = append(p.lead[:0], lead...), child
	}
}

// key reads a member up to its value.
func (s *scanner) key(i int, first bool, key *token) int {
	if !first {
		if s.at(i) != ',' {
			return s.fail(i, "',' or '}'")
		}
		i = s.skipSpace(i + 1)
	}
	if s.at(i) != '"' {
		return s.fail(i, "a key in double quotes")
	}
	if i = s.string(i+1, key); i == failed {
		return failed
	}
	if i = s.skipSpace(i); s.at(i) != ':' {
		return s.fail(i, "':'")
	}
	return s.skipSpace(i + 1)
}

// array reads the elements that follow an opening bracket.
func (s *scanner) array(i int, n *node, depth int) int {
	index := -1
	return s.elements(i, func(i int) int {
		index++
		child := n.elements[index]
		if child == nil && n.elements != nil && n.watcher != nil {
			n.watcher.unknownElement(index)
		}
		return s.value(i, child, depth)
	})
}

// elements lets read consume each element that follows an opening bracket.
func (s *scanner) elements(i int, read func(i int) int) int {
	if i = s.skipSpace(i); s.at(i) == ']' {
		return i + 1
	}
	for {
		if i = read(i); i == failed {
			return failed
		}
		switch i = s.skipSpace(i); s.at(i) {
		case ']':
			return i + 1
		case ',':
			i = s.skipSpace(i + 1)
		default:
			return s.fail(i, "',' or ']'")
		}
	}
}

// nextDocument skips white space, commas and byte-order marks between documents.
func (s *scanner) nextDocument(i int) int {
	for {
		switch i = s.skipSpace(i); {
		case s.at(i) == ',':
			i++
		case strings.HasPrefix(s.text[i:], byteOrderMark):
			i += len(byteOrderMark)
		default:
			return i
		}
	}
}

// afterFault returns the next line that holds a whole document, so that one bad line of
// newline-delimited JSON does not take the following ones with it. An object that is followed by a
// comma or a closing bracket is a fragment of the bad document and must not become a row.
func (s *scanner) afterFault(documentStart int) int {
	i := documentStart
	if s.at(i) == '[' { // the elements before the fault have been read
		i = s.faultAt - 1
	}
	for {
		n := strings.Index(s.text[i:], "\n{")
		if n < 0 {
			return len(s.text)
		}
		i += n + 1
		var line scanner
		line.text, _, _ = strings.Cut(s.text[i:], "\n")
		if end := line.value(0, nil, 0); end != failed && strings.IndexByte(",]}", s.at(s.skipSpace(i+end))) < 0 {
			return i
		}
	}
}

// string reads what follows an opening quote.
func (s *scanner) string(i int, t *token) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	text := s.text
	t.start, t.kind = i, tokenASCII
	for i < len(text) {
		if i+8 <= len(text) {
			// Skip to the first quote, backslash, control or non-ASCII byte among eight. A
			// subtraction borrows only from bytes after such a byte, so the lowest mark is exact.
			w := littleEndian(text[i : i+8])
			marks := (((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones) | (w - ones*' ') | w) & highs
			if marks == 0 {
				i += 8
				continue
			}
			i += bits.TrailingZeros64(marks) >> 3
		}
		switch c := text[i]; {
		case c == '"':
			t.end = i
			return i + 1
		case c == '\\':
			_, size := escape(text[i:])
			if size == 0 {
				return s.fail(i, "a valid escape sequence")
			}
			t.kind, i = tokenString, i+size
		case c < ' ':
			return s.fail(i, "a closing quote or an escaped control character")
		case c >= utf8.RuneSelf:
			for t.kind = tokenString; s.at(i) >= utf8.RuneSelf; {
				i++
			}
		default:
			i++
		}
	}
	return s.fail(i, "a closing quote")
}

// littleEndian compiles to one load.
func littleEndian(s string) uint64 {
	_ = s[7]
	return uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
		uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
}

func (s *scanner) number(i int, t *token) int {
	t.start = i
	negative := s.at(i) == '-'
	if negative {
		i++
	}
	first := i
	digits, i := readDigits(s.text, i, 0)
	whole, scale := i-first, 0
	if whole == 0 || whole > 1 && s.text[first] == '0' {
		return s.fail(first, "a number without leading zeros")
	}
	if s.at(i) == '.' {
		first = i + 1
		digits, i = readDigits(s.text, first, digits)
		if scale = i - first; scale == 0 {
			return s.fail(i, "a digit")
		}
	}
	if negative {
		digits = -digits
	}
	t.kind, t.digits, t.scale = tokenDecimal, digits, uint8(scale)
	if whole+scale >= len(powersOfTen) {
		t.kind = tokenNumber
	}
	if c := s.at(i); c == 'e' || c == 'E' {
		if first = i + 1; s.at(first) == '+' || s.at(first) == '-' {
			first++
		}
		if _, i = readDigits(s.text, first, 0); i == first {
			return s.fail(i, "a digit")
		}
		t.kind = tokenNumber
	}
	t.end = i
	return i
}

// readDigits appends the digits at i to n, which may overflow.
func readDigits(text string, i int, n int64) (int64, int) {
	for ; uint(i) < uint(len(text)) && text[i]-'0' <= 9; i++ {
		n = n*10 + int64(text[i]-'0')
	}
	return n, i
}

// escape decodes the escape sequence at the start of s. The size is 0 if there is none.
func escape(s string) (r rune, size int) {
	if len(s) < 2 || s[0] != '\\' {
		return 0, 0
	}
	if i := strings.IndexByte(`"\/bfnrt`, s[1]); i >= 0 {
		return rune("\"\\/\b\f\n\r\t"[i]), 2
	}
	if s[1] == 'u' && len(s) >= 6 {
		if n, err := strconv.ParseUint(s[2:6], 16, 16); err == nil {
			return rune(n), 6
		}
	}
	return 0, 0
}

// textOf returns the contents of a string, or the source text of another value. An unpaired
// surrogate becomes U+FFFD. The result may be invalid UTF-8.
func (s *scanner) textOf(t *token) string {
	text := s.text[t.start:t.end]
	if t.kind != tokenString || !strings.Contains(text, `\`) {
		return text
	}
	var b strings.Builder
	b.Grow(len(text))
	for {
		i := strings.IndexByte(text, '\\')
		if i < 0 {
			b.WriteString(text)
			return b.String()
		}
		r, size := escape(text[i:])
		if utf16.IsSurrogate(r) {
			low, more := escape(text[i+size:])
			if r = utf16.DecodeRune(r, low); r != utf8.RuneError {
				size += more
			}
		}
		b.WriteString(text[:i])
		b.WriteRune(r)
		text = text[i+size:]
	}
}
