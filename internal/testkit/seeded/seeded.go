// Package seeded runs the worlds of a simulation so that a seed says all that happens in one.
//
// A bubble of testing/synctest has simulated time, but Go still chooses by chance which goroutine
// goes on, which case of a select, and in what order a map is gone through. Built with the tag seeded
// and the runtime of ./overlay, as `make simulation` does, each world has a process of its own in
// which the seed chooses all that. The same seed is then the same run, step for step, with the same
// code and Go on the same kind of processor.
//
// In any other build the worlds share the process and its threads. That finds what needs two
// cores at once, but a seed repeats only what the world itself draws from it.
package seeded

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const (
	seedVariable  = "RUNNEL_SIM_SEED"
	worldVariable = "RUNNEL_SIM_WORLD" // set for the process of one world; the runtime reads it, too
	outcomeMark   = "\noutcome: "
	repeatEvery   = 40               // one world in so many runs twice, to prove that it is the same
	worldLimit    = 30 * time.Minute // of real time; a world needs seconds, but may get little of a busy machine
)

// A World lives in a bubble. What it returns is called after the bubble, in real time, and tells
// what was done and what was wrong. T must survive encoding/json.
type World[T any] func(t *testing.T, seed uint64) (judge func() (T, error))

// outcome is what has come of a world.
type outcome[T any] struct {
	Tally T
	Fault string
	Trace uint64 // the next chance after the bubble: another one if there was a step more or less
}

// Run runs count worlds side by side, with consecutive seeds from testenv.Seed, or the one world that
// RUNNEL_SIM_SEED names. It fails t with the seed of each world that was wrong, and returns their
// tallies. Whatever the test does before Run may be repeated for each world.
func Run[T any](t *testing.T, count int, world World[T]) (tallies []T) {
	t.Helper()
	first := testenv.Seed(t)
	if s := os.Getenv(seedVariable); s != "" {
		var err error
		if first, err = strconv.ParseUint(s, 10, 64); err != nil {
			t.Fatalf("%s: %v", seedVariable, err)
		}
		count = 1
	}
	if os.Getenv(worldVariable) != "" {
		be(t, first, world)
	}
	test := t.Name()
	var mu sync.Mutex
	var faults []string // told at the end, where they are found
	// One failure is enough to catch a planted bug. -failfast does not stop the worlds, because all have begun by then.
	failFast := os.Getenv("RUNNEL_PLANTED") != ""
	t.Run("worlds", func(worlds *testing.T) {
		for i := range uint64(count) {
			seed := first + i
			worlds.Run(fmt.Sprint(seed), func(t *testing.T) {
				if t.Parallel(); failFast && worlds.Failed() {
					t.Skip("another world has failed")
				}
				var got outcome[T]
				if seedRuntime == nil {
					got = live(t, seed, world)
				} else {
					got = apart[T](t, test, seed, i%repeatEvery == 0)
				}
				mu.Lock()
				defer mu.Unlock()
				tallies = append(tallies, got.Tally)
				if got.Fault != "" {
					faults = append(faults, fmt.Sprintf("%s=%d: %s", seedVariable, seed, got.Fault))
					t.Fail()
				}
			})
		}
	})
	for _, fault := range faults {
		t.Error(fault)
	}
	return tallies
}

// live runs a world in this process.
func live[T any](t *testing.T, seed uint64, world World[T]) (got outcome[T]) {
	var judge func() (T, error)
	synctest.Test(t, func(t *testing.T) { judge = world(t, seed) })
	got.Trace = rand.Uint64()
	if seedRuntime != nil {
		debug.SetGCPercent(100) // a judge may need much
	}
	var err error
	if got.Tally, err = judge(); err != nil {
		got.Fault = err.Error()
	}
	return got
}

// be makes this process that of one world, and ends the test.
func be[T any](t *testing.T, seed uint64, world World[T]) {
	cryptotest.SetGlobalRandom(t, seed)
	seedRuntime(seed)
	text, err := json.Marshal(live(t, seed, world))
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("%s%s\n", outcomeMark, text)
	t.SkipNow()
}

// apart runs a world in a process of its own: twice if that is wanted or it is wrong, and then it must be the same.
func apart[T any](t *testing.T, test string, seed uint64, twice bool) outcome[T] {
	got, output := spawn[T](t, test, seed)
	if got.Fault != "" {
		t.Log(output)
	}
	if twice || got.Fault != "" {
		again, _ := spawn[T](t, test, seed)
		if got.Trace != again.Trace || got.Fault != again.Fault {
			got.Fault = fmt.Sprintf("the seed does not repeat its run:\n%+v\n%+v", got, again)
		}
	}
	return got
}

func spawn[T any](t *testing.T, test string, seed uint64) (got outcome[T], output string) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), worldLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, self, "-test.v", "-test.run=^"+test+"$")
	// Maps of pointers are gone through in the order of their addresses, so the process is told nothing
	// that could differ and move its heap. The collector would interrupt by real time.
	cmd.Args[0] = "world"
	cmd.Env = []string{worldVariable + "=1", fmt.Sprint(seedVariable, "=", seed), "GOMAXPROCS=1", "GOGC=off", "RUNNEL_PLANTED=" + os.Getenv("RUNNEL_PLANTED")}
	all, err := cmd.CombinedOutput()
	output = string(all)
	_, rest, ended := strings.Cut(output, outcomeMark)
	if ended {
		if err := json.NewDecoder(strings.NewReader(rest)).Decode(&got); err != nil {
			t.Fatal(err)
		}
	}
	if got.Fault == "" && (err != nil || !ended) {
		got.Fault = fmt.Sprintf("its process has failed: %v", err)
	}
	return got, output
}
