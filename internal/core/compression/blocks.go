package compression

import (
	"context"

	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// Body returns the body of a block that is compressed and not sealed, and otherwise nil.
func Body(b stream.Block) []byte {
	if !b.Compressed() || b.Sealed() {
		return nil
	}
	const sumBytes = 4
	encoded := b.Encoded()
	return encoded[stream.BlockOverhead-sumBytes : len(encoded)-sumBytes]
}

type vectorKey struct{}

// AcceptVector marks a read or a new subscription whose reader can expand frames.Vector. Released readers
// that accept compressed blocks know only the older codecs, and get such blocks expanded.
func AcceptVector(ctx context.Context) context.Context {
	return context.WithValue(ctx, vectorKey{}, true)
}

// AcceptsVector reports whether AcceptVector has marked ctx.
func AcceptsVector(ctx context.Context) bool { return ctx.Value(vectorKey{}) != nil }

// UsesVector reports whether a decrypted block has a frame of frames.Vector.
func UsesVector(b stream.Block) bool { return frames.Contains(Body(b), frames.Vector) }
