package fetch

import (
	"crypto/subtle"
	"hash/maphash"
	"sync/atomic"

	"github.com/runnel-io/runnel/stream"
)

// tokenCache remembers the iterators that were verified last. One call opens its iterator several times: to
// authorize it, to reserve memory and to read. It is safe for concurrent use.
type tokenCache struct {
	seed  maphash.Seed
	slots [256]atomic.Pointer[openedToken]
}

type openedToken struct {
	text     []byte
	keys     stream.Keyring
	iterator stream.Iterator
}

// open is keys.OpenIterator.
func (c *tokenCache) open(keys stream.Keyring, token string, nowMs int64) (stream.Iterator, error) {
	slot := &c.slots[maphash.String(c.seed, token)%uint64(len(c.slots))]
	if t := slot.Load(); t != nil && subtle.ConstantTimeCompare(t.text, []byte(token)) == 1 &&
		t.keys == keys && nowMs-t.iterator.IssuedMs <= stream.TokenLifeMs {
		return t.iterator, nil
	}
	it, err := keys.OpenIterator(token, nowMs)
	if err == nil {
		slot.Store(&openedToken{[]byte(token), keys, it})
	}
	return it, err
}

func (svc *Service) openToken(token string, nowMs int64) (stream.Iterator, error) {
	return svc.tokens.open(svc.meta.Keyring(), Unquote(token), nowMs)
}
