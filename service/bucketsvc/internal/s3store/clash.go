package s3store

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// Two keys clash if one is the name of a folder of the other, like a and a/b. Many stores are file systems
// underneath, and SeaweedFS acknowledges both writes and then loses one of the objects. So a write
//
//  1. records its key in the node's memory until the store has responded,
//  2. asks every node whether a recorded key clashes with its own, and
//  3. asks the store for objects that clash with it.
//
// Of two clashing writes, the one that records its key later finds the other: in step 2 if that is in progress,
// and in step 3 if it has finished.
//
// A store completes a request that it has received whole, even if the sender has gone. So a key stays recorded
// for unansweredWriteTime if no response came. The records end with the node, so a write is unprotected from the
// node's death until the store has completed it.

const (
	clashPause = 5 * time.Millisecond
	// unansweredWriteTime is twice as long as SeaweedFS stalls after the loss of a host.
	unansweredWriteTime = 3 * time.Minute
)

// Write names an object that is being written.
type Write struct {
	Bucket string `json:"Bucket"`
	Key    string `json:"Key"`
}

// writes holds the writes that are in progress on this node.
type writes struct {
	mu    sync.Mutex
	count map[Write]int
}

func (w *writes) add(write Write, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.count == nil {
		w.count = map[Write]int{}
	}
	if w.count[write] += n; w.count[write] == 0 {
		delete(w.count, write)
	}
}

// IsWritingClash reports whether this node is writing a key that clashes with a write.
func (s *Store) IsWritingClash(with Write) bool {
	s.writes.mu.Lock()
	defer s.writes.mu.Unlock()
	for w := range s.writes.count {
		if w.Bucket == with.Bucket && (isBelow(w.Key, with.Key) || isBelow(with.Key, w.Key)) {
			return true
		}
	}
	return false
}

func isBelow(key, name string) bool {
	rest, ok := strings.CutPrefix(key, name)
	return ok && strings.HasPrefix(rest, "/")
}

// isUnanswered reports whether a request failed without a response from the store itself.
func isUnanswered(err error) bool {
	if err == nil || errors.Is(err, store.ErrInvalidKey) {
		return false
	}
	status := statusOf(err)
	return status < 400 && codeOf(err) == "" || status == http.StatusBadGateway || status == http.StatusGatewayTimeout
}

// beginWrite returns store.ErrClash if key clashes with an object or another write. Otherwise the caller must call
// done when its request has ended, and say whether the store may still complete it.
func (b *Bucket) beginWrite(ctx context.Context, key string) (done func(mayComplete bool), err error) {
	if b.isPrivate {
		return func(bool) {}, nil
	}
	s, w := b.store, Write{b.name, key}
	s.writes.add(w, 1)
	done = func(mayComplete bool) {
		if mayComplete {
			s.cfg.Logger.Warn("the object store did not respond to an upload and may still complete it; "+
				"until it has, an upload of a clashing key can cause the loss of an object", "bucket", b.name, "key", key, "clashes_rejected_for", unansweredWriteTime)
			time.AfterFunc(unansweredWriteTime, supervise.Func(ctx, func() { s.writes.add(w, -1) }))
		} else {
			s.writes.add(w, -1)
		}
	}
	// The other write may be about to fail, so this one waits briefly. The limit is random, so that of two
	// waiting writes one gives up first.
	for attempts := 10 + rand.N(20); ; attempts-- {
		contested := s.IsWritingClash(w) || s.cfg.PeerIsWritingClash != nil && s.cfg.PeerIsWritingClash(ctx, w)
		if err = b.checkClash(ctx, key); err == nil && !contested {
			return done, nil
		}
		if err == nil && attempts == 0 {
			err = fmt.Errorf("%w: an upload of a clashing key is in progress", store.ErrClash)
		}
		if err == nil {
			err = retry.Wait(ctx, clashPause)
		}
		if err != nil {
			done(false)
			return nil, err
		}
	}
}

// checkClash returns store.ErrClash if the store has an object whose key clashes with key.
func (b *Bucket) checkClash(ctx context.Context, key string) error {
	var folders []string
	for i := range len(key) {
		if key[i] == '/' {
			folders = append(folders, key[:i])
		}
	}
	return forEach(ctx, len(folders)+1, func(ctx context.Context, i int) (err error) {
		var clashes bool
		if i < len(folders) {
			_, err = b.head(ctx, folders[i], "")
			if clashes = err == nil; errors.Is(err, store.ErrNoKey) {
				return nil
			}
		} else if !strings.HasSuffix(key, "/") {
			clashes, err = b.listsAny(ctx, key+"/")
		}
		if clashes {
			return store.ErrClash
		}
		return err
	})
}
