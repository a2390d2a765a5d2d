package coalesce

import (
	"math"
	"testing"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// The state machine would refuse these, too, but only after they were stored on all replicas; and those of
// another class for ever.
func TestWhatAShardTookIsForgottenWhenItChanges(t *testing.T) {
	one := []stream.ShardID{shard(0)}
	for name, c := range map[string]struct {
		command shardlog.Command
		taken   bool
	}{
		"closed":        {shardlog.CloseShards{Shards: one}, false},
		"deleted":       {shardlog.DeleteShards{Shards: one}, false},
		"encrypted":     {shardlog.SetSealing{Shards: one, Sealing: shardlog.Sealing{Key: 1}}, false},
		"another class": {shardlog.SetRetention{Shards: one, Hours: 100}, true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, Config{}, func(r *rig) {
				r.want(r.start(r.Context(), batch(0, "a", 1, 10), batch(1, "b", 1, 10)), "s", "s")
				r.do(c.command)
				p := r.start(r.Context(), batch(1, "c", 1, 10), batch(0, "d", 1, 10))
				r.idle()
				log := r.log()
				taken, proposed := p.results[1].Spans[0].Err == nil, log[len(log)-1].records() == 2
				if taken != c.taken || proposed != c.taken {
					r.Errorf("taken: %v, proposed: %v", taken, proposed)
				}
			})
		})
	}
}

func TestTakersKnowOnlyWhatTheyWereTold(t *testing.T) {
	indexes := []uint32{0, 1, 63, 64, maxTakersSpan - 1, maxTakersSpan, maxTakersSpan + 1, math.MaxUint32}
	for _, told := range indexes {
		all := takers{}
		var state shardlog.ShardState
		state.ID = shard(told)
		all.add(&state, 3)
		for _, asked := range indexes {
			if _, known := all.class(shard(asked), 3); known != (asked == told) {
				t.Errorf("told of %d, it knows %d: %v", told, asked, known)
			}
		}
		if _, known := all.class(shard(told), 2); known {
			t.Errorf("it knows %d with another key", told)
		}
	}
}
