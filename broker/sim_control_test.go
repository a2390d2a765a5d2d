package broker

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Streams that come and go.
var simFleeting = []string{"fleeting", "passing"}

// simHistory is what clients have asked and heard of the streams that come and go.
type simHistory struct {
	mu    sync.Mutex
	clock int64
	done  map[string][]porcupine.Operation
}

func (h *simHistory) tick() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock++
	return h.clock
}

func (h *simHistory) note(name string, ask simAsk, answer simAnswer, call int64) {
	back := h.tick()
	h.mu.Lock()
	defer h.mu.Unlock()
	if answer.kind == answerUnknown {
		if ask.kind == askDescribe || ask.kind == askList {
			return
		}
		back = math.MaxInt64
	}
	if h.done == nil {
		h.done = map[string][]porcupine.Operation{}
	}
	h.done[name] = append(h.done[name], porcupine.Operation{Input: ask, Output: answer, Call: call, Return: back})
}

// come creates, changes, describes and deletes streams until the world is calm.
func (w *simWorld) come() {
	rng := w.rand()
	seen := map[string][]ShardInfo{} // what was last heard of each
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(2 * time.Second))))
		v, b := w.someone(rng)
		if b == nil {
			continue
		}
		name := simFleeting[rng.IntN(len(simFleeting))]
		ask := someAsk(rng, seen[name])
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		call := w.history.tick()
		answer, shards, heard := askFor(ctx, b, name, ask)
		cancel()
		if v.dead.Load() {
			answer, heard = simAnswer{kind: answerUnknown}, true
		}
		if heard {
			w.history.note(name, ask, answer, call)
		}
		if shards != nil {
			seen[name] = shards
		}
	}
}

// someAsk makes something to ask for, which fits the shards that were seen, if they
// are still there.
func someAsk(rng *rand.Rand, seen []ShardInfo) simAsk {
	ask := simAsk{kind: askKind(rng.IntN(int(asks))), count: 1 + rng.IntN(3), hours: 24 + rng.IntN(3)}
	if len(seen) > 0 {
		i := rng.IntN(len(seen))
		some := seen[i]
		ask.shard = some.ID.Index
		ask.at = stream.HashKey{Hi: some.Range.Start.Hi/2 + some.Range.End.Hi/2 + 1}
		ask.adjacent = seen[rng.IntN(len(seen))].ID.Index
		for _, other := range seen {
			if other.Range.Start == some.Range.End.Next() {
				ask.adjacent = other.ID.Index
			}
		}
	}
	return ask
}

// askFor asks a node; heard is false if nothing was done and nothing learned.
func askFor(ctx context.Context, b *Broker, name string, ask simAsk) (answer simAnswer, shards []ShardInfo, heard bool) {
	var err error
	switch ask.kind {
	case askCreate:
		err = b.CreateStream(ctx, StreamSpec{Name: name, Shards: ask.count})
	case askDelete:
		err = b.DeleteStream(ctx, name, false)
	case askDescribe: // by who leads: without a leader others tell what they know
		var info StreamInfo
		if info, err = b.DescribeStreamSummary(ctx, name); info.Stale {
			err = cluster.ErrStaleMetadata
		}
		answer = simAnswer{status: info.Status, hours: info.RetentionHours, count: info.OpenShards}
	case askList:
		if shards, _, err = b.ListShards(ctx, name, ShardFilter{Kind: FilterAtLatest}, -1, 1000); len(shards) > 0 && shards[0].Stale {
			shards, err = nil, cluster.ErrStaleMetadata
		}
		answer.open = describeShards(shards)
	case askSplit:
		err = b.SplitShard(ctx, name, stream.ShardName(ask.shard), ask.at)
	case askMerge:
		err = b.MergeShards(ctx, name, stream.ShardName(ask.shard), stream.ShardName(ask.adjacent))
	case askScale:
		answer.count, err = b.UpdateShardCount(ctx, name, ask.count)
	case askRetain:
		err = b.SetRetention(ctx, name, ask.hours, RetentionSet)
	}
	if err == nil {
		return answer, shards, true
	}
	kind, heard := map[stream.Code]answerKind{
		stream.CodeNotFound: answerNotFound, stream.CodeInUse: answerInUse, stream.CodeInvalidArgument: answerRefused,
		stream.CodeUnknownOutcome: answerUnknown,
	}[stream.CodeOf(err)]
	return simAnswer{kind: kind}, nil, heard
}

// check wants an order of everything that was asked for in which all answers are
// right, and counts the streams of which it was told in time that there is one. It is
// called outside the simulated time.
func (h *simHistory) check() (ordered int, err error) {
	for name, ops := range h.done {
		switch porcupine.CheckOperationsTimeout(simStreamModel.ToModel(), ops, 20*time.Second) {
		case porcupine.Ok:
			ordered++
		case porcupine.Illegal:
			return ordered, fmt.Errorf("what was answered about stream %s fits no order:%s", name, told(ops))
		}
	}
	return ordered, nil
}

// told is a history to read, a line for each call.
func told(ops []porcupine.Operation) string {
	var text strings.Builder
	for _, op := range ops {
		fmt.Fprintf(&text, "\n%d to %d: %+v: %+v", op.Call, op.Return, op.Input, op.Output)
	}
	return text.String()
}

func (h *simHistory) asked() (n int) {
	for _, ops := range h.done {
		n += len(ops)
	}
	return n
}

// The model must be able to say no.
func TestStreamModel(t *testing.T) {
	clock := int64(0)
	op := func(ask simAsk, answer simAnswer) porcupine.Operation {
		clock += 2
		back := clock + 1
		if answer.kind == answerUnknown {
			back = math.MaxInt64
		}
		return porcupine.Operation{Input: ask, Output: answer, Call: clock, Return: back}
	}
	halves := stream.EvenRanges(2)
	one, two := describeShards([]ShardInfo{{Range: stream.EvenRanges(1)[0]}}), describeShards([]ShardInfo{
		{ID: stream.ShardID{Index: 1}, Range: halves[0]}, {ID: stream.ShardID{Index: 2}, Range: halves[1]},
	})
	done, unknown, absent := simAnswer{}, simAnswer{kind: answerUnknown}, simAnswer{kind: answerNotFound}
	create, remove, look, list := simAsk{kind: askCreate, count: 1}, simAsk{kind: askDelete}, simAsk{kind: askDescribe}, simAsk{kind: askList}
	split, scale, retain := simAsk{kind: askSplit, at: halves[1].Start}, simAsk{kind: askScale, count: 2}, simAsk{kind: askRetain, hours: 30}
	active := simAnswer{status: StatusActive, hours: 24, count: 1}
	longer := simAnswer{status: StatusActive, hours: 30, count: 1}
	for name, c := range map[string]struct {
		legal bool
		ops   []porcupine.Operation
	}{
		"life":            {true, []porcupine.Operation{op(create, done), op(look, active), op(remove, done), op(look, absent), op(create, done)}},
		"unknown":         {true, []porcupine.Operation{op(create, unknown), op(look, absent), op(look, active)}},
		"lost":            {false, []porcupine.Operation{op(create, done), op(look, absent)}},
		"stale":           {false, []porcupine.Operation{op(create, unknown), op(look, active), op(look, absent)}},
		"twice":           {false, []porcupine.Operation{op(create, done), op(create, done)}},
		"split":           {true, []porcupine.Operation{op(create, done), op(split, done), op(list, simAnswer{open: one}), op(list, simAnswer{open: two})}},
		"split, and back": {false, []porcupine.Operation{op(create, done), op(split, done), op(list, simAnswer{open: two}), op(list, simAnswer{open: one})}},
		"never split":     {false, []porcupine.Operation{op(create, done), op(list, simAnswer{open: two})}},
		"scaled":          {true, []porcupine.Operation{op(create, done), op(scale, simAnswer{count: 1}), op(list, simAnswer{open: two}), op(split, simAnswer{kind: answerRefused})}},
		"scaled from two": {false, []porcupine.Operation{op(create, done), op(scale, simAnswer{count: 2})}},
		"merge of a closed shard and one that never was": {true, []porcupine.Operation{
			op(create, done), op(split, done), op(list, simAnswer{open: two}), op(simAsk{kind: askMerge, adjacent: 9}, simAnswer{kind: answerRefused}),
		}},
		"longer":             {true, []porcupine.Operation{op(create, done), op(retain, done), op(look, longer)}},
		"longer, and before": {false, []porcupine.Operation{op(create, done), op(retain, done), op(look, longer), op(look, active)}},
	} {
		if got := porcupine.CheckOperations(simStreamModel.ToModel(), c.ops); got != c.legal {
			t.Errorf("%s: legal is %v", name, got)
		}
	}
}
