package repair

import (
	"sync"
	"time"

	"golang.org/x/sync/singleflight"
)

// rememberLoss is how long readers get the same answer for a lost value. Readers that are stuck at a gap
// would otherwise fetch every copy again with each poll.
const rememberLoss = 2 * time.Second

// lookups lets the readers of a damaged value share one search. It is safe for concurrent use.
type lookups struct {
	flights singleflight.Group

	mu     sync.Mutex
	recent [4]recentLoss
	next   int
}

type recentLoss struct {
	key string
	err error
	at  time.Time
}

func (l *lookups) do(key string, find func() ([]byte, error)) ([]byte, error) {
	if err := l.lost(key); err != nil {
		return nil, err
	}
	found, err, _ := l.flights.Do(key, func() (any, error) {
		value, err := find()
		if isLost(err) {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.recent[l.next], l.next = recentLoss{key, err, time.Now()}, (l.next+1)%len(l.recent)
		}
		return value, err
	})
	value, _ := found.([]byte)
	return value, err
}

func (l *lookups) lost(key string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.recent {
		if r.key == key && time.Since(r.at) < rememberLoss {
			return r.err
		}
	}
	return nil
}
