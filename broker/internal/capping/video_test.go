package capping

import "testing"

func TestVideoLeavesRoomOnTheDisk(t *testing.T) {
	for total, kept := range map[uint64]int64{20 << 30: 1 << 30, 10 << 40: 4 << 30} {
		if roomForVideo(0, total, kept, nil) || !roomForVideo(0, total, kept+1, nil) {
			t.Errorf("on a disk of %d bytes, video does not stop at %d spare bytes", total, kept)
		}
	}
}
