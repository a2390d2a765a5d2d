package shardlog

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

func TestMirrorCommandsAreWhatTheFormatSays(t *testing.T) {
	mark := shardstate.CopiedBlock{Block: 1, After: 2, First: 3, Last: mirror.Place{Position: 4, ArrivedMs: 5, Number: "6"}}
	for _, s := range []sample{
		{Append{Copied: []shardstate.CopiedBlock{mark}}, "011103ac0201" + "01020304050136"},
		{SetRole{shardstate.RoleChange{State: mirror.Stopped, Epoch: 3, Floor: 4}, []stream.ShardID{id(1)}}, "011203ac02" + "020304" + "010701"},
		{RejoinShards{Epoch: 3, Shards: []stream.ShardID{id(1)}}, "015103ac02" + "03" + "010701"},
	} {
		b := Encode(nil, Stamp{Term: 3, Ms: 300}, s.command)
		if _, c, err := Decode(b); hex.EncodeToString(b) != s.want || !reflect.DeepEqual(c, s.command) {
			t.Errorf("%x, want %s; it decodes as %+v, %v", b, s.want, c, err)
		}
	}
}

func TestLateRoleChangesHaveNoEffect(t *testing.T) {
	s := ShardLife{Phase: Open}
	for _, c := range []shardstate.RoleChange{{State: mirror.Writable, Epoch: 2}, {State: mirror.Stopped, Epoch: 1}, {State: mirror.Copying, Epoch: 3}} {
		if floor := c.Apply(&s); floor != 0 || s.Mirror.Rejects(nil) != nil {
			t.Errorf("after %+v the shard is %+v, with floor %d", c, s.Mirror, floor)
		}
	}
}
