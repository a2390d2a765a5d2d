package kv_test

import (
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/kv/internal/slots"
)

func TestGoldenTable(t *testing.T) {
	table, command := slots.InitialTable(10, 4).Next(300, slots.Route{Slot: 1, Group: 17})
	want := make([]byte, 4105)
	copy(want, []byte{1, 0, 0, 0, 0, 0, 0, 1, 44, 0, 0, 0, 0, 0, 0, 0, 17})
	if !reflect.DeepEqual(command, &metadata.Reroute{Document: metadata.SetDocument{Name: "kv/routes", Value: want}}) {
		t.Errorf("got %+v", command)
	}
	if table.Epoch() != 300 || table.Group(1) != 17 || table.Group(1023) != 13 {
		t.Errorf("got epoch %d and the groups %d and %d", table.Epoch(), table.Group(1), table.Group(1023))
	}
}
