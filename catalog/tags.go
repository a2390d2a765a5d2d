package catalog

import (
	"context"
	"maps"
	"strings"
	"unicode"

	"github.com/runnel-io/runnel/stream"
)

// maxTags is the number of tags that one resource can have.
const maxTags = 50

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
		tags, err := r.tagsIn(of, now)
		if err != nil {
			return err
		}
		if *tags == nil {
			*tags = map[string]string{}
		}
		for _, key := range remove {
			delete(*tags, key)
		}
		maps.Copy(*tags, set)
		return checkTagCount(len(*tags))
	})
}

func checkTags(tags map[string]string) error {
	for key, value := range tags {
		if strings.ContainsFunc(key+value, unicode.IsControl) {
			return stream.Errorf(stream.CodeInvalidArgument, "Tag %.200q has a control character in its key or value; remove it.", key)
		}
	}
	return checkTagCount(len(tags))
}

func checkTagCount(n int) error {
	if n > maxTags {
		return stream.Errorf(stream.CodeInvalidArgument, "The resource would have %d tags; the limit is %d.", n, maxTags)
	}
	return nil
}
