package datakeys

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

// keeper is a KMS that says what it is told to.
type keeper struct {
	*keyring.Ring
	asked atomic.Int64
	hangs atomic.Bool
	slow  atomic.Int64 // how long it takes
}

func (k *keeper) Decrypt(ctx context.Context, wrapped []byte, purpose string) (keyring.Secret, error) {
	k.asked.Add(1)
	switch {
	case k.hangs.Load():
		<-ctx.Done()
		return keyring.Secret{}, ctx.Err()
	case k.slow.Load() > 0:
		time.Sleep(time.Duration(k.slow.Load()))
	}
	return k.Ring.Decrypt(ctx, wrapped, purpose)
}

func (k *keeper) GenerateDataKey(ctx context.Context, name, purpose string) (keyring.DataKey, error) {
	if k.hangs.Load() {
		<-ctx.Done()
		return keyring.DataKey{}, ctx.Err()
	}
	return k.Ring.GenerateDataKey(ctx, name, purpose)
}

type fixture struct {
	*Keys
	*keeper
	name    Name
	wrapped []byte
}

func start(t *testing.T) *fixture {
	t.Helper()
	ring := &keyring.Ring{}
	if _, err := ring.Create("a", time.Now()); err != nil {
		t.Fatal(err)
	}
	f := &fixture{keeper: &keeper{Ring: ring}, name: Name{Stream: 7, Number: 1}}
	begun := time.Now()
	f.Keys = New(Config{KMS: f.keeper, Elapsed: func() time.Duration { return time.Since(begun) }, Random: rand.Reader})
	wrapped, err := f.Generate(t.Context(), 7, "alias/a")
	if err != nil {
		t.Fatal(err)
	}
	f.wrapped = wrapped
	t.Cleanup(f.Close)
	return f
}

func (f *fixture) get(ctx context.Context) (*stream.DataKey, error) {
	return f.Get(ctx, f.name, f.wrapped)
}

func (f *fixture) has(t *testing.T) *stream.DataKey {
	t.Helper()
	key, err := f.get(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func (f *fixture) refused(t *testing.T, code stream.Code) {
	t.Helper()
	if key, err := f.get(t.Context()); key != nil || stream.CodeOf(err) != code {
		t.Fatalf("got %v, %v, want %v", key != nil, err, code)
	}
}

// Many callers cost one question, and the key stays the same: a new one would draw
// a new salt.
func TestKeysAreAskedForOnceInAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		first := f.has(t)
		for range 3 {
			var all sync.WaitGroup
			for range 20 {
				all.Go(func() {
					if key, err := f.get(t.Context()); err != nil || key != first {
						t.Errorf("another key, %v", err)
					}
				})
			}
			all.Wait()
			time.Sleep(confirmEvery)
		}
		if n := f.asked.Load(); n != 3 {
			t.Errorf("asked %d times", n)
		}
	})
}

func TestDisabledKeyStopsAndComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		f.has(t)
		f.Ring.Keys[0].State = keyring.Disabled
		time.Sleep(confirmEvery)
		f.refused(t, stream.CodeKeyDisabled)
		asked := f.asked.Load()
		f.refused(t, stream.CodeKeyDisabled)
		if f.asked.Load() != asked {
			t.Error("a refusal is asked for again at once")
		}
		f.Ring.Keys[0].State = keyring.Enabled
		time.Sleep(repeatFor)
		f.has(t)
	})
}

func TestKeysOutliveASilentKeeperForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		first := f.has(t)
		f.hangs.Store(true)
		for since := time.Duration(0); since < grace-confirmEvery-patience; since += confirmEvery {
			time.Sleep(confirmEvery)
			if f.has(t) != first {
				t.Fatal("another key")
			}
		}
		time.Sleep(2 * confirmEvery)
		f.refused(t, stream.CodeKeyThrottled)
		f.hangs.Store(false)
		time.Sleep(repeatFor)
		f.has(t)
	})
}

func TestANewKeyIsNotWaitedForForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		f.hangs.Store(true)
		begun := time.Now()
		_, err := f.Generate(t.Context(), 7, "alias/a")
		if stream.CodeOf(err) != stream.CodeKeyThrottled || time.Since(begun) != patience {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
	})
}

func TestAHastyCallerSpoilsNothingForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		f.slow.Store(int64(time.Second))
		hasty, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := f.get(hasty); stream.CodeOf(err) != stream.CodeKeyThrottled {
			t.Errorf("got %v", err)
		}
		f.has(t)
		if n := f.asked.Load(); n != 1 {
			t.Errorf("asked %d times", n)
		}
	})
}

func TestCallerThatDoesNotWaitGetsNoUnconfirmedKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		f.has(t)
		f.slow.Store(int64(time.Millisecond))
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := f.get(ended); err != nil {
			t.Errorf("a confirmed key: %v", err)
		}
		time.Sleep(2 * confirmEvery)
		if _, err := f.get(ended); stream.CodeOf(err) != stream.CodeKeyThrottled {
			t.Errorf("a key that may have been disabled: %v", err)
		}
	})
}

// took is how long a call waits for its key.
func (f *fixture) took(t *testing.T) time.Duration {
	t.Helper()
	begun := time.Now()
	f.has(t)
	return time.Since(begun)
}

func TestNobodyWaitsForASlowKeeperWhileTheOldKeyWillDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		f.has(t)
		f.slow.Store(int64(2 * time.Second))
		for range 5 { // it is renewed before anybody needs that
			time.Sleep(renewAfter)
			if took := f.took(t); took != 0 {
				t.Fatalf("waited %v", took)
			}
			time.Sleep(3 * time.Second)
		}
		time.Sleep(confirmEvery) // nobody has asked for long: the key may have been disabled
		if took := f.took(t); took != haste {
			t.Errorf("the first waited %v", took)
		}
		if took := f.took(t); took != 0 {
			t.Errorf("the next waited %v", took)
		}
		f.hangs.Store(true)
		time.Sleep(grace + patience)
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begun := time.Now()
		if _, err := f.get(short); stream.CodeOf(err) != stream.CodeKeyThrottled || time.Since(begun) != time.Second {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
	})
}

func TestNothingIsAskedAfterClose(t *testing.T) {
	f := start(t)
	first := f.has(t)
	f.Close()
	asked := f.asked.Load()
	if f.has(t) != first {
		t.Error("another key")
	}
	if _, err := f.Get(t.Context(), Name{Stream: 8, Number: 1}, f.wrapped); stream.CodeOf(err) != stream.CodeKeyThrottled || f.asked.Load() != asked {
		t.Errorf("asked %d times more, %v", f.asked.Load()-asked, err)
	}
}

func TestOnlySoManyKeysAreKept(t *testing.T) {
	testenv.SlowUnderRace(t)
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		for i := range 3 * most {
			name := Name{Stream: stream.StreamID(i), Number: 1}
			if _, err := f.Get(t.Context(), name, f.wrapped); (err == nil) != (i == 7) {
				t.Fatalf("stream %d: %v", i, err)
			}
		}
		if n := len(f.known); n > most {
			t.Errorf("%d are kept", n)
		}
	})
}

func TestNoRing(t *testing.T) {
	k := New(Config{})
	if _, err := k.Get(t.Context(), Name{}, nil); !errors.Is(err, errNoRing) {
		t.Errorf("get: %v", err)
	}
	if _, err := k.Generate(t.Context(), 1, keyring.DefaultAlias); !errors.Is(err, errNoRing) {
		t.Errorf("generate: %v", err)
	}
}
