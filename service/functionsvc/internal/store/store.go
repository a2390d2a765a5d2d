package store

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

// MaxPage is the most functions that List returns at once.
const MaxPage = 50

// usage is what an account stores, in all regions together.
type usage struct {
	Functions int   `json:"Functions"`
	CodeBytes int64 `json:"CodeBytes"`
}

// Store holds the functions of all accounts. It is safe for concurrent use, and authorizes nothing.
type Store struct {
	docs  kvdoc.Partition
	now   func() time.Time
	limit usage
}

// New returns a Store. It writes nothing until the first upload.
func New(s *kv.Store, now func() time.Time) *Store {
	return &Store{docs: kvdoc.Partition{Store: s, Name: "functions"}, now: now, limit: usage{Functions: 1000, CodeBytes: 2 << 30}}
}

func functionKey(r Ref) []byte    { return kvdoc.Key("function", r.Realm, r.Name) }
func environmentKey(r Ref) []byte { return kvdoc.Key(kv.SecretPrefix+"environment", r.Realm, r.Name) }

// Get returns the current definition of a function, or an error with stream.CodeNotFound.
func (s *Store) Get(ctx context.Context, ref Ref) (*Function, error) {
	f, _, err := s.read(ctx, ref)
	if f == nil && err == nil {
		err = ref.NotFound()
	}
	return f, err
}

// read returns a function or nil, and the condition that it is unchanged.
func (s *Store) read(ctx context.Context, ref Ref) (*Function, kv.Condition, error) {
	key := functionKey(ref)
	items, err := s.docs.Store.Lookup(ctx, s.docs.Name, [][]byte{key, environmentKey(ref)})
	if err != nil {
		return nil, kv.Condition{}, err
	}
	f, err := decode(items[0], items[1])
	return f, kv.Condition{Key: key, Revision: items[0].Revision}, err
}

func decode(definition, environment kv.Item) (*Function, error) {
	f, err := kvdoc.Decode[Function](definition)
	if f == nil || len(environment.Value) == 0 {
		return f, err
	}
	variables, err := kvdoc.Decode[map[string]string](environment)
	if err != nil {
		return nil, err
	}
	f.Environment = *variables
	return f, nil
}

// List returns a realm's functions whose names follow after. next is the value of after for the
// next page, or "" at the end.
func (s *Store) List(ctx context.Context, realm stream.Realm, after string, limit int) (all []*Function, next string, err error) {
	if limit <= 0 || limit > MaxPage {
		limit = MaxPage
	}
	names, next, err := s.docs.Names(ctx, functionKey(Ref{Realm: realm}), kvdoc.Page{After: after, Limit: limit})
	if len(names) == 0 {
		return nil, "", err
	}
	var keys [][]byte // the definitions are read again, so that each matches its environment
	for _, name := range names {
		keys = append(keys, functionKey(Ref{realm, name}), environmentKey(Ref{realm, name}))
	}
	items, err := s.docs.Store.Lookup(ctx, s.docs.Name, keys)
	for pair := range slices.Chunk(items, 2) {
		if f, err := decode(pair[0], pair[1]); err != nil {
			return nil, "", err
		} else if f != nil {
			all = append(all, f)
		}
	}
	return all, next, err
}

// Update atomically replaces a function by the result of change, which may modify its argument and
// may be called several times. On either side, nil means that the function does not exist.
// New code must come from Upload, and replaced code is deleted.
func (s *Store) Update(ctx context.Context, ref Ref, change func(*Function) (*Function, error)) (f *Function, err error) {
	err = s.docs.Update(ctx, func(txn *kv.Txn) error {
		old, unchanged, err := s.read(ctx, ref)
		if err != nil {
			return err
		}
		txn.If = append(txn.If, unchanged)
		var before, after Code
		if old != nil {
			before = old.Code
		}
		if f, err = change(old); err != nil {
			return err
		}
		if f == nil {
			txn.Delete = append(txn.Delete, functionKey(ref), environmentKey(ref))
		} else {
			after = f.Code
			put(txn, f)
		}
		return s.replaceCode(ctx, txn, ref.Account, before, after)
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

func put(txn *kv.Txn, f *Function) {
	if f.Environment != nil {
		f.Variables = slices.Sorted(maps.Keys(f.Environment))
	}
	if len(f.Environment) > 0 {
		kvdoc.Put(txn, environmentKey(f.Ref), f.Environment)
	} else {
		f.Environment = nil
		txn.Delete = append(txn.Delete, environmentKey(f.Ref))
	}
	kvdoc.Put(txn, functionKey(f.Ref), f)
}

// replaceCode adds to txn the deletion of before, the adoption of after, and the account's new
// usage. The zero Code stands for a function that does not exist.
func (s *Store) replaceCode(ctx context.Context, txn *kv.Txn, account string, before, after Code) error {
	if before.ID == after.ID {
		return nil
	}
	key := []byte("usage/" + account)
	used, err := kvdoc.Get[usage](ctx, s.docs, key, txn)
	if err != nil {
		return err
	} else if used == nil {
		used = &usage{}
	}
	used.CodeBytes += after.Bytes - before.Bytes
	if before.ID != "" {
		used.Functions--
		txn.Delete = append(txn.Delete, before.chunkKeys()...)
	}
	if after.ID != "" {
		used.Functions++
		if used.Functions > s.limit.Functions || used.CodeBytes > s.limit.CodeBytes {
			return stream.Errorf(stream.CodeLimitExceeded, "An account can store %d functions with %d MiB of zipped code in total. Delete a function first.", s.limit.Functions, s.limit.CodeBytes>>20)
		}
		if err := s.endUpload(ctx, txn, after); err != nil {
			return err
		}
	}
	kvdoc.Put(txn, key, used)
	return nil
}
