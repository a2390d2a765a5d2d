// Package blockmix helps a test to store plain, compressed and encrypted blocks in one shard, and to
// prove that it has.
package blockmix

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// Form is how a block is stored.
type Form struct {
	Compression compression.Setting // never Default
	Encrypted   bool
}

// The forms that a stream has by default, before and from format version 6.
var (
	Plain = Form{Compression: compression.None}
	Fast  = Form{Compression: compression.Fast}
)

// Forms lists all forms, the encrypted ones last.
var Forms = []Form{Fast, Plain, {compression.Small, false}, {compression.Small, true}, {compression.None, true}, {compression.Fast, true}}

// Of returns the form of a block that has been decrypted, but not expanded.
func Of(b stream.Block) Form {
	f := Form{compression.None, b.Encrypted()}
	if body := compression.Body(b); frames.Contains(body, frames.Small) {
		f.Compression = compression.Small
	} else if body != nil {
		f.Compression = compression.Fast
	}
	return f
}

// RecordBytes is a size at which a single record makes its block large enough to be compressed.
const RecordBytes = 2200

// Data returns n bytes that both codecs shrink to about a quarter.
func Data(seed string, n int) []byte { return bytes.Repeat(testenv.Noise(seed, n/4+1), 4)[:n] }

// Broker is implemented by *broker.Broker, whose own tests import this package.
type Broker interface {
	SetCompression(ctx context.Context, name string, to compression.Setting) error
	StartEncryption(ctx context.Context, name, keyID string) error
	StopEncryption(ctx context.Context, name, keyID string) error
	Iterator(ctx context.Context, name, shard string, from stream.From) (string, error)
	ReadCompressed(ctx context.Context, token string, limit, maxBytes int) (stream.ReadResult, error)
}

// Set gives the form to a stream's new blocks. It fails while the stream is updating, and can be repeated.
// The nodes need the default key, as from clustertest.Keys.
func (f Form) Set(ctx context.Context, b Broker, name string) error {
	change := b.StopEncryption
	if f.Encrypted {
		change = b.StartEncryption
	}
	// The start of encryption resets the choice of compression, so it comes first.
	return errors.Join(change(ctx, name, "alias/aws/kinesis"), b.SetCompression(ctx, name, f.Compression))
}

// Counts holds the number of blocks of each form.
type Counts map[Form]int

// Count reads all blocks of a shard.
func Count(ctx context.Context, b Broker, name string, shard uint32) (Counts, error) {
	counts := Counts{}
	token, err := b.Iterator(ctx, name, stream.ShardName(shard), stream.From{Kind: stream.TrimHorizon})
	for more := true; more && err == nil; {
		var res stream.ReadResult
		res, err = b.ReadCompressed(compression.AcceptVector(ctx), token, stream.MaxReadRecords, stream.MaxReadBytes)
		for _, rb := range res.Blocks {
			counts.Add(rb)
		}
		token, more = res.NextToken, res.NextToken != "" && len(res.Blocks) > 0
	}
	return counts, err
}

// Add counts a block from a read that accepts compressed blocks. It ignores a part of a block, which is
// always sent expanded.
func (c Counts) Add(rb stream.ReadBlock) {
	if rb.First == rb.Block.Header().First && rb.Last == rb.Block.Last() {
		c[Of(rb.Block)]++
	}
}

// Want returns an error unless exactly these forms occur.
func (c Counts) Want(forms ...Form) error {
	if len(c) != len(forms) || slices.ContainsFunc(forms, func(f Form) bool { return c[f] == 0 }) {
		return fmt.Errorf("the blocks have the forms %+v, want %+v", c, forms)
	}
	return nil
}
