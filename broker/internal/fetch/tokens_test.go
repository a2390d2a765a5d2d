package fetch

import (
	"errors"
	"hash/maphash"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func TestCachedTokensOpenAsUncachedOnes(t *testing.T) {
	key := func(id uint32) stream.TokenKey { return stream.TokenKey{ID: id, Secret: [32]byte{byte(id)}} }
	keys, cache := stream.Keyring{Current: key(1)}, tokenCache{seed: maphash.MakeSeed()}
	for position := range stream.Position(1000) { // more than the cache has slots
		token := keys.SealIterator(stream.Iterator{Stream: 7, StreamName: "s", Position: position, IssuedMs: 1000})
		for _, c := range []struct {
			keys  stream.Keyring
			token string
			nowMs int64
		}{
			{keys, token, 1000},
			{keys, token, 1000 + stream.TokenLifeMs},
			{keys, token, 1001 + stream.TokenLifeMs},
			{keys, token[1:], 1000},
			{stream.Keyring{Current: key(3), Previous: key(2)}, token, 1000},
			{stream.Keyring{Current: key(2), Previous: key(1)}, token, 1000},
		} {
			want, wantErr := c.keys.OpenIterator(c.token, c.nowMs)
			if got, err := cache.open(c.keys, c.token, c.nowMs); got != want || !errors.Is(err, wantErr) {
				t.Fatalf("%+v: got %+v, %v; want %+v, %v", c, got, err, want, wantErr)
			}
		}
	}
}

func TestOpeningATokenAgainVerifiesNothing(t *testing.T) {
	keys, cache := stream.Keyring{Current: stream.TokenKey{ID: 1}}, tokenCache{seed: maphash.MakeSeed()}
	token := keys.SealIterator(stream.Iterator{StreamName: "s"})
	if allocs := testing.AllocsPerRun(100, func() { _, _ = cache.open(keys, token, 0) }); allocs > 1 {
		t.Errorf("%v allocations", allocs)
	}
}
