package mapping

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// Limits of a cluster's mappings, which every node keeps in memory.
const (
	maxMappings   = 1000
	maxTotalBytes = 4 << 20
)

const partition = "function/mappings"

// Config configures a Registry.
type Config struct {
	Env       *service.Env
	Guard     *auth.Guard
	Lake      *lake.Lake
	Functions Functions
}

// Functions is implemented by *invoker.Invoker.
type Functions interface {
	// Runnable returns an error unless a function exists and this node can run it.
	Runnable(context.Context, store.Ref) error
	// Resolve returns a definition that is no older than the last call of Runnable.
	Resolve(context.Context, store.Ref) (*store.Function, error)
}

// Registry holds the mappings of a cluster. Its methods check the rights that a mapping needs to
// run; their callers check the right to the operation itself. It is safe for concurrent use.
type Registry struct {
	cfg    Config
	broker *broker.Broker
	rows   resource.Collection[Mapping]
}

// New returns a Registry and registers its peer call.
func New(cfg Config) *Registry {
	r := &Registry{cfg: cfg, broker: cfg.Env.Broker}
	def := definition(r.clusterID)
	def.Check = r.check
	r.rows = resource.New(cfg.Env, def)
	cfg.Env.Unkept.AddLister(r.unkeptCases)
	cfg.Env.Mirrored.Add("trigger", standbys{r})
	return r
}

func (r *Registry) unkeptCases(context.Context) (cases []unkept.Case, _ error) {
	for _, m := range r.rows.Cached().All { // the poller keeps the cache current
		if m.KMSKeyARN != "" && !m.Deleted {
			cases = append(cases, unkept.Case{Kind: unkept.FilterEncryption, ARN: m.ARN()})
		}
	}
	return cases, nil
}

// definition describes the rows as the cluster with that ID must read them.
func definition(cluster func() string) resource.Definition[Mapping] {
	return resource.Definition[Mapping]{Partition: partition, Kind: "mapping", Watched: true, Layout: resource.Layout[Mapping]{
		Encode: func(m *Mapping) ([][]byte, error) { return [][]byte{m.encode()}, nil },
		Decode: func(rows []kv.Item) (*Mapping, error) { return decode(rows[0], cluster()) },
		Global: true, ChangesKey: "revision", EmptyMarker: true, ChangesCall: "mapping.changed",
	}}
}

// Watch calls changed with the result of All after each change, until ctx ends.
func (r *Registry) Watch(ctx context.Context, changed func([]*Mapping)) { r.rows.Watch(ctx, changed) }

func (r *Registry) clusterID() string {
	return fmt.Sprintf("%x", r.broker.Cluster().Metadata().Cluster())
}

// named reports whether m, which may be nil, is the mapping that the API knows by that ARN.
func (m *Mapping) named(arn string) bool {
	return m != nil && strings.HasSuffix(arn, m.UUID) && m.ARN() == arn && !m.Deleted
}

func notFound(arn string) error {
	return stream.Errorf(stream.CodeNotFound, "Event source mapping not found: %.200s", arn)
}

// sharesStream reports whether other is another mapping that feeds m's function from m's stream.
func (m *Mapping) sharesStream(other *Mapping) bool {
	return other.UUID != m.UUID && other.Function == m.Function && other.Stream == m.Stream && !other.Deleted
}

// admit returns an error unless m can be added, or can replace the mapping with its UUID.
func admit(s *resource.Snapshot[Mapping], m *Mapping) error {
	count, growth := len(s.All)+1, len(kvdoc.Encode(m))
	for _, other := range s.All {
		if other.UUID == m.UUID {
			count, growth = count-1, growth-len(kvdoc.Encode(other))
		} else if m.sharesStream(other) && other.StreamARN == m.StreamARN {
			return stream.Errorf(stream.CodeInUse, // tools take the UUID from the end of AWS's wording
				`The event source arn (" %s ") and function (" %s ") provided mapping already exists. Please update or delete the existing mapping with UUID %s`,
				m.StreamARN, m.target(), other.UUID)
		}
	}
	const slack = 32 // so that a mapping can always be disabled or deleted
	if count > maxMappings || growth > slack && s.Bytes+growth > maxTotalBytes {
		return stream.Errorf(stream.CodeLimitExceeded, "A cluster can have %d event source mappings, with %d MiB of definitions in all.", maxMappings, maxTotalBytes>>20)
	}
	return nil
}

// check admits m on the condition that no mapping changes meanwhile.
func (r *Registry) check(ctx context.Context, txn *kv.Txn, m *Mapping) error {
	s, err := r.rows.In(txn).Snapshot(ctx)
	if err != nil {
		return err
	}
	feature := m.newFeature()
	if slices.ContainsFunc(s.All, m.sharesStream) { // older nodes would run both, but could neither update nor delete them
		feature = "a second mapping from one stream to one function"
	}
	if err := admit(s, m); err != nil || feature == "" {
		return err
	}
	return r.broker.Cluster().RequireVersion(ctx, metadata.VersionRepair, feature)
}

// modify lets edit, which may be called more than once, change a mapping.
func (r *Registry) modify(ctx context.Context, arn string, edit func(*Mapping) error) (*Mapping, error) {
	id := arn[strings.LastIndex(arn, ":")+1:]
	if uuid.Validate(id) != nil { // it might be too long for a key
		return nil, notFound(arn)
	}
	return r.rows.Change(ctx, stream.Realm{}, id, func(m *Mapping, _ *kv.Txn) (*Mapping, error) {
		if !m.named(arn) {
			return nil, notFound(arn)
		}
		return m, edit(m)
	})
}

// All returns the mappings of every account by UUID, including those marked as deleted.
func (r *Registry) All(ctx context.Context) ([]*Mapping, error) {
	s, err := r.rows.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	return s.All, nil
}

// Get returns the mapping with an ARN.
func (r *Registry) Get(ctx context.Context, arn string) (*Mapping, error) {
	all, err := r.All(ctx)
	for _, m := range all {
		if m.named(arn) {
			return m, nil
		}
	}
	return nil, cmp.Or(err, notFound(arn))
}

// List returns a function's mappings by UUID or, if its name is empty, all mappings of its realm. A name
// without a qualifier includes the function's aliases and versions.
func (r *Registry) List(ctx context.Context, function store.Ref) ([]*Mapping, error) {
	all, err := r.All(ctx)
	return slices.DeleteFunc(slices.Clone(all), func(m *Mapping) bool {
		return m.Deleted || m.Function.Realm != function.Realm || function.Name != "" && m.Function != function && m.Function.Unqualified() != function
	}), err
}

// Tag removes some tags of a mapping and then sets others.
func (r *Registry) Tag(ctx context.Context, arn string, set map[string]string, remove []string) error {
	_, err := r.modify(ctx, arn, func(m *Mapping) (err error) {
		m.Tags, err = tagRules.Apply(m.Tags, set, remove)
		return err
	})
	return err
}
