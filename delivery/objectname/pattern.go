package objectname

import (
	"strings"
	"time"

	"github.com/runnel-io/runnel/auth/deny"
)

// patternTime fills every numeric field of a time to its greatest width.
var patternTime = time.Date(2030, time.November, 25, 23, 59, 59, 999999999, time.UTC)

// Pattern stands for all names of Records or, if failure is a category, of Failures. It is for access
// checks: the byte 0xFF stands for any text, and 0xFE for a digit. Random parts, which no user can
// choose and no policy can foresee, have a fixed value.
func (n *Namer) Pattern(failure string) string {
	t, extension := n.prefix, n.cfg.Extension
	if failure != "" {
		t, extension = n.errors, ""
	}
	var b strings.Builder
	for i, p := range t {
		switch p.space {
		case exprTime:
			b.WriteString(p.time.pattern())
		case exprFromQuery, exprFromLambda:
			b.WriteString(deny.AnyText)
		default:
			b.WriteString(t[i : i+1].eval(values{failure: failure}))
		}
	}
	return b.String() + n.cfg.Stream + anyDigits("-1-2006-01-02-15-04-05-") + uuid([16]byte{}) + extension
}

// Pattern stands for all keys of Records, as Namer.Pattern does.
func (k *Keys) Pattern() string {
	stem := k.stem
	for variable, layout := range keyTimes {
		stem = strings.ReplaceAll(stem, "!{"+variable+"}", anyDigits(layout))
	}
	return stem + "-" + uuid([16]byte{}) + k.extension
}

func (p timePattern) pattern() string {
	var b strings.Builder
	for i, f := range p {
		late, early := string(p[i:i+1].appendTo(nil, patternTime)), p[i:i+1].appendTo(nil, time.Date(2030, 1, 1, 1, 0, 0, 0, time.UTC))
		switch {
		case f.letter == 0:
			b.WriteString(f.literal)
		case strings.Trim(late, "0123456789") == "" && len(late) == len(early):
			b.WriteString(anyDigits(late))
		default: // a word, or a number of varying width
			b.WriteString(deny.AnyText)
		}
	}
	return b.String()
}

// anyDigits replaces each digit of a text with a placeholder.
func anyDigits(text string) string {
	b := []byte(text)
	for i, c := range b {
		if '0' <= c && c <= '9' {
			b[i] = deny.AnyDigit[0]
		}
	}
	return string(b)
}
