package s3api

import (
	"net/http"
	"sync"
)

// Calls in progress on a node that serves an object store. They bound its connections and memory while the store
// hangs, and keep one account from taking them all. Transfers are counted apart, because their clients set their pace.
const (
	maxCalls           = 256
	maxCallsPerAccount = 192
)

// admission counts calls in progress. It is safe for concurrent use.
type admission struct {
	mu        sync.Mutex
	total     int
	byAccount map[string]int
}

// enter returns a function that ends the call, or an error if there are too many.
func (a *admission) enter(account string) (leave func(), err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.total == maxCalls || a.byAccount[account] == maxCallsPerAccount {
		return nil, fail(http.StatusServiceUnavailable, "SlowDown",
			"A node serves %d such requests at a time, and %d of one account. Reduce the number of parallel requests.", maxCalls, maxCallsPerAccount)
	}
	if a.byAccount == nil {
		a.byAccount = map[string]int{}
	}
	a.total++
	a.byAccount[account]++
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.total--
		if a.byAccount[account]--; a.byAccount[account] == 0 {
			delete(a.byAccount, account)
		}
	}, nil
}

// admit counts a call of op.
func (c *call) admit(op *operation) (leave func(), err error) {
	switch {
	case c.Buckets.Remote == nil:
		return func() {}, nil
	case op.is(streams | copies), op.name == "GetObject":
		return c.transfers.enter(c.Caller.Account)
	}
	return c.others.enter(c.Caller.Account)
}
