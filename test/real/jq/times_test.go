//go:build real

package jq

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

func pair(a, b any) string {
	text, _ := json.Marshal([]any{a, b}) // strings and finite numbers always encode
	return string(text)
}

// timeText returns a text and a strptime format that often match. It leaves out the differences
// that docs/reference/jq.md lists.
func (g *generator) timeText() string {
	if g.IntN(4) == 0 {
		return g.usualTimeText()
	}
	verbs := "aAbBcCdDeFhHIjklmMnprRsStTuwxXyYzZ%" + g.pick([]string{"gG", "V", "UW", "qN"})
	var text, format string
	for range 1 + g.IntN(5) {
		verb := verbs[g.IntN(len(verbs))]
		separator := g.pick([]string{"", " ", " ", "-", ":", "T", ", ", "é"})
		if verb == 'Z' || separator == "" && (verb == 'a' || verb == 'A') { // glibc reads two adjacent weekdays as one
			separator = " "
		}
		if strings.IndexByte("sjUW", verb) >= 0 { // set apart, so that the number stays in range
			text, format, separator = text+" ", format+" ", " "
		}
		format += "%" + g.pick([]string{"", "", "", "", "-", "_", "0", "^", "4"}) + string(verb) + separator
		text += g.timeField(verb) + separator
	}
	if !strings.ContainsAny(format, "sjUW") {
		text = g.garble(text)
	}
	return pair(text, format)
}

func (g *generator) usualTimeText() string {
	at := time.Unix(g.Int64N(5e9)-1e9, g.Int64N(1e9)).In(time.FixedZone("CET", 1800*(g.IntN(9)-4)))
	form := g.pick(list(`2006-01-02T15:04:05.000Z|%Y-%m-%dT%H:%M:%S%Z  2006-01-02T15:04:05.000Z07:00|%FT%T%Z  2006-01-02T15:04:05Z|%FT%TZ
		2006-01-02 15:04:05 Z07:00|%F %T%z  2006-01-02T15:04:05.000Z|%FT%T.%3NZ  Mon, 02 Jan 2006 15:04:05 MST|%A, %d %B %Y %T %Z  2006-01-02 15:04|%F
		02/Jan/2006:15:04:05 -0700|%d/%b/%Y:%T %z  Monday January 2 2006 3:04pm|%a %b %e %EY %l:%M%p  20060102150405|%Y%m%d%H%M%S  200612|%Y%m%d`))
	layout, format, _ := strings.Cut(form, "|")
	text := at.Format(layout)
	if g.IntN(2) == 0 && !strings.HasSuffix(layout, "05Z") { // garbling can make an offset, which fromdate accepts
		text = g.garble(text)
	}
	return pair(text, format)
}

// timeField returns text for one conversion.
func (g *generator) timeField(verb byte) string {
	at := time.Unix(g.Int64N(5e9)-1e9, 0).UTC()
	number := func(low, high int) string {
		return fmt.Sprintf(g.pick([]string{"%02d", "%02d", "%d", "%2d"}), low+g.IntN(high-low+1))
	}
	if layouts, ok := map[byte]string{
		'a': "Mon|Monday", 'A': "Mon|Monday", 'b': "Jan|January", 'B': "Jan|January", 'h': "Jan", 'c': time.ANSIC, 'D': "01/02/06", 'x': "1/2/06",
		'F': "2006-01-02|2006-1-2", 'p': "PM|pm", 'r': "03:04:05 PM", 'R': "15:04", 'T': "15:04:05", 'X': "15:4:5", 'Y': "2006", 'G': "2006",
	}[verb]; ok {
		return at.Format(g.pick(strings.Split(layouts, "|")))
	}
	switch verb {
	case 'u', 'w':
		return strconv.Itoa(g.IntN(8))
	case 'm', 'I', 'l':
		return number(0, 13)
	case 'd', 'e', 'H', 'k':
		return number(0, 32)
	case 'j':
		return number(1, 365)
	case 'U', 'W':
		return number(1, 51)
	case 'C', 'y', 'g':
		return number(1, 99)
	case 's':
		return strconv.FormatInt(g.Int64N(5e9), 10)
	case 'z':
		return g.pick(list(`Z  z  +02  -0230  +02:30  +2  +023  +02:  +02:3  +99:59  +0260  UTC`))
	case 'Z':
		return g.pick([]string{"", "Z", "UTC", "Europe/Paris", ".250Z", "+02:00"})
	case 'n', 't':
		return g.pick([]string{"", " ", "\t\n"})
	case '%':
		return "%"
	}
	return number(0, 62)
}

func (g *generator) garble(text string) string {
	runes := []rune(text)
	at := g.IntN(len(runes) + 1)
	switch g.IntN(8) {
	case 0:
		return strings.ToUpper(text)
	case 1:
		return string(runes[:at]) + g.pick([]string{" ", "\t", "1", "x", "\u00a0", "\x00"}) + string(runes[at:])
	case 2:
		return string(runes[:at]) + string(runes[min(at+1, len(runes)):])
	case 3:
		return text + g.pick([]string{" ", " and more", "\n", "x"})
	}
	return text
}

// timeAndFormat returns a strftime format with seconds or a broken-down time, whose fields may be out of range.
func (g *generator) timeAndFormat() string {
	const verbs = "aAbBcCdDeFgGhHIjklmMnpPrRsStTuUVwWxXyYzZ%fqv+:"
	format := ""
	for range 1 + g.IntN(3) {
		format += g.pick([]string{"", "", "/", "é"}) + "%" + g.pick([]string{"", "", "", "-", "_", "0", "^", "#", "^#", "0_"}) +
			g.pick([]string{"", "", "", "1", "3", "12", "60"}) + g.pick([]string{"", "", "", "", "E", "O"}) + string(verbs[g.IntN(len(verbs))])
	}
	format += g.pick([]string{"", "", "", "", "%", "%5", "%E", "\x00x"})
	if g.IntN(2) == 0 {
		return pair(float64(g.Int64()>>(20+g.IntN(44)))*float64(1-2*g.IntN(2))+0.25*float64(g.IntN(2)), format)
	}
	year := []int{1900 + g.IntN(200), g.IntN(12000) - 1000}[g.IntN(2)]
	fields := []int{year, g.IntN(15) - 1, g.IntN(35) - 1, g.IntN(27) - 1, g.IntN(63) - 1, g.IntN(63) - 1, g.IntN(9), g.IntN(369) - 1}
	return pair(fields[:min(8, 6+g.IntN(20))], format)
}
