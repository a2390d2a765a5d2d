// Package datefmt formats and parses timestamps with the patterns of Java's SimpleDateFormat, in US
// English and UTC.
//
// The patterns look like those of package joda, but differ in meaning: S counts milliseconds, weeks
// start on Sunday, zone names are fixed offsets, and text after the pattern's end is ignored.
package datefmt

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

const maxPatternBytes = 1024

// Pattern is a compiled pattern. It is safe for concurrent use.
type Pattern struct {
	source string
	parts  []part
}

// part is a run of one pattern letter, or literal text if letter is 0.
type part struct {
	letter byte
	count  int
	text   string
}

func (p part) isNumber() bool {
	switch p.letter {
	case 0, 'G', 'E', 'a', 'z', 'Z', 'X':
		return false
	}
	return p.letter != 'M' || p.count < 3
}

// Compile compiles a pattern such as "yyyy-MM-dd'T'HH:mm:ss".
func Compile(pattern string) (*Pattern, error) {
	if len(pattern) > maxPatternBytes {
		return nil, fmt.Errorf("pattern is longer than %d bytes", maxPatternBytes)
	}
	p, quoted := &Pattern{source: pattern}, false
	for n := 0; pattern != ""; pattern = pattern[n:] {
		n = 1
		switch c := pattern[0]; {
		case strings.HasPrefix(pattern, "''"):
			p.addText("'")
			n = 2
		case c == '\'':
			quoted = !quoted
		case quoted || c > unicode.MaxASCII || !unicode.IsLetter(rune(c)):
			p.addText(pattern[:1])
		case strings.IndexByte("GyYMLwWDdFEuaHkKhmsSzZX", c) < 0:
			return nil, fmt.Errorf("%c is not a pattern letter; put literal text in single quotes", c)
		default:
			n = len(pattern) - len(strings.TrimLeft(pattern, pattern[:1]))
			if c == 'L' {
				c = 'M'
			}
			p.parts = append(p.parts, part{letter: c, count: n})
		}
	}
	if quoted {
		return nil, errors.New("missing closing quote")
	}
	return p, nil
}

func (p *Pattern) addText(s string) {
	if last := len(p.parts) - 1; last >= 0 && p.parts[last].letter == 0 {
		p.parts[last].text += s
	} else {
		p.parts = append(p.parts, part{text: s})
	}
}

// Size returns a measure of the memory that p occupies.
func (p *Pattern) Size() int { return len(p.parts) }
