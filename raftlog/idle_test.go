package raftlog

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyRepeatedMessagesOfAQuietLogAreHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newIdlePacer(time.Minute)
		check := func(what, follower string, commit uint64, want time.Duration) {
			begun := time.Now()
			if p.Hold(follower, commit, nil); time.Since(begun) != want {
				t.Errorf("%s: held for %v, want %v", what, time.Since(begun), want)
			}
		}
		p.Grew()
		p.Accepted("a", 7)
		check("soon after an entry", "a", 7, 0)
		time.Sleep(quietAfter)
		check("a new commit index", "a", 8, 0)
		check("another follower", "b", 7, 0)
		check("a repetition", "a", 7, time.Minute)
		time.AfterFunc(time.Second, p.Grew)
		check("an entry arrives", "a", 7, time.Second)
	})
}
