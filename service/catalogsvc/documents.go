package catalogsvc

import (
	"context"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/catalog"
)

// documents stores the catalog in the metadata group.
type documents struct{ broker *broker.Broker }

func (d documents) SetDocument(ctx context.Context, name string, version uint32, value []byte) error {
	return d.broker.SetDocument(ctx, name, version, value)
}

func (d documents) Document(ctx context.Context, name string) (catalog.Document, error) {
	found, err := d.broker.Document(ctx, name)
	if err != nil || found == nil {
		return catalog.Document{}, err
	}
	return catalog.Document{Name: found.Name, Version: found.Version, Value: found.Value}, nil
}

func (d documents) Documents(ctx context.Context, prefix string) ([]catalog.Document, error) {
	found, err := d.broker.Documents(ctx, prefix)
	all := make([]catalog.Document, len(found))
	for i, one := range found {
		all[i] = catalog.Document{Name: one.Name, Version: one.Version, Value: one.Value}
	}
	return all, err
}

func (d documents) Get(ctx context.Context, name string) ([]byte, uint32, error) {
	found, err := d.Document(ctx, name)
	return found.Value, found.Version, err
}

func (d documents) Values(ctx context.Context, prefix string) (values [][]byte, err error) {
	found, err := d.broker.Documents(ctx, prefix)
	for _, one := range found {
		values = append(values, one.Value)
	}
	return values, err
}
