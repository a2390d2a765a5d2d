package testenv

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
)

const (
	seedVariable = "RUNNEL_SEED"
	defaultSeed  = 1
)

// runSeed returns the seed of the whole test run: RUNNEL_SEED, which is a number or "random".
var runSeed = sync.OnceValues(func() (uint64, error) { return parseSeed(os.Getenv(seedVariable)) })

func parseSeed(text string) (uint64, error) {
	switch text {
	case "":
		return defaultSeed, nil
	case "random":
		return 1 + rand.Uint64N(1<<62), nil
	}
	// rapid takes a seed of 0 as a request for a random one.
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil || seed == 0 {
		return 0, fmt.Errorf(`%s=%s is neither a positive integer nor "random"`, seedVariable, text)
	}
	return seed, nil
}

// Seed returns the seed for a test's random choices. It depends only on the test's name and on
// RUNNEL_SEED, so it is the same in every run unless that variable is set. If the test fails, it logs
// the value that repeats its choices.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed, err := runSeed()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("repeat this test's random choices with %s=%d", seedVariable, seed)
		}
	})
	hash := fnv.New64a()
	fmt.Fprint(hash, seed, "/", t.Name())
	return hash.Sum64()
}

// SeedProperties makes rapid's properties start from the run's seed, unless -rapid.seed or RAPID_SEED
// is given. Call it from TestMain. A property that fails prints its own seed.
func SeedProperties() {
	seed, err := runSeed()
	if err != nil {
		panic(err)
	}
	if os.Getenv("RAPID_SEED") == "" {
		setDefault("rapid.seed", seed)
	}
}

// Rand returns a generator that starts from Seed. It is safe for concurrent use, but goroutines that
// share it draw in the order in which they are scheduled.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	return rand.New(&lockedSource{source: rand.NewPCG(Seed(t), 0)})
}

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}
