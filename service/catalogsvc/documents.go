package catalogsvc

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/stream"
)

// documents stores the catalog in the metadata group.
type documents struct{ broker *broker.Broker }

func (d documents) SetDocument(ctx context.Context, name string, version uint32, value []byte) error {
	if of, ok := resourceRealm(name); ok && version == 0 && len(value) > 0 && d.broker.LocalDocument(name) == nil {
		if err := d.broker.CheckRegion(of); err != nil {
			return err
		}
	}
	if err := space(d).admit(name, value); err != nil {
		return err
	}
	return d.broker.SetDocument(ctx, name, version, value)
}

// resourceRealm returns the realm of a document, whose name is catalog/KIND/ACCOUNT/REGION/NAME, if
// it is a resource of its own. Tables, partitions and schemas are the contents of one: existing
// crawlers, delivery streams and producers must be able to add them.
func resourceRealm(name string) (stream.Realm, bool) {
	parts := strings.SplitN(name, "/", 5)
	if len(parts) < 5 {
		return stream.Realm{}, false
	}
	kind := parts[1]
	return stream.Realm{Account: parts[2], Region: parts[3]}, kind == "database" || kind == "registry" || kind == "crawler"
}

func (d documents) Document(ctx context.Context, name string) (catalog.Document, error) {
	found, err := d.broker.Document(ctx, name)
	if err != nil || found == nil {
		return catalog.Document{}, err
	}
	return documentOf(found), nil
}

func documentOf(d *broker.Document) catalog.Document {
	return catalog.Document{Name: d.Name, Version: d.Version, Value: d.Value}
}

func (d documents) Documents(ctx context.Context, prefix string) ([]catalog.Document, error) {
	found, err := d.broker.Documents(ctx, prefix)
	return lists.Map(found, documentOf), err
}

func (d documents) Get(ctx context.Context, name string) ([]byte, uint32, error) {
	found, err := d.Document(ctx, name)
	return found.Value, found.Version, err
}

func (d documents) Values(ctx context.Context, prefix string) ([][]byte, error) {
	found, err := d.broker.Documents(ctx, prefix)
	return lists.Map(found, func(one *broker.Document) []byte { return one.Value }), err
}
