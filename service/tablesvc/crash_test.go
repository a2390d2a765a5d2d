//go:build integration

package tablesvc_test

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testenv"
	"github.com/runnel-io/runnel/stream"
)

// A register is an item whose attribute v gets a new, unique value with each write, and whose n counts
// the writes.
type register struct{ v, n int }

type registerCall struct {
	id          string
	conditional bool
	expect, set int // set is 0 for a read
}

type registerResult struct {
	register          // after the call
	rejected, unknown bool
}

var registerModel = porcupine.Model{
	Init: func() any { return register{} },
	Step: func(state, input, output any) (bool, any) {
		r, call, result := state.(register), input.(registerCall), output.(registerResult)
		rejected := call.conditional && r.v != call.expect
		if call.set != 0 && !rejected {
			r = register{call.set, r.n + 1}
		}
		return result.rejected == rejected && (result.unknown || result.register == r), r
	},
}

func (c caller) callRegister(call registerCall) (registerResult, error) {
	operation, input := "GetItem", on("registers", "Key", itemOf("id", call.id))
	if call.set != 0 {
		operation, input["ReturnValues"], input["ReturnValuesOnConditionCheckFailure"] = "UpdateItem", "ALL_NEW", "ALL_OLD"
		values := itemOf("v", call.set, "n", 1, "expect", call.expect)
		input["AttributeUpdates"] = obj{"v": obj{"Value": values["v"]}, "n": obj{"Action": "ADD", "Value": values["n"]}}
		if call.conditional && call.expect == 0 {
			input["Expected"] = obj{"v": obj{"Exists": false}}
		} else if call.conditional {
			input["Expected"] = obj{"v": obj{"Value": values["expect"]}}
		}
	}
	r, err := c.try(operation, input)
	if r.Attributes != nil {
		r.Item = r.Attributes
	}
	result := registerResult{register: register{r.Item.number("v"), r.Item.number("n")}, rejected: r.is("ConditionalCheckFailedException")}
	if err == nil || result.rejected {
		return result, nil
	}
	return registerResult{unknown: call.set != 0 && !r.is("ServiceUnavailable") && !errors.Is(err, syscall.ECONNREFUSED)}, err
}

// workload calls registers through all nodes, and records the history.
type workload struct {
	stopped atomic.Bool
	running sync.WaitGroup
	clock   atomic.Int64
	written [3]atomic.Int64 // acknowledged, by node

	mu      sync.Mutex
	history map[string][]porcupine.Operation
}

func (w *workload) run(c caller, node int, rng *rand.Rand) {
	for seen := map[string]int{}; !w.stopped.Load(); {
		began := w.clock.Add(1)
		call := registerCall{id: fmt.Sprint(rng.IntN(4))}
		if kind := rng.IntN(4); kind > 0 {
			call.set, call.conditional, call.expect = int(began), kind > 1, seen[call.id]
		}
		result, err := c.callRegister(call)
		op := porcupine.Operation{Input: call, Output: result, Call: began, Return: w.clock.Add(1)}
		if err != nil {
			op.Return = math.MaxInt64
			time.Sleep(20 * time.Millisecond)
		} else if seen[call.id] = result.v; call.set != 0 && !result.rejected {
			w.written[node].Add(1)
		}
		if err == nil || result.unknown {
			w.mu.Lock()
			w.history[call.id] = append(w.history[call.id], op)
			w.mu.Unlock()
		}
		time.Sleep(time.Millisecond) // keeps the history short
	}
}

func (w *workload) stop() {
	w.stopped.Store(true)
	w.running.Wait()
}

func (w *workload) awaitWrites(t *testing.T, node int) {
	want := w.written[node].Load() + 20
	eventually(t, func() error {
		if w.written[node].Load() < want {
			return fmt.Errorf("writes through node %d make no progress", node)
		}
		return nil
	})
}

func reshard(t *testing.T, c *client.Client, shards int) {
	eventually(t, func() error {
		info, err := c.WaitActive(t.Context(), "changes")
		if err != nil || info.OpenShards == shards {
			return err
		}
		_, err = c.UpdateShardCount(t.Context(), "changes", shards)
		return errors.Join(errors.New("the stream is not resharded yet"), err)
	})
}

// Each of three nodes is killed in turn while the destination is resharded. The calls must be
// linearizable, and the stream must hold each applied write once, in order.
func TestWritesAndChangesSurviveKillsAndReshards(t *testing.T) {
	binary, peers := runnelBinary(t), []string{freeAddr(t), freeAddr(t), freeAddr(t)}
	t.Parallel()
	var nodes []*process
	for _, peer := range peers {
		nodes = append(nodes, startRunnel(t, binary, "server", "--peer", peer, "--join", strings.Join(peers, ","), "--bootstrap-expect", "3"))
	}
	first := nodes[0]
	first.ensureTable("registers", "id:S")
	streams := first.client()
	eventually(t, func() error {
		if err := streams.CreateStream(t.Context(), "changes", client.StreamSpec{Shards: 2}); stream.CodeOf(err) != stream.CodeInUse {
			return err
		}
		return nil
	})
	first.await("EnableKinesisStreamingDestination", destination("registers", "changes"), "not in a valid state")

	w := &workload{history: map[string][]porcupine.Operation{}}
	defer w.stop()
	for i := range 6 {
		w.running.Go(func() { w.run(nodes[i%3].caller, i%3, rand.New(rand.NewPCG(1, uint64(i)))) })
	}
	for round := range testenv.Size(3, 30) {
		victim, survivor := round%3, (round+1)%3
		w.awaitWrites(t, victim)
		nodes[victim].kill()
		w.awaitWrites(t, survivor)
		nodes[victim].start()
		reshard(t, nodes[survivor].client(), 4-round%2*2)
		w.awaitWrites(t, victim)
	}
	w.stop()

	// One more write to each item fails any commit that is still under way, so the state is final.
	final, writes := map[string]register{}, 0
	for id := range w.history {
		eventually(t, func() error {
			began := w.clock.Add(1)
			call := registerCall{id: id, set: int(began)}
			result, err := first.callRegister(call)
			if final[id] = result.register; err == nil || result.unknown {
				w.history[id] = append(w.history[id], porcupine.Operation{Input: call, Output: result, Call: began, Return: math.MaxInt64})
			}
			return err
		})
		writes += final[id].n
	}
	changes := awaitChanges(t, first.client(), "changes", writes)
	for id, it := range checkChains(t, changes) {
		if got := (register{it.number("v"), it.number("n")}); got != final[id] {
			t.Errorf("the records leave item %s at %v, the table at %v", id, got, final[id])
		}
	}
	checkHistory(t, w.history, changes)
}

// checkHistory lets the stream decide which writes of unknown outcome were applied. That keeps the
// search small, and a wrong stream fails the check too.
func checkHistory(t *testing.T, history map[string][]porcupine.Operation, changes []change) {
	applied := map[int]bool{}
	for _, ch := range changes {
		applied[ch.DynamoDB.NewImage.number("v")] = true
	}
	calls, unknown := 0, 0
	for id, all := range history {
		var effective []porcupine.Operation
		for _, op := range all {
			if op.Output.(registerResult).unknown {
				if unknown++; !applied[op.Input.(registerCall).set] {
					continue
				}
			}
			effective = append(effective, op)
		}
		if calls += len(all); !porcupine.CheckOperations(registerModel, effective) {
			t.Errorf("the history of item %s is not linearizable: %+v", id, effective)
		}
	}
	t.Logf("%d calls, %d with an unknown outcome; %d change records", calls, unknown, len(changes))
}
