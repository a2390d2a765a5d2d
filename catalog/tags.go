package catalog

import (
	"context"

	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/stream"
)

var tagRules = tags.Rules{Check: tags.NoControlCharacters}

// Resource names something that has tags: a database, a registry, or a schema of a registry.
type Resource struct{ Database, Registry, Schema string }

// ARN returns the ARN of the resource in a realm.
func (r Resource) ARN(of stream.Realm) string {
	switch {
	case r.Database != "":
		return ARN(of, r.Database, "")
	case r.Schema != "":
		return SchemaARN(of, r.Registry, r.Schema)
	}
	return RegistryARN(of, r.Registry)
}

// document returns the name of the resource's document. Tags are stored in that document, so they
// are created, backed up and deleted with the resource.
func (r Resource) document(of stream.Realm) string {
	switch {
	case r.Database != "":
		return place(databases, of, r.Database)
	case r.Schema != "":
		return exactly(schemas, of, r.Registry, r.Schema)
	}
	return exactly(registries, of, r.Registry)
}

// tagsIn returns the tags in the content of the resource's document.
func (r Resource) tagsIn(of stream.Realm, c *content) (*map[string]string, error) {
	switch {
	case c.Database != nil:
		return &c.Database.Tags, nil
	case c.Schema != nil:
		return &c.Schema.Tags, nil
	case c.Registry != nil:
		return &c.Registry.Tags, nil
	}
	return nil, stream.Errorf(stream.CodeNotFound, "Resource %.900s not found.", r.ARN(of))
}

// Tags returns the tags of a resource.
func (c *Catalog) Tags(ctx context.Context, of stream.Realm, r Resource) (map[string]string, error) {
	found, err := c.read(ctx, r.document(of))
	if err != nil {
		return nil, err
	}
	tags, err := r.tagsIn(of, found)
	if err != nil {
		return nil, err
	}
	return *tags, nil
}

// Tag removes the tags with the given keys from a resource and then sets others.
func (c *Catalog) Tag(ctx context.Context, of stream.Realm, r Resource, set map[string]string, remove []string) error {
	if err := checkTags(set); err != nil {
		return err
	}
	return c.change(ctx, r.document(of), func(now *content) error {
		stored, err := r.tagsIn(of, now)
		if err == nil {
			*stored, err = tagRules.Apply(*stored, set, remove)
		}
		return err
	})
}

// checkTags checks the tags of a new resource.
func checkTags(set map[string]string) error {
	_, err := tagRules.Apply(nil, set, nil)
	return err
}
