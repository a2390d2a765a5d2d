package throttle

import (
	"testing"
	"time"
)

func TestReaderThatLeavesIsNotBehind(t *testing.T) {
	rt := &shardState{}
	rt.readBehind(7000, time.Hour)
	if ms := rt.behindMs(time.Hour + readerGone); ms != 7000 {
		t.Errorf("a reader is %d ms behind", ms)
	}
	if ms := rt.behindMs(time.Hour + readerGone + 1); ms != 0 {
		t.Errorf("one that has left is %d ms behind", ms)
	}
}
