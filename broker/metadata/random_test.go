package metadata

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/runnel-io/runnel/stream"
)

// Whatever is asked for in whatever order, and wherever the operations stand,
// open shards tile the hash space, creation seconds order families, and a
// restart loads the same state. world.check runs after every command.
func TestRandomLives(t *testing.T) {
	outer := t
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(outer)
		w.t = t
		w.init(2)
		names := []string{"a", "b"}
		name := func(t *rapid.T) string { return rapid.SampledFrom(names).Draw(t, "name") }
		due := func(t *rapid.T) int64 { return w.ms + rapid.Int64Range(0, 50).Draw(t, "delay") }
		group := func(t *rapid.T) uint32 { return rapid.Uint32Range(1, 2).Draw(t, "group") }
		limits := Limits{
			Shards: 40, Creating: 2, ScalesPerDay: 5, OnDemand: 1, SwitchesPerDay: 2, RekeysPerDay: 3, Consumers: 2,
			ConsumersCommitted: 3, ConsumersCreating: 1,
		}
		t.Repeat(map[string]func(*rapid.T){
			"create": func(t *rapid.T) {
				groups := make([]uint32, rapid.IntRange(1, 6).Draw(t, "shards"))
				for i := range groups {
					groups[i] = group(t)
				}
				w.do(&CreateStream{Name: name(t), RetentionHours: 24, Groups: groups, DueMs: due(t), Limits: limits})
			},
			"delete": func(t *rapid.T) {
				w.do(&DeleteStream{Name: name(t), DueMs: due(t), EnforceConsumers: rapid.Bool().Draw(t, "enforce")})
			},
			"set": func(t *rapid.T) {
				c := rapid.SampledFrom(settingsOf(t, name(t))).Draw(t, "setting")
				c.Bound(due(t), limits)
				w.do(c)
			},
			"split": func(t *rapid.T) {
				n, i := name(t), rapid.Uint32Range(0, 30).Draw(t, "shard")
				at := stream.HashKey{Hi: rapid.Uint64().Draw(t, "hi")}
				if s, ok := w.m.Stream(n); ok {
					if sh, ok := s.Shard(i); ok && rapid.Bool().Draw(t, "middle") {
						at = sh.Range.Middle()
					}
				}
				w.do(&SplitShard{Name: n, Shard: i, At: at, Groups: [2]uint32{group(t), group(t)}, DueMs: due(t), Limits: limits})
			},
			"merge": func(t *rapid.T) {
				n := name(t)
				c := &MergeShards{Name: n, Shard: 0, Adjacent: 1, Group: group(t), DueMs: due(t)}
				if s, ok := w.m.Stream(n); ok && len(s.OpenShards()) > 1 {
					i := rapid.IntRange(0, len(s.OpenShards())-2).Draw(t, "at")
					c.Shard, c.Adjacent = s.OpenShards()[i].ID.Index, s.OpenShards()[i+1].ID.Index
				}
				w.do(c)
			},
			"scale": func(t *rapid.T) {
				w.do(&UpdateShardCount{Name: name(t), Target: rapid.Uint32Range(1, 12).Draw(t, "target"), DueMs: due(t), Limits: limits})
			},
			"rescale": func(t *rapid.T) {
				s, ok := w.m.Stream(name(t))
				if !ok || len(s.OpenShards()) == 0 {
					return
				}
				c := &Rescale{Stream: s.ID, First: s.NextShard, Limits: limits}
				sh := rapid.SampledFrom(s.OpenShards()).Draw(t, "open")
				if lo, hi, err := sh.Range.Split(sh.Range.Middle()); err == nil {
					c.Children = append(c.Children, Child{Range: lo, Parent: sh.ID.Index, Adjacent: -1, Group: 1}, Child{Range: hi, Parent: sh.ID.Index, Adjacent: -1, Group: group(t)})
				}
				w.do(c)
			},
			"retain": func(t *rapid.T) {
				w.do(&SetRetention{Name: name(t), Hours: rapid.SampledFrom([]uint32{24, 25, 48}).Draw(t, "hours"), MayIncrease: true, MayDecrease: true, DueMs: due(t)})
			},
			"step": func(t *rapid.T) {
				if s, ok := w.m.Stream(name(t)); ok && s.Op != nil {
					if rapid.Bool().Draw(t, "due") {
						w.ms = max(w.ms, s.Op.DueMs)
					}
					if w.ms >= s.Op.DueMs {
						w.step(s)
					}
				}
			},
			"settle": func(t *rapid.T) { w.settle(name(t)) },
			"forget": func(t *rapid.T) {
				s, ok := w.m.Stream(name(t))
				if !ok {
					return
				}
				c := &Forget{Stream: s.ID}
				for _, sh := range s.Shards() {
					if sh.Phase == Closed && sh.ClosedMs < s.HorizonMs(w.ms) {
						c.Shards = append(c.Shards, sh.ID.Index)
					}
				}
				w.must(c)
			},
			"time": func(t *rapid.T) {
				w.ms += rapid.SampledFrom([]int64{1, 999, 60_000, 13 * msPerHour}).Draw(t, "ms")
			},
			"restart": func(*rapid.T) { w.m = w.restore() },
		})
	})
}

// settingsOf are changes of what is set about a stream and what belongs to it.
func settingsOf(t *rapid.T, name string) []Setting {
	r := Resource{Stream: name, Consumer: rapid.SampledFrom([]string{"", "c", "d"}).Draw(t, "consumer")}
	on, n := rapid.Bool().Draw(t, "on"), rapid.Uint32Range(0, 3).Draw(t, "n")
	id := rapid.SampledFrom([]string{"K", "L"}).Draw(t, "key")
	return []Setting{
		&SetMode{Name: name, Mode: Mode(n % 2), WarmMiBps: n / 2},
		&SetMaxRecordSize{Name: name, KiB: 1024 * n},
		&SetWarmThroughput{Name: name, MiBps: n},
		&SetDistribution{Name: name, Scatter: on},
		&SetMonitoring{Name: name, Enable: on, Metrics: ShardMetrics(n)},
		&SetEncryption{Name: name, On: on, KeyID: id},
		&SetPolicy{Resource: r, Policy: id},
		&SetTags{Resource: r, Set: []Tag{{id, "v"}}, Remove: []string{"K"}},
		&RegisterConsumer{Stream: name, Name: "c"},
		&RegisterConsumer{Stream: name, Name: "d", Tags: []Tag{{id, "v"}}},
		&DeregisterConsumer{Resource: r},
		&SetCommitment{On: on},
		&AddKey{Key: AccessKey{ID: id, Secret: "s", Disabled: on}},
		&ChangeKey{ID: id, Change: KeyChange(n + 1), AtMs: 5},
		&CreateDelivery{Delivery: Delivery{Name: id, Source: name, OwnSource: on, Tags: []Tag{{id, "v"}}}, Limit: 1},
		&UpdateDelivery{Name: id, Version: n, Definition: []byte(name)},
		&MoveDelivery{Name: id, To: DeliveryStatus(n)},
		&TagDelivery{Name: id, Set: []Tag{{id, "v"}}, Remove: []string{"K"}},
		&SetDocument{Name: id, Version: n, Value: []byte(name)},
	}
}
