package logsink

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestNilSinksDiscard(t *testing.T) {
	var got []Entry
	keep := Func(func(e Entry) { got = append(got, e) })
	Printf(nil, "arn", "lost")
	Printf(Tee(keep, nil, keep), "arn", "%d files", 2)
	if want := (Entry{ARN: "arn", Text: "2 files", System: true}); !slices.Equal(got, []Entry{want, want}) {
		t.Errorf("got %v", got)
	}
}

func TestLinesDoNotDependOnWriteBoundaries(t *testing.T) {
	const fit = MaxLineBytes / len("€")
	output := "a\r\n\n\xff\xfe\n" + strings.Repeat("€", fit+5) + "\nunfinished"
	want := []string{"a", "", "?", strings.Repeat("€", fit), "€€€€€", "unfinished"}
	for _, size := range []int{1, 7, MaxLineBytes, len(output)} {
		var got []string
		total := 0
		l := Lines{Emit: func(text string, written int) { got, total = append(got, text), total+written }}
		for part := range slices.Chunk([]byte(output), size) {
			if n, err := l.Write(part); n != len(part) || err != nil {
				t.Fatal(n, err)
			}
		}
		l.Flush()
		l.Flush()
		if !slices.Equal(got, want) || total != len(output)-strings.Count(output, "\n") {
			t.Errorf("writes of %d bytes: got %.20q, %d bytes", size, got, total)
		}
	}
}

// A WebAssembly module can pass all its memory to one Write, which its timeout cannot interrupt.
func TestHugeWriteTakesLinearTime(t *testing.T) {
	const want = 8 << 10
	lines, began := 0, time.Now()
	l := Lines{Emit: func(string, int) { lines++ }}
	_, _ = l.Write(append(make([]byte, want*MaxLineBytes, want*MaxLineBytes+1), '\n'))
	if took := time.Since(began); lines != want || took > 10*time.Second {
		t.Errorf("%d lines in %v, want %d", lines, took, want)
	}
}
