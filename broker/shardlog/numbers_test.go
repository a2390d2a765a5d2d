package shardlog

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
)

// releasedNumbers is in the logs of running clusters. Add to it; never change it.
var releasedNumbers = map[kind]string{
	1: "Append", 2: "Prepare", 3: "OpenShards", 4: "CloseShards", 5: "SetRetention", 6: "DeleteShards",
	7: "Purge", 8: "Trim", 9: "Configure", 10: "Raise", 11: "SetSealing", 12: "Tier", 13: "Expire",
	14: "FenceShards", 15: "AdoptShards", 16: "RetireSpans", 17: "Append", 18: "SetRole", 19: "Append",
	20: "KeepGroup", 21: "DropGroups", 22: "LeaseShards", 23: "SaveCheckpoints",
	24: "MoveCheckpoints", 25: "DropCheckpoints", 26: "MoveCheckpoints", 27: "DropCheckpoints", 28: "SetGroupFilter",
	80: "KeepShards", 81: "RejoinShards",
}

func TestCommandNumbersArePinned(t *testing.T) {
	t.Parallel()
	doc, err := os.ReadFile("../../docs/internals/formats/shardlog.md")
	if err != nil {
		t.Fatal(err)
	}
	for number := range 256 {
		var name string
		if c := decodeBody(newReader(nil), kind(number)); c != nil {
			name = reflect.TypeOf(c).Name()
		}
		if want := releasedNumbers[kind(number)]; name != want {
			t.Errorf("command %d is %q, want %q", number, name, want)
		}
		if name != "" && !strings.Contains(string(doc), fmt.Sprintf("\n| %d | %s", number, name)) {
			t.Errorf("docs/internals/formats/shardlog.md does not list %s as command %d", name, number)
		}
	}
}
