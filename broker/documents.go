package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
)

// Document is something that another part of the program keeps in the metadata.
type Document = metadata.Document

// SetDocument replaces that version of a document, 0 being none, or with no value removes it.
// stream.CodeFenced says that it has another version, CodeOverloaded that there are too many changes
// a second, and CodeLimitExceeded that there is no room.
func (b *Broker) SetDocument(ctx context.Context, name string, version uint32, value []byte) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.SetDocument{Name: name, Version: version, Value: value})
	return err
}

// Document finds a document, as it was at the time of the call or later; nil if there is none.
func (b *Broker) Document(ctx context.Context, name string) (*Document, error) {
	if err := b.cluster.ReadBarrier(ctx); err != nil {
		return nil, err
	}
	d, _ := b.meta.Document(name)
	return d, nil
}

// LocalDocument returns a document as this node last saw it, or nil. It does not block.
func (b *Broker) LocalDocument(name string) *Document {
	d, _ := b.meta.Document(name)
	return d
}

// Documents are those whose names begin with a prefix, by name, as Document finds them.
func (b *Broker) Documents(ctx context.Context, prefix string) ([]*Document, error) {
	if err := b.cluster.ReadBarrier(ctx); err != nil {
		return nil, err
	}
	return b.meta.Documents(prefix), nil
}
