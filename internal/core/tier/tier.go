// Package tier writes and reads the objects of tiered storage. An object holds blocks of one stream,
// regrouped by shard, and an index. docs/internals/formats/tier.md draws the format.
//
// The package knows nothing of Raft or segments. The caller chooses what goes into an object, names
// it, and keeps the Ref that Upload returns.
//
// A missing or corrupt object gives stream.CodeCorrupt, and any other failure of the store gives
// stream.CodeUnavailable. Both name the object, and neither says anything about the local replica.
package tier

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"

	"github.com/runnel-io/runnel/stream"
)

// Source is the reading half of a Store.
type Source interface {
	// OpenRange reads length bytes from offset, or fewer if the object ends before. length must be
	// positive. The error for a missing object matches fs.ErrNotExist.
	OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error)
}

// Store holds objects under slash-separated names. It is safe for concurrent use.
type Store interface {
	Source
	// Put calls write once and stores its output durably, whole or not at all. If the name is
	// taken, either object may remain. After an error the object may exist, or appear later.
	Put(ctx context.Context, name string, write func(io.Writer) error) error
	// List yields the names that begin with prefix, in no particular order.
	List(ctx context.Context, prefix string) iter.Seq2[string, error]
	// Remove deletes an object. A missing object is not an error.
	Remove(ctx context.Context, name string) error
}

// Ref identifies an object and its exact contents. The contents do not depend on the name, so a copy
// under another name has the same other fields.
type Ref struct {
	Name       string
	Bytes      int64  // size of the object
	IndexBytes uint32 // size of the index, which ends the object
	Sum        uint32 // checksum of the index, which has the checksums of all blocks
}

// The causes of errors with stream.CodeCorrupt, for errors.Is.
var (
	ErrMissing = errors.New("missing from the object store")
	ErrCorrupt = errors.New("corrupt")
)

type objectError struct {
	name  string
	cause error
}

func (e objectError) Error() string { return e.cause.Error() }
func (e objectError) Unwrap() error { return e.cause }

// DamagedObject returns the name of the object that err reports as missing or corrupt.
func DamagedObject(err error) (name string, ok bool) {
	e, ok := errors.AsType[objectError](err)
	return e.name, ok
}

func corrupt(name string, cause error) error {
	return stream.Errorf(stream.CodeCorrupt, "tiered object %s is %w: %v", name, objectError{name, ErrCorrupt}, cause)
}

// readError classifies a failed read. The store's own message can contain addresses and account
// names, so it is only the cause, which clients do not receive.
func readError(name string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return stream.Errorf(stream.CodeCorrupt, "tiered object %s is %w; check that --tier-to names the same location on every node", name, objectError{name, ErrMissing})
	case errors.Is(err, errNotConfigured):
		return err
	case errors.Is(err, errTruncated):
		return corrupt(name, err)
	}
	return stream.Wrap(stream.CodeUnavailable, err, fmt.Sprintf("cannot read tiered object %s from the object store", name))
}

var errNotConfigured = errors.New("this node was started without --tier-to")

func errNoStore(name string) error {
	return stream.Errorf(stream.CodeUnavailable, "cannot read tiered object %s: %w", name, errNotConfigured)
}
