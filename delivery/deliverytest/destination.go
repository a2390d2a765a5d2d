package deliverytest

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/stream"
)

// Mood is how a place takes what comes.
type Mood int

// The moods.
const (
	Well  Mood = iota
	Down       // it fails, and stores nothing
	Lost       // it stores, and its answers are lost
	Hangs      // it does not answer before its caller goes
)

// Sink is a place for a Destination that tests can look into.
type Sink interface {
	// Arrived is the data of the records that the place has, in the order in which they came.
	Arrived(t *testing.T) []string
	// Set has the place be in another mood from now on.
	Set(m Mood)
}

// Traits are what a Destination can do beyond what all can.
type Traits struct {
	// Once tells that a record which comes again is there once.
	Once bool
	// Poison is the data of a record that the place refuses for itself; "" if there is no such.
	Poison string
	// NoLostAnswers tells that the place can not lose them.
	NoLostAnswers bool
}

// Destination tries a Destination. open makes one of an empty place. Records are JSON objects
// with the members n, a number, and text.
func Destination(t *testing.T, traits Traits, open func(t *testing.T) (destination.Destination, Sink)) {
	t.Helper()
	for name, try := range map[string]func(*testing.T, Traits, destination.Destination, Sink){
		"batches": batches, "again": batchAgain, "down": down, "lost answer": lostAnswer, "hangs": hangs, "none": none, "cut short": recordsCutShort,
		"poison":      poison(30, func(i int) bool { return i == 0 || i == 13 || i == 14 || i == 29 }),
		"rare poison": poison(1000, func(i int) bool { return i == 617 }),
		"half poison": poison(60, func(i int) bool { return i%2 == 1 }),
	} {
		t.Run(name, func(t *testing.T) {
			d, s := open(t)
			try(t, traits, d, s)
		})
	}
}

// Records are some, with texts that are hard to carry, from number first on.
func Records(first, n int) (texts []string) {
	hard := []string{"plain", `quote " and \\ backslash`, "é ü 漢字 🙂", "line\\nfeed\\ttab", "<&>", "'; DROP TABLE x; --", ""}
	for i := range n {
		texts = append(texts, fmt.Sprintf(`{"n":%d,"text":"%s"}`, first+i, strings.ReplaceAll(hard[i%len(hard)], `"`, `\"`)))
	}
	return texts
}

// Batch is one of records with such data.
func Batch(texts []string) *destination.Batch {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\n")))
	b := &destination.Batch{ID: [16]byte(sum[:16]), Shard: "shardId-000000000000", Arrived: time.UnixMilli(1_700_000_000_000)}
	for _, text := range texts {
		b.Bytes += int64(len(text))
	}
	b.Records = func(yield func(destination.Record, error) bool) {
		for i, text := range texts {
			id := destination.ID{Sequence: stream.Sequence{CreatedSec: 1_600_000_000, Position: place(text, i), ArrivedSec: 1_700_000_000}}
			if !yield(destination.Record{ID: id, Data: []byte(text), PartitionKey: fmt.Sprint(i), ArrivedMs: 1_700_000_000_000}, nil) {
				return
			}
		}
	}
	return b
}

// place is where the stream has a record, by its number if it has one.
func place(text string, otherwise int) stream.Position {
	n := otherwise
	_, _ = fmt.Sscanf(text, `{"n":%d`, &n) // what has no number keeps its place
	return stream.Position(n + 1)
}

func deliver(t *testing.T, d destination.Destination, b *destination.Batch) ([]destination.Failure, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	return d.Deliver(ctx, b)
}

func mustArrive(t *testing.T, d destination.Destination, texts []string) {
	t.Helper()
	if failed, err := deliver(t, d, Batch(texts)); err != nil || len(failed) > 0 {
		t.Fatalf("%d records: %v, %d failed %.300v", len(texts), err, len(failed), failed)
	}
}

// mustHave checks what has arrived: all of it, and each record once if it could be told.
func mustHave(t *testing.T, once bool, s Sink, want []string) {
	t.Helper()
	got := s.Arrived(t)
	if !once {
		got = unique(got)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%d records have arrived, want %d:\n got %.500q\nwant %.500q", len(got), len(want), got, want)
	}
}

func unique(all []string) (out []string) {
	seen := map[string]bool{}
	for _, one := range all {
		if !seen[one] {
			out = append(out, one)
		}
		seen[one] = true
	}
	return out
}

func batches(t *testing.T, _ Traits, d destination.Destination, s Sink) {
	var want []string
	for _, n := range []int{1, 7, 2000} {
		texts := Records(len(want), n)
		mustArrive(t, d, texts)
		want = append(want, texts...)
	}
	mustHave(t, true, s, want)
}

func batchAgain(t *testing.T, traits Traits, d destination.Destination, s Sink) {
	texts := Records(0, 20)
	mustArrive(t, d, texts)
	mustArrive(t, d, texts)
	mustHave(t, traits.Once, s, texts)
}

// mustNotArrive delivers to a place that fails: the batch, or each record, is to come again.
func mustNotArrive(t *testing.T, d destination.Destination, texts []string) {
	t.Helper()
	failed, err := deliver(t, d, Batch(texts))
	if err == nil && len(failed) != len(texts) {
		t.Fatalf("a place that fails has taken %d of %d records", len(texts)-len(failed), len(texts))
	}
	for _, f := range failed {
		if !f.Again || f.Message == "" {
			t.Fatalf("a record is given up because the place fails: %+v", f)
		}
	}
}

func down(t *testing.T, _ Traits, d destination.Destination, s Sink) {
	texts := Records(0, 20)
	s.Set(Down)
	mustNotArrive(t, d, texts)
	s.Set(Well)
	mustHave(t, true, s, nil)
	mustArrive(t, d, texts)
	mustHave(t, true, s, texts)
}

func lostAnswer(t *testing.T, traits Traits, d destination.Destination, s Sink) {
	if traits.NoLostAnswers {
		t.Skip("answers are not lost here")
	}
	texts := Records(0, 20)
	s.Set(Lost)
	mustNotArrive(t, d, texts)
	s.Set(Well)
	mustArrive(t, d, texts)
	mustHave(t, traits.Once, s, texts)
}

func hangs(t *testing.T, _ Traits, d destination.Destination, s Sink) {
	s.Set(Hangs)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	failed, err := d.Deliver(ctx, Batch(Records(0, 3)))
	if err == nil && len(failed) != 3 {
		t.Error("a place that does not answer has taken records")
	}
	s.Set(Well)
	mustArrive(t, d, Records(3, 3))
}

// poison tries so many records, some of which the place refuses.
func poison(records int, is func(i int) bool) func(*testing.T, Traits, destination.Destination, Sink) {
	return func(t *testing.T, traits Traits, d destination.Destination, s Sink) {
		t.Helper()
		poisoned(t, traits, d, s, Records(0, records), is)
	}
}

func poisoned(t *testing.T, traits Traits, d destination.Destination, s Sink, texts []string, is func(i int) bool) {
	if traits.Poison == "" {
		t.Skip("no record is refused for itself")
	}
	bad := map[int]bool{}
	var want []string
	for i := range texts {
		if is(i) {
			texts[i], bad[i] = traits.Poison, true
		} else {
			want = append(want, texts[i])
		}
	}
	failed, err := deliver(t, d, Batch(texts))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range failed {
		i := int(f.Record.Sequence.Position) - 1
		if !bad[i] || f.Again || f.Message == "" {
			t.Errorf("record %d: %+v", i, f)
		}
		delete(bad, i)
	}
	if len(bad) > 0 {
		t.Errorf("nothing is told of %v", bad)
	}
	mustHave(t, true, s, want)
}

func none(t *testing.T, _ Traits, d destination.Destination, s Sink) {
	mustArrive(t, d, nil)
	mustHave(t, true, s, nil)
}

// Records that end with an error are not all: nothing may be told to have arrived.
func recordsCutShort(t *testing.T, _ Traits, d destination.Destination, _ Sink) {
	b := Batch(Records(0, 10))
	whole := b.Records
	b.Records = func(yield func(destination.Record, error) bool) {
		for r := range whole {
			if !yield(r, nil) {
				return
			}
		}
		yield(destination.Record{}, errCut)
	}
	if _, err := deliver(t, d, b); !errors.Is(err, errCut) {
		t.Errorf("records that end with an error: %v", err)
	}
}
