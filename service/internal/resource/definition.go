// Package resource stores the resources of a service in the key-value store. A service declares
// each type once:
//
//	notes := resource.New(env, resource.Definition[Note]{
//		Partition: "notes", Kind: "note", Noun: "Note", Quota: resource.Quota{Limit: 100}, Watched: true,
//	})
//	note, err := notes.Create(ctx, caller.Realm, "plan", &Note{Text: "draft"})
//	note, err = notes.Update(ctx, caller.Realm, "plan", func(n *Note) error { n.Text = "final"; return nil })
//	notes.Watch(ctx, func(all []*Note) { … }) // in the service's Run, on every node
//
// Each account and region has its own names. Any node serves any call, reads are linearizable,
// writes are atomic, and backups include the rows. A collection creates resources only in the regions
// that the operator allows the account, but checks no permissions.
//
// The rows are:
//
//	KIND/ACCOUNT/REGION/NAME    the version byte 01, then the resource as JSON
//	KIND-count/ACCOUNT/REGION   a counter, if there is a quota
//	KIND-changes                a counter that every write raises, if the collection is watched
package resource

import (
	"bytes"
	"context"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

// Definition declares a type of resource. Partition and Kind are required, and are part of the
// stored format. Collections that share a partition can change in one transaction; see [Collection.In].
type Definition[T any] struct {
	Partition kv.Partition
	Kind      string // begins the keys
	Noun      string // names the type in errors, as in "Role ann does not exist."
	// NotFound and Exists replace the errors with stream.CodeNotFound and stream.CodeInUse.
	NotFound, Exists ErrorFunc

	Quota Quota
	// Tags returns the field that holds a resource's tags, if it has any. Create and Tag apply TagRules.
	Tags     func(*T) *map[string]string
	TagRules tags.Rules
	// Check rejects a resource that is about to be created or updated. It may add conditions to txn.
	Check func(ctx context.Context, txn *kv.Txn, v *T) error
	// Repeats makes Create idempotent. It reports whether the request to create v is a repetition of
	// the one that created stored, usually by comparing the request tokens that both contain.
	Repeats func(stored, v *T) bool
	// Builtin returns a resource that exists in every realm before it is first stored, or nil. Such a
	// resource is not listed until then, does not count against the quota, and must not be deleted.
	Builtin func(name string) *T
	// Watched enables Snapshot and Watch. Every node then keeps all resources in memory.
	Watched bool

	Layout Layout[T]
}

// ErrorFunc returns an error about a resource.
type ErrorFunc func(of stream.Realm, name string) error

// Quota limits the number of resources of an account in one region. The zero Quota sets no limit.
// A quota must be there from the first release of a collection, because it keeps a counter.
type Quota struct {
	Limit      int64
	AllRegions bool      // the limit is for the account's regions together
	Exceeded   ErrorFunc // replaces the error with stream.CodeLimitExceeded
}

// Layout changes the rows from those in the package comment. Most collections leave it zero.
type Layout[T any] struct {
	// Parts are the kinds of further rows of each resource, such as a large or a secret one. They need
	// Encode and Decode.
	Parts []string
	// Encode returns the values of the main row and of the parts. A nil value deletes its part.
	Encode func(*T) ([][]byte, error)
	// Decode receives the main row, which exists, and then the parts unless only that row was read.
	Decode func([]kv.Item) (*T, error)
	// Unique means that a writer that finds its own bytes in the last row may report success, for
	// example because they include a random ID. It lets the collection resolve an unknown outcome.
	Unique bool
	// Global means that names are unique in the cluster. Keys are KIND/NAME, and realms are ignored.
	Global bool

	CountKind   string // replaces KIND-count
	ChangesKey  string // replaces KIND-changes
	EmptyMarker bool   // that row is empty instead of a counter
	ChangesCall string // replaces the name of the peer call that announces a change, PARTITION/KIND.changed
}

func (d *Definition[T]) key(kind string, of stream.Realm, names ...string) []byte {
	if d.Layout.Global {
		return []byte(kind + "/" + strings.Join(names, "/"))
	}
	return kvdoc.Key(kind, of, names...)
}

// rowKeys returns the keys of all rows of the resource whose main row has the key main.
func rowKeys(mainKind string, parts []string, main []byte) [][]byte {
	keys := [][]byte{main}
	for _, kind := range parts {
		keys = append(keys, append([]byte(kind), main[len(mainKind):]...))
	}
	return keys
}

func (d *Definition[T]) encode(v *T) ([][]byte, error) {
	if d.Layout.Encode != nil {
		return d.Layout.Encode(v)
	}
	return [][]byte{kvdoc.Encode(v)}, nil
}

// decode returns nil if the resource is not stored.
func (d *Definition[T]) decode(rows []kv.Item) (*T, error) {
	if d.Layout.Decode != nil && rows[0].Revision != 0 {
		return d.Layout.Decode(rows)
	}
	return kvdoc.Decode[T](rows[0])
}

// Among returns the resources among all items of the partition, for tools that read a data directory.
func (d Definition[T]) Among(items []kv.Item) (all []*T, _ error) {
	byKey := map[string]kv.Item{}
	for _, item := range items {
		byKey[string(item.Key)] = item
	}
	for _, item := range items {
		if !bytes.HasPrefix(item.Key, []byte(d.Kind+"/")) {
			continue
		}
		rows := lists.Map(rowKeys(d.Kind, d.Layout.Parts, item.Key), func(key []byte) kv.Item { return byKey[string(key)] })
		v, err := d.decode(rows)
		if err != nil {
			return nil, err
		}
		all = append(all, v)
	}
	return all, nil
}

// fail returns the error of custom or, if that is nil, the usual one.
func fail(custom ErrorFunc, of stream.Realm, name string, code stream.Code, format string, args ...any) error {
	if custom != nil {
		return custom(of, name)
	}
	return stream.Errorf(code, format, args...)
}
