//go:build real

package expr

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
)

// comparer collects requests for testdata/Oracle.java, and our responses to them.
type comparer struct {
	*rand.Rand
	requests, ours []string
}

func (c *comparer) pick(choices ...string) string { return choices[c.IntN(len(choices))] }

func (c *comparer) add(e *Expr, request ...string) string {
	result := "error"
	if v, err := Compile(e)(nil); err == nil {
		result = string(cast.AppendText(nil, v, e.Type))
	}
	c.requests = append(c.requests, strings.ReplaceAll(strings.Join(request, "\t"), "\n", "~"))
	c.ours = append(c.ours, strings.ReplaceAll(result, "\n", "~"))
	return result
}

// regex has no capturing groups, since Java keeps captures from abandoned attempts at nested ones.
func (c *comparer) regex(depth int) (s string) {
	for range 1 + c.IntN(3) {
		if c.IntN(6) == 0 {
			s += c.pick("^", "$", `\b`, `\B`, `\Z`, "(?<=a|b.)", "(?<!b{1,2})", "(?i)", "(?s)", "(?m)", "|")
		}
		atom := c.pick("a", "b", "A", ".", "[^a]", `\w`, `\s`, `[\w&&[^b]]`, `\p{L}`, "€", `\Qa\E`)
		if depth > 0 && c.IntN(3) == 0 {
			atom = c.pick("(?:", "(?:", "(?>", "(?=", "(?!", "(?i:") + c.regex(depth-1) + ")"
		}
		s += atom + c.pick("", "", "", "", "*", "+", "?", "*?", "+?", "??", "*+", "?+", "{2}", "{0,2}", "{1,3}?")
	}
	return s
}

func (c *comparer) addRegex() {
	pattern, text := "("+c.regex(2)+")"+c.pick("", `\1`, c.regex(0)), ""
	for range c.IntN(9) {
		text += c.pick("a", "a", "b", "A", " ", "€", "\n")
	}
	c.add(call("REGEX_REPLACE", Text(text), Text(pattern), Text("<$0,$1>")), "replace", text, pattern, "<$0,$1>")
}

func (c *comparer) addDates() {
	ms := strconv.FormatInt(c.Int64N(4e12)-1e12, 10)
	format := func(pattern string) string {
		return c.add(call("TIMESTAMP_TO_CHAR", Text(pattern), call("TO_TIMESTAMP", number(ms))), "format", pattern, ms)
	}
	pattern := "X"
	for _, letter := range "GyYMLwWDdFEuaHkKhmsSzZ" {
		pattern += strings.Repeat(string(letter), 1+c.IntN(5)) + c.pick("", " ", "''", "'T'")
	}
	format(pattern)
	pattern = c.pick("yyyy-MM-dd", "yyyyMMdd", "EEE, d MMM y", "MMMM d", "y D", "YYYY ww u", "y M W E", "y M F E", "y-M") +
		c.pick("", " HH:mm:ss.SSS", "'T'HHmmss", " h:m a", " hh:mm", " k s.S", " Ka")
	text := format(pattern) + c.pick(" +0200", " -0930", " GMT+5:30", " UTC", " GMT and more", " ?")
	c.add(call("UNIX_TIMESTAMP", call("CHAR_TO_TIMESTAMP", Text(pattern+" z"), Text(text))), "parse", pattern+" z", text)
}

// exponential is part of the one generated pattern that exceeds our limit on steps. Java has no limit.
const exponential = `(?<!b{1,2})\p{L}{0,2}(?:\p{L}?){0,2})+`

// TestAgainstJava compares regular expressions and date patterns with those of the installed JDK.
func TestAgainstJava(t *testing.T) {
	c := comparer{Rand: rand.New(rand.NewPCG(1, 6))}
	for range 50_000 {
		c.addRegex()
	}
	for range 5000 {
		c.addDates()
	}
	cmd := exec.CommandContext(t.Context(), "java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "testdata/Oracle.java")
	cmd.Stdin, cmd.Stderr = strings.NewReader(strings.Join(c.requests, "\n")), os.Stderr
	out, err := cmd.Output()
	responses := strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
	if err != nil || len(responses) != len(c.requests) {
		t.Fatalf("%d responses to %d requests: %v", len(responses), len(c.requests), err)
	}
	for i, want := range responses {
		if c.ours[i] == "error" && strings.Contains(c.requests[i], exponential) {
			continue
		}
		if c.ours[i] != want {
			t.Errorf("%q: got %q, Java gives %q", c.requests[i], c.ours[i], want)
		}
	}
}
