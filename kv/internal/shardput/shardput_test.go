package shardput

import (
	"context"
	"testing"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// ageRecorder is a stream that accepts any put.
type ageRecorder struct {
	Streams

	age time.Duration
}

func (r *ageRecorder) PutOnce(_ context.Context, _ string, once stream.Once, _ []stream.Record) (stream.Position, error) {
	r.age = once.Age
	return 1, nil
}

// A leader that was suspended after recording a batch must not send it as new: its successor may
// have delivered it so long ago that the shard has forgotten.
func TestADelayedFirstPutIsNotNew(t *testing.T) {
	for delay, want := range map[time.Duration]time.Duration{time.Second: 0, 2 * time.Hour: 2 * time.Hour} {
		var to ageRecorder
		_, err := (&Delivery{}).send(t.Context(), Put{Streams: &to, Elapsed: func() time.Duration { return delay }})
		if err != nil || to.age != want {
			t.Errorf("after %v the put had the age %v, want %v: %v", delay, to.age, want, err)
		}
	}
}
