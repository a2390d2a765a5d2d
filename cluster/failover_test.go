package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/raftlog"
)

// stubborn is a group that is led here until its lead was offered so often.
type stubborn struct {
	offers int
	voters int
}

func (s *stubborn) Leadership() (leads bool, term uint64) { return s.offers > 0, 1 }

func (s *stubborn) Members() []raftlog.Member {
	members := make([]raftlog.Member, s.voters)
	for i := range members {
		members[i] = raftlog.Member{Node: fmt.Sprint(i), Voter: true}
	}
	return members
}

func (s *stubborn) Transfer(context.Context, string) error {
	if s.offers--; s.offers > 0 {
		return errors.New("declined")
	}
	return nil
}

// A node that stops offers what it leads until it is taken, or nobody is there who
// could, or its time is over.
func TestHandOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		b := &Cluster{cfg: Config{Self: metadata.Node{ID: "0"}}}
		for what, c := range map[string]struct {
			g    stubborn
			left int
			ok   bool
		}{
			"it is taken at once":      {stubborn{1, 3}, 0, true},
			"it is declined at first":  {stubborn{5, 3}, 0, true},
			"there is nobody to offer": {stubborn{1, 1}, 1, true},
		} {
			if err := b.handOver(ctx, &c.g); (err == nil) != c.ok || c.g.offers != c.left {
				t.Errorf("%s: %v, %d offers are left", what, err, c.g.offers)
			}
		}
		if err := b.handOver(ctx, &stubborn{1 << 30, 3}); err == nil {
			t.Error("it was never taken")
		}

		ended := map[string]bool{"1": true}
		b.deps.Exited = func(_ context.Context, node string) bool { return ended[node] }
		g := &stubborn{2, 3}
		if err := b.handOver(t.Context(), g); err != nil || g.offers != 0 {
			t.Errorf("with one of two: %v, %d offers are left", err, g.offers)
		}
		ended["2"] = true
		g = &stubborn{2, 3}
		if err := b.handOver(t.Context(), g); err != nil || g.offers != 2 {
			t.Errorf("with nobody: %v, %d offers are left", err, g.offers)
		}
	})
}
