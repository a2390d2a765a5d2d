package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
)

// Document is a small value that a service keeps in the metadata.
type Document = metadata.Document

// SetDocument replaces a document if it has the given version, 0 meaning that it does not exist. An
// empty value deletes it. Errors: CodeFenced for another version, CodeOverloaded for too many changes
// per second, and CodeLimitExceeded if the size limit is reached.
func (b *Broker) SetDocument(ctx context.Context, name string, version uint32, value []byte) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.SetDocument{Name: name, Version: version, Value: value})
	return err
}

// Document returns a document after a metadata read barrier, or nil if it does not exist.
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

// Documents returns the documents with a name prefix, in name order, after a metadata read barrier.
func (b *Broker) Documents(ctx context.Context, prefix string) ([]*Document, error) {
	if err := b.cluster.ReadBarrier(ctx); err != nil {
		return nil, err
	}
	return b.meta.Documents(prefix), nil
}
