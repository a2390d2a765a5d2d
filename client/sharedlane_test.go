package client

import (
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

func TestPutsFillAMessageBeforeChangingConnection(t *testing.T) {
	for size, want := range map[int][]int{
		sharedBytes/3 + 1: {0, 0, 0, 1, 1, 1, 0},
		2 * sharedBytes:   {0, 1, 0, 1},
	} {
		e := &endpoint{lanes: []*lane{{}, {}}}
		var got []int
		for range want {
			got = append(got, slices.Index(e.lanes, e.sharedLane(size, e.next())))
		}
		if !slices.Equal(got, want) {
			t.Errorf("puts of %d bytes used lanes %v, want %v", size, got, want)
		}
	}
}

func TestPutsDoNotGatherOnALostConnection(t *testing.T) {
	lost, err := grpc.NewClient("passthrough:///never-dialed", grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err == nil {
		err = lost.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	e := &endpoint{lanes: []*lane{{conn: lost}, {}}}
	if e.sharedLane(1, e.lanes[1]) != e.lanes[1] {
		t.Error("the put was sent to the lost connection")
	}
}
