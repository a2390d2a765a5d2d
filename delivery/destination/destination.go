// Package destination says what a place is to which records are delivered. There are two
// kinds, each with one method: a Destination takes batches of records, a Store keeps
// objects. Package objects makes a Destination of a Store.
//
// What all of them owe: a batch or an object comes again, with the same id or name,
// whenever it is not known whether it has arrived: after an error, a lost answer, a crash.
// Coming twice, even at the same time, must do no harm; where the place can tell, it must
// have no effect. Calls end when their context does. Every implementation passes the suite
// of package deliverytest.
package destination

import (
	"context"
	"fmt"
	"io"
	"iter"
	"time"
)

// Batch is what is delivered at once: records of one shard, in order.
type Batch struct {
	ID      [16]byte // of this range of records, whoever delivers it
	Shard   string
	Arrived time.Time // when its first record did
	Bytes   int64     // of its data, about
	// Records may be ranged over more than once, but is then made anew each time.
	Records Records
}

// Destination takes batches. Any goroutine may call it.
type Destination interface {
	// Deliver returns when every record of the batch has arrived, but for those that it tells
	// of. After an error nothing is known unless it is an Error that says more, and the batch
	// comes again. The server's own destinations must not use the keys and data once every record has
	// arrived, because its source lends that memory. Records from any other source may be kept.
	Deliver(ctx context.Context, b *Batch) ([]Failure, error)
}

// Failure is a record that has not arrived.
type Failure struct {
	Record ID
	// Again tells that it may arrive when it comes again. Others are set aside.
	Again bool
	// Refused tells that the place has surely not stored it. If that is so for a whole batch, it
	// may come again by a newer definition.
	Refused bool
	// Kind is the category under which it is set aside; "" is that of the destination.
	Kind    string
	Code    string // as Firehose tells it
	Message string
	Details map[string]any // more members of the document that is set aside
}

// Kinds of failures before the destination.
const (
	KindProcessing = "processing-failed"
	KindConversion = "format-conversion-failed"
)

// Error is why a batch has not arrived.
type Error struct {
	Code string // as Firehose tells it, "" if it has no word for it
	// Refused tells that nothing has been stored: the batch may come again under another name.
	Refused bool
	Err     error
}

func (e *Error) Error() string { return e.Err.Error() }

// Unwrap gives the reason.
func (e *Error) Unwrap() error { return e.Err }

// Object is an object to be stored.
type Object struct {
	Name string // fit for objectname.Check
	// Write writes the content. It is called once, and returns the first error of w.
	Write func(w io.Writer) error
	Terms
	// Replace makes S3, Google Cloud Storage and Azure overwrite an object of that name. Other stores ignore it.
	Replace bool
}

// Terms are what S3 is told with an object. Other stores have no such things.
type Terms struct {
	Class string // of storage, as S3 calls it; "" is the usual one
	Owner string // the account that the bucket must be of; "" for any
}

// ReadUpTo reads all of r, which may have so many bytes.
func ReadUpTo(r io.Reader, most int64) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, most+1))
	if err == nil && int64(len(b)) > most {
		return nil, fmt.Errorf("larger than the limit of %d bytes", most)
	}
	return b, err
}

// Store keeps objects. Any goroutine may call it.
type Store interface {
	// Put makes an object visible, whole or not at all: if Write fails, not at all. If there is
	// an object of that name, either of them stays. Errors are as those of a Destination.
	Put(ctx context.Context, o Object) error
}

// Archive is a Store whose objects can be found, read and removed.
type Archive interface {
	Store
	// List gives the names that begin with prefix and come after another in the Store's own
	// order; "" is before all.
	List(ctx context.Context, prefix, after string) iter.Seq2[string, error]
	// Open reads an object. ctx ends that, too.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// Remove removes an object. There may be none.
	Remove(ctx context.Context, name string) error
}
