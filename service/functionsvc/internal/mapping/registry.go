package mapping

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/domain/supervise"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/stream"
)

// Limits of a cluster's mappings, which every node keeps in memory.
const (
	maxMappings   = 1000
	maxTotalBytes = 4 << 20
)

const (
	partition   = "function/mappings"
	rowPrefix   = "mapping/"
	revisionKey = "revision" // written by every change

	callChanged broker.ServiceCall[cluster.Empty, cluster.Empty] = "mapping.changed"
)

// Config configures a Registry.
type Config struct {
	Env   *service.Env
	Guard *auth.Guard
	Lake  *lake.Lake
	// CheckFunction returns an error unless a function exists and this node can run it.
	CheckFunction func(context.Context, store.Ref) error
}

// Registry holds the mappings of a cluster. Its methods check the rights that a mapping needs to
// run; their callers check the right to the operation itself. It is safe for concurrent use.
type Registry struct {
	cfg     Config
	broker  *broker.Broker
	rows    kvdoc.Partition
	cached  atomic.Pointer[snapshot]
	changed chan struct{}
}

// snapshot is all mappings by UUID, at a revision or later.
type snapshot struct {
	revision uint64
	mappings []*Mapping
	bytes    int
}

// New returns a Registry and registers its peer call.
func New(cfg Config) *Registry {
	r := &Registry{cfg: cfg, broker: cfg.Env.Broker, rows: kvdoc.Partition{Store: cfg.Env.KV, Name: partition}, changed: make(chan struct{}, 1)}
	r.cached.Store(&snapshot{})
	callChanged.Handle(r.broker, func(context.Context, cluster.Empty) (cluster.Empty, error) {
		r.notify()
		return cluster.Empty{}, nil
	})
	return r
}

// Changed signals one receiver after a change on any node. Signals can be lost, so it must also poll.
func (r *Registry) Changed() <-chan struct{} { return r.changed }

func (r *Registry) notify() {
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

func (r *Registry) announce() {
	r.notify()
	c := r.broker.Cluster()
	ctx := c.Supervisor().Service(supervise.Functions).Context(c.Context())
	for _, node := range c.Topology().Nodes {
		if c.Standalone() || node.ID == c.NodeID() || node.State == metadata.NodeRemoved {
			continue
		}
		c.Go(supervise.Func(ctx, func() {
			ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
			defer cancel()
			_, _ = callChanged.At(ctx, r.broker, node.ID, cluster.Empty{}) // the node also polls
		}))
	}
}

func (r *Registry) clusterID() string {
	return fmt.Sprintf("%x", r.broker.Cluster().Metadata().Cluster())
}

// load is linearizable, and reads only one small row if nothing has changed.
func (r *Registry) load(ctx context.Context) (*snapshot, error) {
	item, err := r.rows.Store.Get(ctx, partition, []byte(revisionKey))
	if err != nil {
		return nil, err
	}
	if s := r.cached.Load(); s.revision == item.Revision {
		return s, nil
	}
	s := &snapshot{revision: item.Revision}
	for query := (&kv.Query{Range: kv.Prefix([]byte(rowPrefix))}); query != nil; {
		page, err := r.rows.Store.Scan(ctx, partition, *query)
		if err != nil {
			return nil, err
		}
		for _, row := range page.Items {
			m, err := decode(row, r.clusterID())
			if err != nil {
				return nil, err
			}
			s.mappings, s.bytes = append(s.mappings, m), s.bytes+len(row.Value)
		}
		query = page.Next
	}
	r.cached.Store(s)
	return s, nil
}

func (s *snapshot) find(arn string) (*Mapping, error) {
	for _, m := range s.mappings {
		if strings.HasSuffix(arn, m.UUID) && m.ARN() == arn && !m.Deleted {
			return m, nil
		}
	}
	return nil, stream.Errorf(stream.CodeNotFound, "Event source mapping not found: %.200s", arn)
}

// sharesStream reports whether other is another mapping that feeds m's function from m's stream.
func (m *Mapping) sharesStream(other *Mapping) bool {
	return other.UUID != m.UUID && other.Function == m.Function && other.Stream == m.Stream && !other.Deleted
}

// admit returns an error unless m can be added, or can replace the mapping with its UUID.
func (s *snapshot) admit(m *Mapping) error {
	count, growth := len(s.mappings)+1, len(kvdoc.Encode(m))
	for _, other := range s.mappings {
		if other.UUID == m.UUID {
			count, growth = count-1, growth-len(kvdoc.Encode(other))
		} else if m.sharesStream(other) && other.StreamARN == m.StreamARN {
			return stream.Errorf(stream.CodeInUse, // tools take the UUID from the end of AWS's wording
				`The event source arn (" %s ") and function (" %s ") provided mapping already exists. Please update or delete the existing mapping with UUID %s`,
				m.StreamARN, m.Function.Name, other.UUID)
		}
	}
	const slack = 32 // so that a mapping can always be disabled or deleted
	if count > maxMappings || growth > slack && s.bytes+growth > maxTotalBytes {
		return stream.Errorf(stream.CodeLimitExceeded, "A cluster can have %d event source mappings, with %d MiB of definitions in all.", maxMappings, maxTotalBytes>>20)
	}
	return nil
}

// save stores the mapping that build returns. It calls build again if any mapping changes meanwhile.
func (r *Registry) save(ctx context.Context, build func(*snapshot) (*Mapping, error)) (m *Mapping, err error) {
	err = r.rows.Update(ctx, func(txn *kv.Txn) error {
		s, err := r.load(ctx)
		if err != nil {
			return err
		}
		if m, err = build(s); err != nil {
			return err
		}
		txn.If = []kv.Condition{{Key: []byte(revisionKey), Revision: s.revision}}
		txn.Put = []kv.Put{{Key: []byte(revisionKey)}, {Key: []byte(rowPrefix + m.UUID), Value: m.encode()}}
		if err := s.admit(m); err != nil || !slices.ContainsFunc(s.mappings, m.sharesStream) {
			return err
		}
		// Older nodes would run both mappings, but could neither update nor delete them.
		return r.broker.Cluster().RequireVersion(ctx, metadata.VersionRepair, "a second mapping from one stream to one function")
	})
	if err == nil || kv.OutcomeUnknown(err) {
		r.announce()
	}
	return m, err
}

// modify saves a copy of a mapping after edit has changed it.
func (r *Registry) modify(ctx context.Context, arn string, edit func(*Mapping) error) (*Mapping, error) {
	return r.save(ctx, func(s *snapshot) (*Mapping, error) {
		old, err := s.find(arn)
		if err != nil {
			return nil, err
		}
		m := *old
		m.Filters, m.Tags = slices.Clone(old.Filters), map[string]string{}
		maps.Copy(m.Tags, old.Tags)
		return &m, edit(&m)
	})
}

// All returns the mappings of every account, including those marked as deleted.
func (r *Registry) All(ctx context.Context) ([]*Mapping, error) {
	s, err := r.load(ctx)
	if err != nil {
		return nil, err
	}
	return s.mappings, nil
}

// Get returns the mapping with an ARN.
func (r *Registry) Get(ctx context.Context, arn string) (*Mapping, error) {
	s, err := r.load(ctx)
	if err != nil {
		return nil, err
	}
	return s.find(arn)
}

// List returns a function's mappings by UUID or, if its name is empty, all those of its realm.
func (r *Registry) List(ctx context.Context, function store.Ref) ([]*Mapping, error) {
	all, err := r.All(ctx)
	return slices.DeleteFunc(slices.Clone(all), func(m *Mapping) bool {
		return m.Deleted || m.Function.Realm != function.Realm || function.Name != "" && m.Function != function
	}), err
}

// Tags returns the tags of the mapping with an ARN.
func (r *Registry) Tags(ctx context.Context, arn string) (map[string]string, error) {
	m, err := r.Get(ctx, arn)
	if err != nil {
		return nil, err
	}
	return maps.Clone(m.Tags), nil
}

// UpdateTags lets edit, which may be called more than once, change a mapping's tags.
func (r *Registry) UpdateTags(ctx context.Context, arn string, edit func(map[string]string) error) error {
	_, err := r.modify(ctx, arn, func(m *Mapping) error { return cmp.Or(edit(m.Tags), checkTags(m.Tags)) })
	return err
}
