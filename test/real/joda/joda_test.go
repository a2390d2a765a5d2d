//go:build real

package joda

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lib/joda"
)

// ask sends requests to Oracle.java and returns its responses.
func ask(t *testing.T, requests []string) []string {
	t.Helper()
	jars := filepath.Join("..", "..", "..", "bin", "real", "joda")
	if _, err := os.Stat(filepath.Join(jars, "pom.xml")); err != nil {
		t.Fatal("Joda-Time is not installed: run test/real/joda/install.sh")
	}
	cmd := exec.CommandContext(t.Context(), "java", "-cp", filepath.Join(jars, "*"), "-Duser.timezone=UTC", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "Oracle.java")
	cmd.Stdin, cmd.Stderr = strings.NewReader(strings.Join(requests, "\n")+"\n"), os.Stderr
	out, err := cmd.Output()
	responses := strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
	if err != nil || len(responses) != len(requests) {
		t.Fatalf("%d responses to %d requests: %v", len(responses), len(requests), err)
	}
	return responses
}

func pick(r *rand.Rand, choices ...string) string { return choices[r.IntN(len(choices))] }

// usualPattern is a date, a time and a zone in forms that people use.
func usualPattern(r *rand.Rand) string {
	return pick(r, "", "", "", "EEE, ", "EEEE ") +
		pick(r, "yyyy-MM-dd", "yyyyMMdd", "yyMMdd", "M/d/yy", "dd.MM.YYYY", "dd/MMM/yyyy", "MMMM d, y", "MMM dd", "xxxx-'W'ww-e", "yyyyDDD", "YYYY-MM-DD", "yyyy年M月d日") +
		pick(r, "", " ", "'T'", ":", " 'at' ") +
		pick(r, "", "HH:mm:ss", "HHmmss", "HHmmssSSS", "H:m", "hh:mm:ss a", "hh:mm", "kk:mm", "K:mma", "HH:mm:ss.SSS", "HH:mm:ss,S", "HH:mm:ss.SSSSSS") +
		pick(r, "", "", "Z", "ZZ", " Z", " z", " ZZZ", "'Z'", "'['ZZZ']'")
}

// oddPattern is any sequence of letters and literals, valid or not.
func oddPattern(r *rand.Rand) string {
	const letters = "GCYxweEyyyDMMddaKhHHkmmssSzZ"
	var b strings.Builder
	for range 1 + r.IntN(7) {
		b.WriteString(strings.Repeat(string(letters[r.IntN(len(letters))]), 1+r.IntN(4)))
		b.WriteString(pick(r, "", "", "", "-", " ", " ", ":", "/", ".", "'T'", "''", "'o''c'", "1", "é"))
		if r.IntN(100) == 0 {
			b.WriteString(pick(r, "X", "n", "'", "u", "T"))
		}
	}
	if b.String() == "zzzz" { // Joda rejects zzzz for parsing, except by accident as the whole pattern
		return oddPattern(r)
	}
	return b.String()
}

// instant is often close to a change of year or of daylight saving time.
func instant(r *rand.Rand) int64 {
	y := 1971 + r.IntN(53)
	start, span := time.Date(y, 1, 1, 0, 0, 0, 0, time.UTC), 366*24*time.Hour
	switch r.IntN(4) {
	case 0:
		start, span = start.AddDate(0, 0, -4), 8*24*time.Hour
	case 1:
		start, span = time.Date(2021, 11, 7, 4, 0, 0, 0, time.UTC), 8*time.Hour
	case 2:
		start, span = time.Date(2021, 3, 14, 0, 0, 0, 0, time.UTC), 12*time.Hour
	}
	return start.UnixMilli() + r.Int64N(span.Milliseconds())
}

func mutate(r *rand.Rand, text string) string {
	runes := []rune(text)
	if len(runes) == 0 {
		return text
	}
	at := r.IntN(len(runes))
	before, after := string(runes[:at]), string(runes[at+1:])
	switch r.IntN(6) {
	case 0:
		return before + after
	case 1:
		return before + pick(r, "0", "1", "9", " ", "-", "+", ":", "Z") + string(runes[at:])
	case 2:
		return pick(r, strings.ToUpper(text), strings.ToLower(text), before, strings.Replace(text, "UTC", "PST", 1))
	}
	return before + strconv.Itoa(r.IntN(10)) + after
}

func ours(pattern, text string) string {
	p, err := joda.Compile(pattern)
	if err != nil {
		return "invalid pattern"
	}
	at, ok := p.Parse(text)
	if !ok {
		return "no match"
	}
	return strconv.FormatInt(at.UnixMilli(), 10)
}

// unusable reports whether a response is a failure, or a time that conversion rejects because
// its year is not 1 to 9999.
func unusable(response string) bool {
	ms, err := strconv.ParseInt(response, 10, 64)
	y := time.UnixMilli(ms).UTC().Year()
	return response == "no match" || err == nil && (y < 1 || y > 9999)
}

func TestSameAsJoda(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var patterns, prints, parses []string
	for range 20_000 {
		for _, pattern := range []string{usualPattern(r), oddPattern(r)} {
			zone := pick(r, "UTC", "UTC", "America/Los_Angeles", "America/New_York", "Europe/Paris", "Asia/Kolkata", "America/Argentina/Buenos_Aires", "Etc/GMT+5")
			patterns, prints = append(patterns, pattern), append(prints, fmt.Sprintf("print\t%s\t%d\t%s", pattern, instant(r), zone))
		}
	}
	for i, text := range ask(t, prints) {
		for _, text := range []string{text, mutate(r, text), mutate(r, mutate(r, text))} {
			parses = append(parses, "parse\t"+patterns[i]+"\t"+text)
		}
	}
	times, wrong := 0, 0
	for i, want := range ask(t, parses) {
		request := strings.Split(parses[i], "\t")
		got := ours(request[1], request[2])
		if _, err := strconv.ParseInt(want, 10, 64); err == nil {
			times++
		}
		if got == want || unusable(got) && unusable(want) {
			continue
		}
		if wrong++; wrong <= 30 {
			t.Errorf("pattern %q, text %q: got %s, Joda has %s", request[1], request[2], got, want)
		}
	}
	t.Logf("%d inputs, %d of them times, %d differences", len(parses), times, wrong)
	if times < len(parses)/4 {
		t.Errorf("only %d of %d inputs are times: the generator is broken", times, len(parses))
	}
}
