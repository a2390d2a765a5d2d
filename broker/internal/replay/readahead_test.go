package replay

import (
	"testing"
	"testing/synctest"
	"time"
)

const (
	fullSegment = 256 << 20
	crowdMisses = fullSegment / bytesPerMiss
)

func segment(n uint64) Region { return Region{Group: 1, Class: 7, Segment: n, Stream: 7} }

func TestLoneShardIsNotReadAhead(t *testing.T) {
	var rs regions
	for n := range uint64(3 * maxRegions) {
		if finish, running := rs.note(segment(n), fullSegment, 256, 256); finish != nil || running != nil || rs.endsWindow(segment(n+1), int(n)) {
			t.Fatalf("segment %d is read ahead, or ends the call", n)
		}
	}
	if len(rs.of) > maxRegions {
		t.Errorf("%d regions are remembered", len(rs.of))
	}
}

func TestReadersTravelTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rs regions
		if finish, _ := rs.note(segment(1), fullSegment, crowdMisses, 0); finish != nil {
			t.Fatal("cached data is read ahead")
		}
		finish, _ := rs.note(segment(1), fullSegment, crowdMisses, crowdMisses)
		again, running := rs.note(segment(1), fullSegment, 1, 1)
		if finish == nil || again != nil || running == nil {
			t.Fatal("one call must read ahead, and the next wait for it")
		}
		if !rs.endsWindow(segment(1), 1) {
			t.Error("a call that has records waits for a read-ahead")
		}
		finish()
		<-running
		if again, _ := rs.note(segment(1), fullSegment, crowdMisses, 1); again != nil {
			t.Error("one miss repeats the read-ahead")
		}
		if rs.endsWindow(segment(2), 1) || !rs.endsWindow(segment(2), windowRegions) {
			t.Error("the window has the wrong length")
		}
		if finish, _ = rs.note(segment(2), fullSegment, 1, 1); finish == nil {
			t.Fatal("the next segment is not read ahead at its first miss")
		}
		finish()
		rs.note(segment(2), fullSegment, crowdMisses, 0)
		time.Sleep(regionLife + 1)
		if finish, _ := rs.note(segment(3), fullSegment, 1, 1); finish != nil {
			t.Error("a replay that is over causes read-ahead")
		}
	})
}
