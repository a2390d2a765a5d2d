package broker

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/stream"
)

// The alarm must be there when the change returns, because a running reader then skips the records at once.
func TestShorterRetentionReportsOvertakenReaders(t *testing.T) {
	withUndo(t, Config{}, func(t *testing.T, u *undoing) {
		createGroup := func(name string, from stream.From) { u.must(u.CreateConsumerGroup(t.Context(), "s", name, from)) }
		wantOvertaken := func(when string, want ...string) {
			t.Helper()
			var got []string
			for _, c := range u.cluster.Health().Conditions() {
				if c.Kind == health.ExpiredUnread {
					got = append(got, c.Subject)
				}
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Fatalf("%s, the overtaken readers are %q, want %q", when, got, want)
			}
		}
		u.retain(96)
		u.pass(24 * time.Hour)
		u.put("s", "k", "old")
		createGroup("behind", stream.From{Kind: stream.TrimHorizon})
		u.pass(30 * time.Hour)
		createGroup("ahead", stream.From{Kind: stream.Latest})
		u.put("s", "k", "new")

		u.retain(48)
		wantOvertaken("after a cut that removes nothing")

		u.Caps().AddReaders(func(ctx context.Context) ([]caps.Reader, error) {
			<-ctx.Done()
			return []caps.Reader{{Name: "application", Stream: u.id.Stream, CreatedMs: 1}}, ctx.Err()
		})
		began := time.Now()
		u.retain(24)
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("a service that cannot list all its readers delayed the change by %v", took)
		}
		wantOvertaken("after a cut that removes a record", "application on s", "consumer group behind on s")
	})
}
