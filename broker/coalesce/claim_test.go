package coalesce

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/internal/attempts"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/stream"
)

// note starts a Note under a new claim.
func (r *rig) note(ctx context.Context, id uint64) <-chan error {
	claim, err := r.c.Claim(ctx, attempts.Head{ID: invocation.ID{Lo: id}, Nonce: 1, Attempt: 2})
	if err != nil {
		r.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- claim.Note(ctx) }()
	synctest.Wait()
	return done
}

func TestNotesShareAnEntryWithAppends(t *testing.T) {
	bubble(t, Config{InFlight: 1}, func(r *rig) {
		r.holding(true)
		notes := []<-chan error{r.note(r.Context(), 0)}
		var puts []*pending
		for id := range uint64(20) {
			notes, puts = append(notes, r.note(r.Context(), id+1)), append(puts, r.start(r.Context(), batch(0, "a", 1, 10)))
		}
		if log := r.log(); len(log) != 1 || len(log[0].rows) != 0 || len(notes[0]) != 0 {
			r.Fatalf("a lone note took %d entries, and %d notes are answered before they are stored", len(log), len(notes[0]))
		}
		r.release(1)
		time.Sleep(maxLinger)
		if log := r.log(); len(log) != 1 || log[0].records() != 20 {
			r.Fatalf("20 notes and 20 appends took %d entries", len(log))
		}
		r.release(1)
		for _, p := range puts {
			r.stored(p)
		}
		for _, done := range notes {
			if err := <-done; err != nil {
				r.Fatal(err)
			}
		}
	})
}

func TestNoteFailsUnlessItIsStored(t *testing.T) {
	bubble(t, Config{InFlight: 1}, func(r *rig) {
		r.holding(true)
		sent, waiting := r.note(r.Context(), 1), r.note(r.Context(), 2)
		r.lose(context.DeadlineExceeded)
		wantCode(r.T, <-sent, stream.CodeUnknownOutcome)
		if err := <-waiting; err == nil {
			r.Fatal("a note succeeded although its entry was never proposed")
		}
	})
}
