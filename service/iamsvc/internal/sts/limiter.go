package sts

import (
	"net/netip"
	"sync"
	"time"

	"github.com/runnel-io/runnel/auth/recent"
	"github.com/runnel-io/runnel/broker/quota"
)

// Unsigned requests per second. The limit for an address keeps one client from using up the node's.
const (
	addressRate  = 20
	nodeRate     = 200
	burstSeconds = 5
)

// limiter bounds the work that callers without an access key can cause.
type limiter struct {
	mu        sync.Mutex
	node      quota.Bucket
	addresses recent.Map[netip.Addr, *quota.Bucket]
}

func newLimiter() *limiter {
	l := &limiter{node: quota.NewBucket(nodeRate, nodeRate*burstSeconds, time.Now())}
	l.addresses.Size = 1024
	return l
}

func (l *limiter) allow(from netip.Addr, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	bucket, ok := l.addresses.Get(from)
	if !ok {
		bucket = new(quota.NewBucket(addressRate, addressRate*burstSeconds, now))
		l.addresses.Put(from, bucket)
	}
	return bucket.Take(now, 1) && l.node.Take(now, 1)
}
