package ingest

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"

	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// allIndexes are the Indexes of a whole request.
var allIndexes = func() (all [stream.MaxPutRecords]uint16) {
	for i := range all {
		all[i] = uint16(i)
	}
	return all
}()

// newCall returns the identity of a request with at most stream.MaxPutRecords records.
func newCall(a *invocation.Attempt, records []stream.PutRecord) *invocation.Call {
	be := binary.BigEndian
	// A fast hash is enough for the content: a caller who made it collide would lose only its own records.
	var content xxhash.Digest
	content.Reset()
	var head [3 * 8]byte
	for i := range records {
		r := &records[i]
		var explicit stream.HashKey
		sizes := uint64(len(r.Data))<<32 | uint64(len(r.PartitionKey))<<1
		if r.ExplicitHashKey != nil {
			explicit, sizes = *r.ExplicitHashKey, sizes|1
		}
		be.AppendUint64(be.AppendUint64(be.AppendUint64(head[:0], sizes), explicit.Hi), explicit.Lo)
		_, _ = content.Write(head[:]) // a Digest never fails
		_, _ = content.WriteString(r.PartitionKey)
		_, _ = content.Write(r.Data)
	}
	if planted.On(planted.RetryAnyContent) {
		content.Reset()
	}
	name := be.AppendUint64(make([]byte, 0, 256), content.Sum64())
	sum := sha256.Sum256(varint.AppendSized(varint.AppendSized(name, a.Principal), a.ID))
	return &invocation.Call{
		ID: invocation.ID{Hi: be.Uint64(sum[:]), Lo: be.Uint64(sum[8:])}, Attempt: a.Number, Nonce: rand.Uint64() | 1,
		Indexes: allIndexes[:len(records):len(records)],
	}
}
