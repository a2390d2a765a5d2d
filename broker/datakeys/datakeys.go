// Package datakeys has the data keys of encrypted streams in the clear, for as
// long as the key that wraps them may be used: it asks whoever keeps that key
// again and again, so that a key that is disabled stops to work here.
//
// It neither makes nor stores data keys, and seals nothing itself.
package datakeys

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

const (
	// confirmEvery is how long a data key is used before it has to be unwrapped again.
	confirmEvery = 30 * time.Second
	// renewAfter is when that is begun, so that nobody waits for it.
	renewAfter = 20 * time.Second
	// grace is how long it is used while whoever keeps its key does not answer.
	grace = 5 * time.Minute
	// repeatFor is how long a refusal, or no answer, is taken for the answer to others.
	repeatFor = time.Second
	// patience is how long an answer is waited for, haste the same where the old key
	// would do.
	patience = 3 * time.Second
	haste    = 250 * time.Millisecond
	// most is how many keys are kept.
	most = 1024
)

// Config is what Keys need.
type Config struct {
	KMS     keyring.KMS          // nil: this node can use no keys
	Elapsed func() time.Duration // never goes back
	Random  io.Reader            // of salts; see stream.NewDataKey
}

// Keys are the data keys of a node. Any goroutine may call any method.
type Keys struct {
	cfg    Config
	ctx    context.Context // ends with Close
	cancel context.CancelFunc

	begin  sync.Mutex // held while a question is begun: none is after Close
	asking sync.WaitGroup

	mu    sync.Mutex
	known map[Name]*held
}

// Name is that of a data key: its number in its stream.
type Name struct {
	Stream stream.StreamID
	Number uint32
}

// Purpose is what the data keys of a stream are wrapped for.
func Purpose(id stream.StreamID) string { return fmt.Sprintf("stream %d", id) }

// held is a data key, or why there is none.
type held struct {
	mu        sync.Mutex
	key       *stream.DataKey
	err       error         // if there is no key
	until     time.Duration // nobody asks again before
	confirmed time.Duration // when the key was last unwrapped
	asked     chan struct{} // closed when the question under way has its answer; nil: there is none
	silent    bool          // the last question, or the one under way, was not answered in time
}

// New makes Keys that know none yet. Close ends them.
func New(cfg Config) *Keys {
	k := &Keys{cfg: cfg, known: map[Name]*held{}}
	k.ctx, k.cancel = context.WithCancel(context.Background())
	return k
}

// Close returns when nobody is asked any more.
func (k *Keys) Close() {
	k.begin.Lock()
	k.cancel()
	k.begin.Unlock()
	k.asking.Wait()
}

// errNoRing is the answer of a node that was given no keys.
var errNoRing = stream.Errorf(stream.CodeKeyNotFound, "This node has no key ring. Start it with --keyring.")

// Generate makes the secret of a new data key and returns it wrapped.
func (k *Keys) Generate(ctx context.Context, id stream.StreamID, keyID string) (wrapped []byte, err error) {
	if k.cfg.KMS == nil {
		return nil, errNoRing
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	key, err := k.cfg.KMS.GenerateDataKey(ctx, keyID, Purpose(id))
	if err != nil && ctx.Err() != nil {
		return nil, errUnanswered
	}
	return key.Wrapped, err
}

// Get is a data key in the clear. Do not keep it: ask again for each call. The error
// tells why its key cannot be used.
func (k *Keys) Get(ctx context.Context, name Name, wrapped []byte) (*stream.DataKey, error) {
	if k.cfg.KMS == nil {
		return nil, errNoRing
	}
	h := k.find(name)
	now := k.cfg.Elapsed()
	h.mu.Lock()
	if now >= h.until && h.asked == nil {
		h.asked = k.ask(h, name, wrapped)
	}
	asked, old := h.asked, h.usable(now)
	known := asked == nil || old && (h.silent || now-h.confirmed < confirmEvery)
	key, err := h.answer()
	h.mu.Unlock()
	switch {
	case known:
		return key, err
	case old:
		return k.await(ctx, h, asked, haste)
	}
	return k.await(ctx, h, asked, patience)
}

// answer is what is known.
func (h *held) answer() (*stream.DataKey, error) {
	if h.key == nil {
		return nil, cmp.Or(h.err, error(errUnanswered))
	}
	return h.key, nil
}

// usable tells whether the key may be used although nobody confirms it.
func (h *held) usable(now time.Duration) bool { return h.key != nil && now-h.confirmed < grace }

// await waits for an answer, and makes do with the old key if it does not come. A caller that stops waiting
// earlier gets no key, or it could use one that has been disabled.
func (k *Keys) await(ctx context.Context, h *held, asked chan struct{}, wait time.Duration) (*stream.DataKey, error) {
	late := time.NewTimer(wait)
	defer late.Stop()
	answered := false
	select {
	case <-asked:
		answered = true
	case <-late.C:
	case <-ctx.Done():
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if answered {
		return h.answer()
	}
	h.silent = h.silent || h.asked == asked && ctx.Err() == nil
	if ctx.Err() != nil || !h.usable(k.cfg.Elapsed()) {
		return nil, errUnanswered
	}
	return h.key, nil
}

var errUnanswered = stream.Errorf(stream.CodeKeyThrottled, "The key provider did not respond in time.")

// ask has the key unwrapped, whoever waits for it, and returns what is closed then. It is
// called with the lock held.
func (k *Keys) ask(h *held, name Name, wrapped []byte) chan struct{} {
	k.begin.Lock()
	defer k.begin.Unlock()
	if k.ctx.Err() != nil {
		return nil
	}
	asked := make(chan struct{})
	k.asking.Go(func() {
		ctx, cancel := context.WithTimeout(k.ctx, patience)
		defer cancel()
		secret, err := k.cfg.KMS.Decrypt(ctx, wrapped, Purpose(name.Stream))
		if err != nil && ctx.Err() != nil {
			err = errUnanswered
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		if err != nil {
			h.refuse(k.cfg.Elapsed(), err)
		} else {
			h.confirm(k.cfg.Elapsed(), func() *stream.DataKey { return stream.NewDataKey(name.Number, secret, k.cfg.Random) })
		}
		h.asked = nil
		close(asked)
	})
	return asked
}

func (k *Keys) find(name Name) *held {
	k.mu.Lock()
	defer k.mu.Unlock()
	h := k.known[name]
	if h == nil {
		k.makeRoom()
		h = &held{}
		k.known[name] = h
	}
	return h
}

// makeRoom forgets keys that nobody has used for a while, or else any.
func (k *Keys) makeRoom() {
	if len(k.known) < most {
		return
	}
	now := k.cfg.Elapsed()
	for name, h := range k.known {
		if h.idle(now) {
			delete(k.known, name)
		}
	}
	for name := range k.known {
		if len(k.known) < most {
			return
		}
		delete(k.known, name)
	}
}

// idle tells whether nobody has used the key for a while.
func (h *held) idle(now time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return now >= h.until && h.asked == nil
}

// confirm is called with the lock held, as is refuse.
func (h *held) confirm(now time.Duration, unwrapped func() *stream.DataKey) {
	if h.key == nil {
		h.key = unwrapped()
	}
	h.err, h.silent = nil, false
	h.confirmed, h.until = now, now+renewAfter
}

// refuse takes the key away, unless there was merely no answer.
func (h *held) refuse(now time.Duration, err error) {
	h.until = now + repeatFor
	h.silent = stream.CodeOf(err) == stream.CodeKeyThrottled
	if h.silent && h.usable(now) {
		return
	}
	h.key, h.err = nil, err
}
