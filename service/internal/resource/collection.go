package resource

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

// ErrUnchanged, from the function given to Change or Update, ends the call successfully without a write.
var ErrUnchanged = errors.New("the resource needs no change")

type collection[T any] struct {
	def Definition[T]
	*table
	cached *atomic.Pointer[Snapshot[T]] // nil unless the collection is watched
	txn    *kv.Txn                      // set by In
}

// New returns a collection, and writes nothing. A node must create a watched collection only once,
// because that registers its peer call. Tests of other collections need only env.KV.
func New[T any](env *service.Env, def Definition[T]) Collection[T] {
	c := &collection[T]{def: def, table: &table{
		env: env, partition: def.Partition, kind: def.Kind, noun: def.Noun,
		quota: def.Quota, countKind: def.Layout.CountKind, unique: def.Layout.Unique,
	}}
	if def.Watched {
		c.feed = c.newFeed(def.Layout.ChangesCall, def.Layout.ChangesKey, def.Layout.EmptyMarker)
		c.cached = new(atomic.Pointer[Snapshot[T]])
		c.cached.Store(&Snapshot[T]{})
	}
	return c
}

func (c *collection[T]) In(txn *kv.Txn) Collection[T] {
	view := *c
	view.txn = txn
	return &view
}

func (c *collection[T]) Main() Collection[T] { return c.main() }

func (c *collection[T]) main() *collection[T] {
	view := *c
	view.def.Layout.Parts = nil
	return &view
}

func (c *collection[T]) keys(of stream.Realm, name string) [][]byte {
	return rowKeys(c.kind, c.def.Layout.Parts, c.def.key(c.def.Kind, of, name))
}

func (c *collection[T]) notFound(of stream.Realm, name string) error {
	return fail(c.def.NotFound, of, name, stream.CodeNotFound, "%s %.256s does not exist.", c.def.Noun, name)
}

// read returns the resource in rows, or nil. Unless txn is nil, it gains the condition that they are unchanged.
func (c *collection[T]) read(txn *kv.Txn, name string, rows []kv.Item) (*T, error) {
	if txn != nil {
		for _, row := range rows {
			txn.If = append(txn.If, kv.Condition{Key: row.Key, Revision: row.Revision})
		}
	}
	if rows[0].Revision == 0 && c.def.Builtin != nil {
		return c.def.Builtin(name), nil
	}
	return c.def.decode(rows)
}

func (c *collection[T]) Get(ctx context.Context, of stream.Realm, name string) (*T, error) {
	rows, err := c.env.KV.Lookup(ctx, c.def.Partition, c.keys(of, name))
	if err != nil {
		return nil, err
	}
	v, err := c.read(c.txn, name, rows)
	if v == nil && err == nil {
		err = c.notFound(of, name)
	}
	return v, err
}

// Page selects a part of a listing. Its After is the next of the previous page, or "".
type Page = kvdoc.Page

func (c *collection[T]) List(ctx context.Context, of stream.Realm, page Page, parents ...string) (found []*T, next string, err error) {
	found, next, _, err = c.list(ctx, c.def.key(c.def.Kind, of, append(slices.Clip(parents), "")...), page)
	return found, next, err
}

func (c *collection[T]) All(ctx context.Context, of stream.Realm) ([]*T, error) {
	all, _, err := c.all(ctx, c.def.key(c.def.Kind, of, ""))
	return all, err
}

func (c *collection[T]) all(ctx context.Context, prefix []byte) (all []*T, total int, err error) {
	for page := (Page{}); ; {
		found, next, size, err := c.list(ctx, prefix, page)
		all, total = append(all, found...), total+size
		if page.After = next; next == "" || err != nil {
			return all, total, err
		}
	}
}

// list also returns the size of the main rows.
func (c *collection[T]) list(ctx context.Context, prefix []byte, page Page) (found []*T, next string, size int, err error) {
	items, next, size, err := c.listRows(ctx, prefix, page, c.def.Layout.Parts)
	for rows := range slices.Chunk(items, 1+len(c.def.Layout.Parts)) {
		if v, err := c.def.decode(rows); err != nil {
			return nil, "", 0, err
		} else if v != nil {
			found = append(found, v)
		}
	}
	return found, next, size, err
}

func (c *collection[T]) Create(ctx context.Context, of stream.Realm, name string, v *T) (*T, error) {
	if c.def.Tags != nil {
		if _, err := c.def.TagRules.Apply(nil, *c.def.Tags(v), nil); err != nil {
			return nil, err
		}
	}
	return c.Change(ctx, of, name, func(old *T, _ *kv.Txn) (*T, error) {
		switch {
		case old == nil:
			return v, nil
		case c.def.Repeats != nil && c.def.Repeats(old, v):
			return nil, ErrUnchanged
		}
		return nil, fail(c.def.Exists, of, name, stream.CodeInUse, "%s %s already exists.", c.def.Noun, name)
	})
}

func (c *collection[T]) Update(ctx context.Context, of stream.Realm, name string, edit func(*T) error) (*T, error) {
	return c.Change(ctx, of, name, func(v *T, _ *kv.Txn) (*T, error) {
		if v == nil {
			return nil, c.notFound(of, name)
		}
		return v, edit(v)
	})
}

func (c *collection[T]) Tag(ctx context.Context, of stream.Realm, name string, set map[string]string, remove []string) error {
	_, err := c.Update(ctx, of, name, func(v *T) (err error) {
		field := c.def.Tags(v)
		*field, err = c.def.TagRules.Apply(*field, set, remove)
		return err
	})
	return err
}

func (c *collection[T]) Delete(ctx context.Context, of stream.Realm, name string) error {
	_, err := c.Change(ctx, of, name, func(v *T, _ *kv.Txn) (*T, error) {
		if v == nil {
			return nil, c.notFound(of, name)
		}
		return nil, nil
	})
	return err
}

func (c *collection[T]) Change(ctx context.Context, of stream.Realm, name string, change func(old *T, txn *kv.Txn) (*T, error)) (*T, error) {
	keys := c.keys(of, name)
	if c.txn != nil {
		rows, err := c.env.KV.Lookup(ctx, c.def.Partition, keys)
		if err != nil {
			return nil, err
		}
		v, _, err := c.stage(ctx, c.txn, of, name, rows, change)
		return v, err
	}
	turn, err := c.env.KV.TakeTurn(ctx, c.def.Partition, keys)
	if err != nil {
		return nil, err
	}
	defer turn.Done()
	for {
		rows, err := turn.Lookup(ctx)
		if err != nil {
			return nil, err
		}
		var txn kv.Txn
		v, changed, err := c.stage(ctx, &txn, of, name, rows, change)
		if !changed {
			return v, err
		}
		if err = c.commit(ctx, txn); err == nil {
			return v, nil
		} else if _, lost := errors.AsType[*kv.ConditionError](err); !lost {
			return nil, err
		}
		turn.Lost(ctx)
	}
}

// stage applies change to the resource in rows, and adds the result to txn.
func (c *collection[T]) stage(ctx context.Context, txn *kv.Txn, of stream.Realm, name string, rows []kv.Item, change func(*T, *kv.Txn) (*T, error)) (v *T, changed bool, err error) {
	old, err := c.read(txn, name, rows)
	if err != nil {
		return nil, false, err
	}
	switch v, err = change(old, txn); {
	case err == ErrUnchanged, err == nil && old == nil && v == nil:
		return old, false, nil
	case err != nil:
		return nil, false, err
	case name == "": // it would be the prefix of a listing
		err = stream.Errorf(stream.CodeValidation, "The name of a resource must not be empty.")
	case v != nil && rows[0].Revision == 0 && c.txn == nil && !c.def.Layout.Global && c.env.Broker != nil:
		err = c.env.Broker.CheckRegion(of)
	}
	if err == nil && (old == nil || v == nil) {
		err = c.count(ctx, txn, of, name, old == nil)
	}
	if err == nil && v != nil && c.def.Check != nil {
		err = c.def.Check(ctx, txn, v)
	}
	values := make([][]byte, len(rows))
	if err == nil && v != nil {
		values, err = c.def.encode(v)
	}
	if err != nil {
		return nil, false, err
	}
	c.write(txn, rows, values)
	return v, true, nil
}
