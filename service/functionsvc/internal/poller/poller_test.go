package poller

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/stream"
)

func TestStartingPositions(t *testing.T) {
	simulate(t, func(w *world) {
		w.put("a")
		time.Sleep(time.Second)
		sinceMs := time.Now().UnixMilli()
		w.put("b")
		for _, c := range [][2]string{{mapping.Latest, "c"}, {mapping.AtTimestamp, "bcc"}, {mapping.TrimHorizon, "abccc"}} {
			m := w.connect(func(s *mapping.Spec) { s.Start, s.StartMs = c[0], sinceMs })
			w.put("c")
			_, stop := w.start("a")
			w.expect(1, c[1])
			_, err := w.registry.Delete(w.t.Context(), m.ARN())
			w.Must(err)
			w.expect(1, "")
			stop()
		}
		rows, err := w.registry.All(w.t.Context())
		w.Must(err)
		if groups, _, err := w.Broker.ConsumerGroups(w.t.Context(), "s", "", 10); len(rows)+len(groups) > 0 || err != nil {
			w.t.Errorf("deleted mappings left %v and %v (%v)", rows, groups, err)
		}
	})
}

func TestUnusedPollerWritesNothing(t *testing.T) {
	simulate(t, func(w *world) {
		w.start("a")
		if w.expect(20, ""); w.KV.InUse() {
			w.t.Error("the key-value store is in use")
		}
	})
}

func TestDisablingLetsAnInvocationFinish(t *testing.T) {
	simulate(t, func(w *world) {
		w.handle(func(ctx context.Context, _ batch) (invoker.Result, error) {
			retry.Sleep(ctx, 2*session)
			return invoker.Result{}, ctx.Err()
		})
		w.put("ab")
		m := w.connect(func(s *mapping.Spec) { s.BatchSize = 1 })
		w.start("a")
		w.expect(1, "a")
		m = w.update(m, func(s *mapping.Settings) { s.Enabled = false })
		for _, want := range []string{"Disabling", ""} {
			if w.expect(15, ""); w.progress(m).Transition != want {
				w.t.Errorf("got %+v, want the transition %q", w.progress(m), want)
			}
		}
		w.update(m, func(s *mapping.Settings) { s.Enabled = true })
		w.expect(1, "b")
	})
}

func TestMappingFollowsItsOwnersRights(t *testing.T) {
	simulate(t, func(w *world) {
		actions := []string{"kinesis:GetRecords", invoker.Action, "s3:PutObject"}
		for _, action := range actions {
			w.deny(action)
			if _, err := w.registry.Create(w.t.Context(), w.owner, w.spec()); stream.CodeOf(err) != stream.CodeAccessDenied {
				w.t.Errorf("without %s: got %v", action, err)
			}
		}
		w.deny("")
		m := w.connect(nil)
		w.start("a")
		for _, action := range actions[:2] {
			w.deny(action)
			w.put("a")
			w.expect(1, "")
			w.expectProgress(m, true, action)
			w.deny("")
			w.expect(3, "a")
			w.expectProgress(m, false, mapping.ResultOK)
		}
	})
}

func TestRegisteredConsumerAsSource(t *testing.T) {
	simulate(t, func(w *world) {
		ctx, spec := w.t.Context(), w.spec()
		_, err := w.Broker.RegisterConsumer(ctx, "s", "c", nil)
		w.Must(err)
		arn := w.Broker.ConsumerARN("s", "c")
		for _, suffix := range []string{"c", "c:0", "c:1", "other:1"} {
			spec.StreamARN = testbroker.Home.ARN("s") + "/consumer/" + suffix
			if _, err := w.registry.Create(ctx, w.owner, spec); stream.CodeOf(err) != stream.CodeInvalidArgument {
				w.t.Errorf("%s: got %v", suffix, err)
			}
		}
		m := w.connect(func(s *mapping.Spec) { s.StreamARN, s.Filters = arn, []string{`{"eventSourceARN":["` + arn + `"]}`} })
		w.deny("kinesis:SubscribeToShard")
		w.start("a")
		w.put("a")
		w.expect(1, "")
		w.expectProgress(m, true, "kinesis:SubscribeToShard")
		w.deny("kinesis:GetRecords")
		w.expect(5, "a")

		w.Must(w.Broker.SetConsumerFilter(ctx, broker.Resource{Stream: "s", Consumer: "c"}, `{"partitionKey": ["other"]}`))
		w.put("filtered")
		w.expect(2, "")
		w.expectProgress(m, true, "has a filter, which triggers do not apply")

		w.Must(w.Broker.DeregisterConsumer(ctx, broker.Resource{Stream: "s", Consumer: "c"}))
		w.put("b")
		w.expect(2, "")
		w.expectProgress(m, true, "is not registered")
	})
}

func TestOneFunctionReadsThroughTwoConsumers(t *testing.T) {
	simulate(t, func(w *world) {
		ctx, spec := w.t.Context(), w.spec()
		sources := []string{spec.StreamARN}
		for _, name := range []string{"one", "two"} {
			_, err := w.Broker.RegisterConsumer(ctx, "s", name, nil)
			w.Must(err)
			sources = append(sources, w.Broker.ConsumerARN("s", name))
		}
		var m *mapping.Mapping
		for _, spec.StreamARN = range sources {
			m = w.connect(func(s *mapping.Spec) { *s = spec })
			if _, err := w.registry.Create(ctx, w.owner, spec); stream.CodeOf(err) != stream.CodeInUse || !strings.HasSuffix(err.Error(), m.UUID) {
				w.t.Errorf("a duplicate of %s: got %v", spec.StreamARN, err)
			}
		}
		w.put("a")
		w.start("a")
		w.expect(2, "a a a")
		w.update(m, func(s *mapping.Settings) { s.Enabled = false })
		w.expect(1, "")
		w.put("b")
		w.expect(2, "b b")
	})
}

func TestEventsNameTheFunctionsRole(t *testing.T) {
	simulate(t, func(w *world) {
		var got string
		w.handle(func(_ context.Context, b batch) (invoker.Result, error) {
			w.locked(func() { got = b[0].InvokeIdentityArn })
			return invoker.Result{}, nil
		})
		w.connect(nil)
		w.start("a")
		for _, role := range []string{"arn:aws:iam::000000000000:role/old", "arn:aws:iam::000000000000:role/new", ""} {
			w.locked(func() { w.role = role })
			w.expect(5, "")
			w.put("a")
			w.expect(1, "a")
			w.locked(func() {
				if want := cmp.Or(role, w.owner.ARN()); got != want {
					w.t.Errorf("got %s, want %s", got, want)
				}
			})
		}
	})
}

func TestDeletedFunctionGroupAndStream(t *testing.T) {
	simulate(t, func(w *world) {
		m, ctx := w.connect(nil), w.t.Context()
		w.start("a")
		w.handle(nil)
		w.put("a")
		w.expect(5, "")
		w.expectProgress(m, true, "Function not found")
		w.handle(succeed)
		w.expect(5, "a")

		w.Must(w.Broker.ResetConsumerGroup(ctx, "s", m.Group(), stream.From{Kind: stream.TrimHorizon}, nil))
		w.expect(8, "a")
		w.Must(w.Broker.DeleteConsumerGroup(ctx, "s", m.Group(), true))
		w.expect(8, "a")

		w.Must(w.Broker.DeleteStream(ctx, "s", true))
		w.expect(1, "")
		w.Create("s", 1)
		w.put("b")
		w.expect(8, "")
		w.expectProgress(m, false, "The stream was deleted")
		w.update(m, func(*mapping.Settings) {})
		w.expect(2, "b")
	})
}

func TestHangingFunctionsLeaveMemoryForOthers(t *testing.T) {
	simulate(t, func(w *world) {
		w.Create("large", 8)
		for i := range 64 {
			w.Put("large", strconv.Itoa(i)+strings.Repeat("x", 128<<10))
		}
		for _, name := range []string{"g", "h", "i"} {
			w.locked(func() { w.handlers[name] = hang })
			w.connect(func(s *mapping.Spec) { s.Function.Name, s.StreamARN = name, testbroker.Home.ARN("large") })
		}
		p, _ := w.start("a")
		w.expect(2, "")
		w.put("a")
		w.connect(nil)
		w.expect(1, "a")
		p.budget.mu.Lock()
		defer p.budget.mu.Unlock()
		if b := p.budget; b.used > testBudget || len(b.waiting) != 3 {
			w.t.Errorf("%d bytes are in use and %d functions wait", b.used, len(b.waiting))
		}
	})
}

// Without crashes, every record must succeed exactly once and in the order of its key.
func TestOrderThroughReshardsAndHandovers(t *testing.T) {
	simulate(t, func(w *world) {
		const keys, rounds = 20, 24
		random, next := rand.New(rand.NewPCG(1, 2)), map[string]int{}
		w.handle(func(_ context.Context, b batch) (result invoker.Result, _ error) {
			var delay time.Duration
			w.locked(func() { delay, result.Failed = time.Duration(random.IntN(900))*time.Millisecond, random.IntN(4) == 0 })
			if time.Sleep(delay); result.Failed {
				return result, nil
			}
			w.locked(func() {
				for _, r := range b {
					if key := r.Kinesis.PartitionKey; int(r.Kinesis.Data[0]) != next[key] {
						w.t.Errorf("key %s: got record %d, want %d", key, r.Kinesis.Data[0], next[key])
					}
					next[r.Kinesis.PartitionKey]++
				}
			})
			return result, nil
		})
		m := w.connect(func(s *mapping.Spec) { s.BatchSize, s.Parallelization, s.Bisect = 4, 3, true })
		w.start("steady")
		stop := func() {}
		for round := range rounds {
			var records []broker.PutRecord
			for key := range keys {
				records = append(records, broker.PutRecord{PartitionKey: strconv.Itoa(key), Data: []byte{byte(round)}})
			}
			_, err := w.Broker.Put(w.t.Context(), "s", records)
			if w.Must(err); round%5 == 1 {
				_, err = w.Broker.UpdateShardCount(w.t.Context(), "s", []int{2, 4, 3, 2, 1}[round/5])
				w.Must(err)
				stop()
				_, stop = w.start(strconv.Itoa(round))
			}
			time.Sleep(time.Second)
		}
		for i := 0; i < 600 && w.progress(m).LagRecords > 0; i++ {
			time.Sleep(time.Second)
		}
		w.locked(func() {
			if got := slices.Collect(maps.Values(next)); !slices.Equal(got, slices.Repeat([]int{rounds}, keys)) {
				w.t.Errorf("records by key: %v", next)
			}
		})
	})
}
