package resource

import (
	"context"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// Collection holds the resources of one type, for all accounts and regions. It is safe for concurrent use.
//
// It is an interface so that only the package that calls New compiles the implementation. The compiler
// would instantiate a generic struct again in every package that can reach it, even through private fields.
type Collection[T any] interface {
	// In returns a view whose writes are added to txn instead of being committed, and whose Get makes txn
	// depend on what it reads. txn comes from Change of a parent resource in the same partition. The view
	// does not see what txn has written, and announces nothing, so its watchers notice a write when they poll.
	// It may create resources in any region in which the parent exists.
	In(txn *kv.Txn) Collection[T]

	// Main returns a view that reads and updates only the main row of each resource. It must not create or delete.
	Main() Collection[T]

	// Get returns a resource, or an error with stream.CodeNotFound.
	Get(ctx context.Context, of stream.Realm, name string) (*T, error)

	// List returns a page of a realm's resources in the order of their names. next is "" at the end. A page
	// may be shorter than its limit. With parents, it lists the resources named PARENT/…/NAME.
	List(ctx context.Context, of stream.Realm, page Page, parents ...string) (found []*T, next string, err error)

	// All returns all of a realm's resources in the order of their names. They may change while it reads them.
	All(ctx context.Context, of stream.Realm) ([]*T, error)

	// Create stores a new resource and returns it. If the name is taken, it returns the stored resource
	// if Definition.Repeats says so, and otherwise an error with stream.CodeInUse.
	Create(ctx context.Context, of stream.Realm, name string, v *T) (*T, error)

	// Update lets edit change a resource, and returns the result. It calls edit again, with a fresh copy,
	// if another write came first. An error from edit changes nothing.
	Update(ctx context.Context, of stream.Realm, name string, edit func(*T) error) (*T, error)

	// Tag removes some tags of a resource and then sets others. It needs Definition.Tags.
	Tag(ctx context.Context, of stream.Realm, name string, set map[string]string, remove []string) error

	// Delete deletes a resource, or returns an error with stream.CodeNotFound.
	Delete(ctx context.Context, of stream.Realm, name string) error

	// Change is the general write. It replaces a resource by the result of change, and returns that. On
	// either side, nil means that the resource does not exist. change may modify old, may add other rows of
	// the partition to txn, and is called again if a condition of txn fails. If both sides are nil, txn is
	// dropped. change must not commit a write to the same resource, which would wait for this one.
	Change(ctx context.Context, of stream.Realm, name string, change func(old *T, txn *kv.Txn) (*T, error)) (*T, error)

	// Matching is like List, for the resources that keep accepts. Only the last page is shorter than its
	// limit, which must be positive. name returns a resource's name without the parents.
	Matching(ctx context.Context, of stream.Realm, page Page, name func(*T) string, keep func(*T) bool, parents ...string) (found []*T, next string, err error)

	// Visit calls visit with the resources of all realms until it fails, without holding them all in memory.
	Visit(ctx context.Context, visit func(*T) error) error

	// Changed returns a channel that is closed after the next write through this node, or the next
	// announcement from another. Announcements can be lost, so the caller must also poll.
	Changed() <-chan struct{}

	// Cached returns the last snapshot that this node has read, without blocking. Watch keeps it current.
	Cached() *Snapshot[T]

	// Snapshot returns a snapshot that has every write that was complete when it was called. It reads one small
	// row if nothing has changed. In a transaction, it adds the condition that no resource has changed.
	Snapshot(ctx context.Context) (*Snapshot[T], error)

	// Watch calls changed with Snapshot.All until ctx ends: first as soon as anything was ever stored, and then
	// after changes through any node. Changes in quick succession may cause one call. A change usually arrives
	// within milliseconds; if its announcement is lost, within 2 seconds, or 15 if the collection was empty.
	Watch(ctx context.Context, changed func(all []*T))
}
