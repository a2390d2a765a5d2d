package store

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// MaxPage is the most functions that List returns at once.
const MaxPage = 50

// Store holds the functions of all accounts. It is safe for concurrent use, and authorizes nothing.
type Store struct {
	functions resource.Collection[Function]
	versions  resource.Collection[Function]
	layers    resource.Collection[Layer]
	uploads   resource.Collection[upload]
	docs      kvdoc.Partition
	now       func() time.Time
	limit     usage

	requireFormat func(ctx context.Context, feature string) error
}

// TagRules are the rules for the tags of functions.
var TagRules = tags.Rules{TooMany: func(n int) error {
	return stream.Errorf(stream.CodeInvalidArgument, "The number of tags is %d, but must be between 0 and %d.", n, tags.MaxCount)
}}

var functions = resource.Definition[Function]{
	Partition: "functions", Kind: "function",
	NotFound: func(of stream.Realm, name string) error { return Ref{Realm: of, Name: name}.NotFound() },
	Tags:     func(f *Function) *map[string]string { return &f.Tags }, TagRules: TagRules,
	Layout: resource.Layout[Function]{Parts: []string{kv.SecretPrefix + "environment"}, Encode: encode, Decode: decode},
}

// New returns a Store. It writes nothing until the first upload.
func New(env *service.Env) *Store {
	return &Store{
		functions: resource.New(env, functions), uploads: resource.New(env, uploads), docs: kvdoc.Partition{Store: env.KV, Name: functions.Partition},
		versions: resource.New(env, versions), layers: resource.New(env, layers),
		now: env.Now, limit: usage{Functions: 1000, LayerVersions: 1000, CodeBytes: 2 << 30},
		requireFormat: func(ctx context.Context, feature string) error {
			return formatgate.Require(ctx, env.Broker.Cluster(), feature)
		},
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
	if err != nil || len(rows) == 1 || len(rows[1].Value) == 0 {
		return f, err
	}
	variables, err := kvdoc.Decode[map[string]string](rows[1])
	if err != nil {
		return nil, err
	}
	f.Environment = *variables
	return f, nil
}

// Get returns the current definition of a function, or of the version that ref names directly or through
// an alias. Its Ref is ref. If there is none, the error has stream.CodeNotFound.
func (s *Store) Get(ctx context.Context, ref Ref) (*Function, error) {
	f, err := s.functions.Get(ctx, ref.Realm, ref.Name)
	if err != nil || ref.Qualifier == "" {
		return f, err
	}
	return s.resolve(ctx, f, ref)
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
// New code must come from Upload, and code that is no longer used is deleted.
func (s *Store) Update(ctx context.Context, ref Ref, change func(*Function) (*Function, error)) (*Function, error) {
	return s.change(ctx, ref, func(old *Function, _ *kv.Txn, _ *ledger) (*Function, error) { return change(old) })
}

// change is Update for a change that also concerns versions.
func (s *Store) change(ctx context.Context, ref Ref, change func(*Function, *kv.Txn, *ledger) (*Function, error)) (*Function, error) {
	if err := ref.CheckUnqualified(); err != nil {
		return nil, err
	}
	return s.functions.Change(ctx, ref.Realm, ref.Name, func(old *Function, txn *kv.Txn) (*Function, error) {
		before, l := *cmp.Or(old, &Function{}), &ledger{}
		if old != nil {
			l.Functions--
			l.use(-1, old.codes()...)
		}
		f, err := change(old, txn, l)
		if err == nil && f != nil {
			trackEnvironment(txn, &before, f)
			err = s.admit(ctx, txn, l, &before, f)
		} else if err == nil && len(before.Versions) > 0 {
			err = s.deleteVersions(ctx, txn, l, ref)
		}
		if err != nil {
			return nil, err
		}
		return f, s.book(ctx, txn, ref.Account, l)
	})
}

// admit adds f to the ledger, and makes txn depend on the layer versions that f has gained.
func (s *Store) admit(ctx context.Context, txn *kv.Txn, l *ledger, before, f *Function) error {
	l.Functions++
	l.use(1, f.codes()...)
	if f.Code.ID != before.Code.ID {
		l.uploaded = f.Code
	}
	for _, layer := range f.Layers {
		if before.Layer(layer.LayerRef) == nil {
			if _, err := layerVersion(ctx, s.layers.In(txn), layer.LayerRef); err != nil {
				return err
			}
		}
	}
	if f.extended() {
		return s.requireFormat(ctx, "a function with versions, aliases, permissions, or settings for logs, dead letters, tracing, SnapStart or a VPC")
	}
	return nil
}
