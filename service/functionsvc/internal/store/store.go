package store

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/domain/tags"
	"github.com/runnel-io/runnel/internal/service/kvdoc"
	"github.com/runnel-io/runnel/internal/service/resource"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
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
	functions *resource.Collection[Function]
	uploads   *resource.Collection[upload]
	docs      kvdoc.Partition
	now       func() time.Time
	limit     usage
}

// TagRules are the rules for the tags of functions.
var TagRules = tags.Rules{TooMany: func(n int) error {
	return stream.Errorf(stream.CodeInvalidArgument, "The number of tags is %d, but must be between 0 and %d.", n, tags.MaxCount)
}}

var functions = resource.Definition[Function]{
	Partition: "functions", Kind: "function",
	NotFound: func(of stream.Realm, name string) error { return Ref{of, name}.NotFound() },
	Tags:     func(f *Function) *map[string]string { return &f.Tags }, TagRules: TagRules,
	Layout: resource.Layout[Function]{Parts: []string{kv.SecretPrefix + "environment"}, Encode: encode, Decode: decode},
}

// New returns a Store. It writes nothing until the first upload.
func New(env *service.Env) *Store {
	return &Store{
		functions: resource.New(env, functions), uploads: resource.New(env, uploads), docs: kvdoc.Partition{Store: env.KV, Name: functions.Partition},
		now: env.Now, limit: usage{Functions: 1000, CodeBytes: 2 << 30},
	}
}

func encode(f *Function) ([][]byte, error) {
	if f.Environment != nil {
		f.Variables = slices.Sorted(maps.Keys(f.Environment))
	}
	if len(f.Environment) == 0 {
		f.Environment = nil
		return [][]byte{kvdoc.Encode(f), nil}, nil
	}
	return [][]byte{kvdoc.Encode(f), kvdoc.Encode(f.Environment)}, nil
}

func decode(rows []kv.Item) (*Function, error) {
	f, err := kvdoc.Decode[Function](rows[0])
	if err != nil || len(rows[1].Value) == 0 {
		return f, err
	}
	variables, err := kvdoc.Decode[map[string]string](rows[1])
	if err != nil {
		return nil, err
	}
	f.Environment = *variables
	return f, nil
}

// Get returns the current definition of a function, or an error with stream.CodeNotFound.
func (s *Store) Get(ctx context.Context, ref Ref) (*Function, error) {
	return s.functions.Get(ctx, ref.Realm, ref.Name)
}

// Tag removes some tags of a function and then sets others.
func (s *Store) Tag(ctx context.Context, ref Ref, set map[string]string, remove []string) error {
	return s.functions.Tag(ctx, ref.Realm, ref.Name, set, remove)
}

// List returns a realm's functions whose names follow after. next is the value of after for the
// next page, or "" at the end.
func (s *Store) List(ctx context.Context, realm stream.Realm, after string, limit int) (all []*Function, next string, err error) {
	if limit <= 0 || limit > MaxPage {
		limit = MaxPage
	}
	return s.functions.List(ctx, realm, resource.Page{After: after, Limit: limit})
}

// Update atomically replaces a function by the result of change, which may modify its argument and
// may be called several times. On either side, nil means that the function does not exist.
// New code must come from Upload, and replaced code is deleted.
func (s *Store) Update(ctx context.Context, ref Ref, change func(*Function) (*Function, error)) (*Function, error) {
	return s.functions.Change(ctx, ref.Realm, ref.Name, func(old *Function, txn *kv.Txn) (*Function, error) {
		before := cmp.Or(old, &Function{}).Code
		f, err := change(old)
		if err != nil {
			return nil, err
		}
		return f, s.replaceCode(ctx, txn, ref.Account, before, cmp.Or(f, &Function{}).Code)
	})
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
		if err := s.uploads.In(txn).Delete(ctx, stream.Realm{}, after.ID); err != nil {
			return err
		}
	}
	kvdoc.Put(txn, key, used)
	return nil
}
