package kinesissource

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// product is the implementation of Kinesis that a source runs.
type product int

const (
	anyKinesis product = iota // of which only the promises of the API are known
	runnel
	moto
)

// recognize finds the product from a shard iterator. A description is not enough: every member that the released
// Runnels send is also AWS's, and so is the layout of their numbers.
func (r *remote) recognize(ctx context.Context, listed []mirror.Shard) (product, error) {
	if !slices.ContainsFunc(listed, func(s mirror.Shard) bool { return s.CreatedSec != 0 || len(s.StartNumber) == 1 }) {
		return anyKinesis, nil // neither a Runnel nor moto has numbered any shard
	}
	return r.product.get(ctx, time.Hour, func() (product, error) {
		t := &target{remote: r, shard: listed[len(listed)-1]}
		err := newPoller(t, r.source.cfg.Share).ensureIterator(ctx)
		return productOf(t.at.token, r.name, t.shard.Index), err
	})
}

// isRunnel reports whether a description has found a Runnel.
func (r *remote) isRunnel() bool {
	l := r.product.latest.Load()
	return l != nil && l.value == runnel
}

// productOf looks for the stream and the shard in the places where a product's iterators have them in clear text.
func productOf(iterator, name string, shard uint32) product {
	const version, shardAt, nameAt, sumBytes = 1, 21, 33, 16 // of stream.Keyring.SealIterator, in every release
	if b, err := base64.RawURLEncoding.DecodeString(iterator); err == nil && len(b) > nameAt+sumBytes &&
		b[0] == version && binary.BigEndian.Uint32(b[shardAt:]) == shard && bytes.Contains(b[nameAt:len(b)-sumBytes], []byte(name)) {
		return runnel
	}
	if b, err := base64.StdEncoding.DecodeString(iterator); err == nil && strings.HasSuffix(iterator, "\n") &&
		bytes.HasPrefix(b, []byte(name+":"+stream.ShardName(shard)+":")) {
		return moto
	}
	return anyKinesis
}
