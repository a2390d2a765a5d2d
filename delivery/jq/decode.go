package jq

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

var errExtraValues = errors.New("unexpected extra JSON values")

// decoder reads JSON as jq 1.6 does, which includes nan, 01, +1 and 1. as numbers.
type decoder struct {
	*machine

	text string
	at   int
}

func (m *machine) decode(text string) (any, error) {
	m.scan(len(text))
	d := decoder{machine: m, text: strings.TrimPrefix(text, "\ufeff")}
	v, err := d.value()
	if d.peek(); err != nil || d.at == len(d.text) {
		return v, err
	}
	if _, err := d.value(); err != nil {
		return nil, err
	}
	return nil, errExtraValues
}

// peek skips white space and returns the next byte, or 0 at the end.
func (d *decoder) peek() byte {
	for ; d.at < len(d.text); d.at++ {
		if c := d.text[d.at]; c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

func (d *decoder) accept(c byte) bool {
	if d.peek() != c {
		return false
	}
	d.at++
	return true
}

func (d *decoder) expected(what string) error {
	return fmt.Errorf("expected %s at byte %d", what, d.at)
}

func (d *decoder) value() (any, error) {
	d.enter()
	defer d.leave()
	switch {
	case d.accept('"'):
		return d.string()
	case d.accept('['):
		array := []any{}
		err := d.list(']', func() error {
			v, err := d.value()
			array = d.push(array, v)
			return err
		})
		return array, err
	case d.accept('{'):
		o := d.newObject()
		return o, d.list('}', func() error { return d.member(o) })
	}
	return d.literal()
}

func (d *decoder) list(end byte, element func() error) error {
	for first := true; !d.accept(end); first = false {
		if !first && !d.accept(',') {
			return d.expected("a comma or " + string(end))
		}
		if err := element(); err != nil {
			return err
		}
	}
	return nil
}

func (d *decoder) member(o *object) error {
	if !d.accept('"') {
		return d.expected("a key")
	}
	key, err := d.string()
	if err != nil {
		return err
	}
	if !d.accept(':') {
		return d.expected("a colon")
	}
	v, err := d.value()
	d.put(o, key, v)
	return err
}

func (d *decoder) literal() (any, error) {
	word := d.text[d.at:]
	if end := strings.IndexAny(word, " \t\r\n\"[]{},:"); end >= 0 {
		word = word[:end]
	}
	d.step(len(word) / 4)
	var v any
	switch word {
	case "null":
	case "true", "false":
		v = word == "true"
	case "-nan", "-NaN":
		v = math.NaN()
	default:
		f, err := strconv.ParseFloat(word, 64)
		if err != nil && !errors.Is(err, strconv.ErrRange) || strings.ContainsAny(word, "xX_") {
			return nil, d.expected("a value")
		}
		v = f
	}
	d.at += len(word)
	return v, nil
}

// string reads the rest of a string after its opening quote.
func (d *decoder) string() (string, error) {
	start, escaped := d.at, false
	for ; d.at < len(d.text); d.at++ {
		switch c := d.text[d.at]; {
		case c == '\\':
			escaped = true
			d.at++
		case c > 0 && c < 0x1f: // jq 1.6 lets the first and the last control character pass
			return "", d.expected("an escape for the control character")
		case c == '"':
			s := d.text[start:d.at]
			d.at++
			if !utf8.ValidString(s) {
				d.alloc(3 * len(s))
				s = validUTF8(s)
			}
			if escaped {
				return d.unescape(s)
			}
			return s, nil
		}
	}
	d.at = len(d.text)
	return "", d.expected("the end of a string")
}

func (d *decoder) unescape(s string) (string, error) {
	d.alloc(len(s))
	out := make([]byte, 0, len(s))
	for {
		plain, rest, found := strings.Cut(s, `\`)
		if out = append(out, plain...); !found {
			return string(out), nil
		}
		d.step(1)
		if i := strings.IndexByte(`"\/bfnrt`, rest[0]); i >= 0 {
			out, s = append(out, "\"\\/\b\f\n\r\t"[i]), rest[1:]
			continue
		}
		r, rest, ok := cutCodeUnit(s[len(plain):])
		if ok && r >= 0xd800 && r < 0xdc00 {
			var low rune
			low, rest, ok = cutCodeUnit(rest)
			r = utf16.DecodeRune(r, low)
			ok = ok && r != utf8.RuneError
		}
		if !ok {
			return "", d.expected("valid escapes in the string that ends")
		}
		out, s = utf8.AppendRune(out, r), rest
	}
}

// cutCodeUnit reads \uXXXX.
func cutCodeUnit(s string) (r rune, rest string, ok bool) {
	if len(s) < 6 || !strings.HasPrefix(s, `\u`) {
		return 0, s, false
	}
	n, err := strconv.ParseUint(s[2:6], 16, 16)
	return rune(n), s[6:], err == nil
}

// validUTF8 replaces each invalid sequence by U+FFFD. As in jq, a sequence is a leading byte
// with the continuation bytes that it announces, or all that is left if fewer bytes remain.
func validUTF8(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	out := make([]byte, 0, len(s))
	for len(s) > 0 {
		r, n := utf8.DecodeRuneInString(s)
		if c := s[0]; n == 1 && c >= 0xc2 && c <= 0xf4 {
			announced := max(2, int(c>>4)-11)
			for n < len(s) && (announced > len(s) || n < announced && !utf8.RuneStart(s[n])) {
				n++
			}
		}
		out, s = utf8.AppendRune(out, r), s[n:]
	}
	return string(out)
}
