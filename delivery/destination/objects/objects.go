// Package objects delivers batches as objects of a Store, each batch as one, or one for each
// partition.
package objects

import (
	"context"
	"errors"
	"io"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/delivery/pack"
)

// Content begins the content of the object of that name.
type Content func(w io.Writer, name string) (Writer, error)

// Writer writes records as the content of an object. Close ends it. Write must not keep the pointer r.
type Writer interface {
	Write(r *destination.Record) error
	Close() error
}

// Plain has the records one after the other, with nothing between them, in a compression.
func Plain(f pack.Format) Content {
	return func(w io.Writer, name string) (Writer, error) {
		packed, err := pack.NewWriter(w, f, name)
		return plain{packed}, err
	}
}

type plain struct{ io.WriteCloser }

func (p plain) Write(r *destination.Record) error {
	_, err := p.WriteCloser.Write(r.Data)
	return err
}

// Names gives a batch the name of its object: the same whenever it comes, and of no other.
type Names interface {
	Records(b objectname.Batch) (string, error)
}

// Destination is a destination.Destination.
type Destination struct {
	store   destination.Store
	names   Names
	content Content
}

var _ destination.Destination = (*Destination)(nil)

// New makes a Destination of a Store.
func New(store destination.Store, names Names, content Content) *Destination {
	return &Destination{store, names, content}
}

// errNothing has no object appear for a batch of which processors have left nothing.
var errNothing = errors.New("there are no records")

// Deliver implements destination.Destination. No record fails for itself.
func (d *Destination) Deliver(ctx context.Context, b *destination.Batch) ([]destination.Failure, error) {
	name, err := d.names.Records(objectname.Batch{ID: b.ID, Arrived: b.Arrived})
	if err != nil {
		return nil, &destination.Error{Refused: true, Err: err}
	}
	return nil, put(ctx, d.store, name, d.content, b.Records)
}

// put writes an object, if there are records.
func put(ctx context.Context, store destination.Store, name string, content Content, records destination.Records) error {
	err := store.Put(ctx, destination.Object{Name: name, Write: func(w io.Writer) error {
		object, err := content(w, name)
		if err != nil {
			return err
		}
		some := false
		var r destination.Record // escapes, so one per iteration would be an allocation per record
		for r, err = range records {
			if err != nil {
				return err
			}
			if err := object.Write(&r); err != nil {
				return err
			}
			some = true
		}
		if !some {
			return errNothing
		}
		return object.Close()
	}})
	if errors.Is(err, errNothing) {
		err = nil
	}
	return err
}
