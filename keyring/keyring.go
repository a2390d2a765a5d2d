// Package keyring keeps the keys that wrap the data keys of encrypted streams:
// in a file of the operator, or, behind the same small interface, in any other
// key management service.
//
// It encrypts no records and knows no streams: who seals blocks asks for a data
// key once in a while. The forms of the file and of what it wraps are drawn in
// docs/internals/formats/keyring.md.
package keyring

import (
	"context"

	"github.com/runnel-io/runnel/stream"
)

// KMS wraps data keys. Errors are *stream.Error with the codes of keys
// (stream.CodeKeyDisabled and those after it). Any goroutine may call it.
type KMS interface {
	// GenerateDataKey makes a data key, wrapped with the key that name stands for:
	// an id, an alias with its "alias/", or the ARN of either.
	GenerateDataKey(ctx context.Context, name, purpose string) (DataKey, error)
	// Decrypt unwraps a data key that was made for the same purpose, with whatever
	// key that was.
	Decrypt(ctx context.Context, wrapped []byte, purpose string) (Secret, error)
}

// Secret is a data key in the clear. It is never stored or logged.
type Secret [stream.DataKeySize]byte

// String keeps secrets out of logs.
func (Secret) String() string { return "secret" }

// GoString keeps secrets out of logs.
func (Secret) GoString() string { return "secret" }

// DataKey is a new data key, and the form in which it may be kept.
type DataKey struct {
	Secret  Secret
	Wrapped []byte
}

// DefaultAlias names the key that streams are encrypted with if their owner has
// none of his own.
const DefaultAlias = "alias/aws/kinesis"
