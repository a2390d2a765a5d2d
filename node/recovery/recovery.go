package recovery

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/core/floordoc"
	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/storage"
)

// Config says what to recover.
type Config struct {
	Dir string // the node's data directory
	// Survivors are the data directories of other stopped nodes, or copies of them. They are only read. Each data
	// group is taken from the node that has most of it, but not from one on which it was out of service
	// while another has it.
	Survivors []string
	Copying   func(Group) // if not nil, is told before a group is copied from one
	// Parts, if not 0, is the number of survivors that recover together, each on its own disk, and Part, from 1,
	// is this one. Run then changes no replica and returns no identity: the nodes choose both when they start.
	Part, Parts int
	// Discard lists groups whose replicas this part gives up. They are erased when the cluster forms.
	Discard []uint32

	FS     storage.FS // nil: the machine's
	Random io.Reader  // of the new identity
	Now    func() time.Time
	Logger *slog.Logger
}

// Why there is nothing to recover.
var (
	// ErrNoMember: the node runs alone, or never found a cluster.
	ErrNoMember = errors.New("the node is not a member of a cluster")
	// ErrAlone: the node has a majority by itself.
	ErrAlone = errors.New("the node is the only member of every group; there is nothing to recover")
	// ErrIncomplete: neither the node nor a survivor has a replica of a group.
	ErrIncomplete = errors.New("some groups have no surviving replica here")
)

// Plan is what a recovery begins with.
type Plan struct {
	Cluster string // its identity now
	Node    string // that goes on
	Lost    []Node // all others that are members
	Groups  []Group
	// PassedOver tells of replicas that may have more, and are not taken because they are not sound.
	PassedOver []string

	part   *parts.Part // set if Config.Parts is
	listed bool        // the metadata has Node, which it does not if the node was prepared as a part
}

// Node is a member that will be removed.
type Node struct{ ID, Zone, Peer string }

// Group is what the node, or a survivor, has of a group. What others had behind Last is lost.
type Group struct {
	ID      uint32 // 0 is that of the metadata
	Kind    string // of a data group
	Here    bool   // there is a replica
	From    string // the survivor that has it; "" is the node itself
	Term    uint64
	Last    uint64 // entry of the log
	Applied uint64
	Members []string // as far as is applied
	Next    uint64   // the next position or revision; 0 for the metadata
	TimeMs  int64    // stamp of what was applied last; 0 for the metadata
	Shards  int

	kind        *kind.Kind     // nil for the metadata
	end         logstore.Place // of what was replicated
	suspect     bool           // it was out of service
	damage      error          // why it can not be read
	overSuspect bool           // it takes the place of one of the node's own that is either
}

// Look tells what the node has. It changes nothing. Errors to tell apart:
// storage.ErrLocked while the node runs, ErrNotFound, ErrCorrupt, kind.ErrUnknown, and those above.
func Look(cfg Config) (plan Plan, err error) {
	store, err := cfg.open(true)
	if err != nil {
		return plan, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	return cfg.plan(store)
}

func (c *Config) open(readOnly bool) (*storage.Store, error) {
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return storage.Open(storage.Config{Dir: node.StoreDir(c.Dir), FS: c.FS, Logger: c.Logger, ReadOnly: readOnly})
}

func (c *Config) logs(store *storage.Store) raftlog.Config {
	r := raftlog.Config{Store: store, FS: c.FS, Logger: c.Logger}
	if c.FS == nil {
		r.MetaLogDir = node.MetaDir(c.Dir)
	}
	return r
}

func (c *Config) plan(store *storage.Store) (Plan, error) {
	if err := c.checkPart(); err != nil {
		return Plan{}, err
	}
	id, cluster, err := node.Known(store)
	if err != nil {
		return Plan{}, err
	}
	if cluster == "" {
		return Plan{}, ErrNoMember
	}
	p := Plan{Cluster: cluster, Node: id}
	if c.Parts > 0 {
		return c.planPart(store, p)
	}
	meta, err := c.metadata(store)
	if err != nil {
		return Plan{}, err
	}
	if err := c.survey(store, meta, &p); err != nil {
		return p, err
	}
	known, err := c.surveyUnapplied(store, meta.Founded(), &p)
	if err != nil {
		return Plan{}, err
	}
	for _, dir := range c.Survivors {
		if err := c.borrow(&p, meta, dir); err != nil {
			return Plan{}, fmt.Errorf("%w: %s: %w", ErrSurvivor, dir, err)
		}
	}
	for _, g := range p.Groups {
		if g.damage != nil {
			return Plan{}, g.damage
		}
	}
	if err := rejectUnknownGroups(store, known); err != nil {
		return Plan{}, err
	}
	return p, nil
}

// survey adds the nodes and the groups that the metadata knows to a plan.
func (c *Config) survey(store *storage.Store, meta *metadata.Machine, p *Plan) (err error) {
	_, p.listed = meta.Topology().Node(p.Node)
	for _, n := range meta.Topology().Nodes {
		if n.ID != p.Node && n.State != metadata.NodeRemoved {
			p.Lost = append(p.Lost, Node{n.ID, n.Zone, n.Peer})
		}
	}
	alone := true
	for g := range meta.Founded() + 1 {
		var k *kind.Kind
		if g != raftlog.MetadataGroup {
			if k, err = node.Kinds().ByID(g, meta.GroupKind(g)); err != nil {
				return err
			}
		}
		one, err := c.replica(store, g, k)
		if err != nil {
			return err
		}
		one.Shards = meta.Load(g)
		alone = alone && slices.Equal(one.Members, []string{p.Node})
		p.Groups = append(p.Groups, one)
	}
	if alone {
		return ErrAlone
	}
	return nil
}

func (c *Config) metadata(store *storage.Store) (*metadata.Machine, error) {
	meta := metadata.New(metadata.Config{Logger: c.Logger})
	if err := meta.Restore(store); err != nil {
		return nil, fmt.Errorf("%w: metadata: %w", storage.ErrCorrupt, err)
	}
	return meta, nil
}

// replica describes what a store has of a group. k is nil for the metadata. A corrupt
// replica is not an error yet, because another node may have the group.
func (c *Config) replica(store *storage.Store, id uint32, k *kind.Kind) (Group, error) {
	g, err := c.load(store, id, k)
	if errors.Is(err, storage.ErrCorrupt) {
		g, err = Group{ID: id, damage: err}, nil
	}
	if k != nil {
		g.Kind, g.kind = k.Name, k
	}
	return g, err
}

func (c *Config) load(store *storage.Store, id uint32, k *kind.Kind) (Group, error) {
	s, errs := raftlog.Inspect(c.logs(store), id)
	if err := errors.Join(errs...); err != nil {
		return Group{}, fmt.Errorf("group %d: %w", id, err)
	}
	g := Group{ID: id, Here: max(s.Last, s.Applied) > 0, Term: s.Term, Last: max(s.Last, s.Applied), Applied: s.Applied, Members: s.Members}
	g.end, g.suspect = s.Replicated, s.Suspect
	if k == nil {
		return g, nil
	}
	m := k.NewMachine(id, store, c.Logger)
	if err := m.Restore(store); err != nil {
		return Group{}, fmt.Errorf("%w: group %d: %w", storage.ErrCorrupt, id, err)
	}
	g.Next, g.TimeMs = m.Progress()
	return g, nil
}

// Run recovers, and returns what it began with and the new identity. After an error
// or a crash it may be repeated; the node does not serve before it has come to its
// end.
func Run(cfg Config) (plan Plan, cluster string, err error) {
	store, err := cfg.open(false)
	if err != nil {
		return plan, "", err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if plan, err = cfg.plan(store); err != nil {
		return plan, "", err
	}
	if cfg.Parts > 0 {
		return plan, "", cfg.settlePart(store, plan.part)
	}
	if missing := plan.missing(); len(missing) > 0 {
		return plan, "", fmt.Errorf("%w: missing groups %v", ErrIncomplete, missing)
	}
	var id [16]byte
	if _, err := io.ReadFull(cfg.Random, id[:]); err != nil {
		return plan, "", err
	}
	// The new identity comes first: from then on no other node can reach this one,
	// however far the rest gets.
	if _, err := node.Settle(store, id); err != nil {
		return plan, "", err
	}
	if err := broker.Settle(store); err != nil {
		return plan, "", err
	}
	floor, err := kind.Floor(plan.highest(), cfg.Now())
	if err != nil {
		return plan, "", err
	}
	for _, g := range plan.Groups[1:] {
		if err := cfg.adopt(store, g); err != nil {
			return plan, "", err
		}
		raise := func(term uint64) [][]byte { return [][]byte{g.kind.Raise(term, floor)} }
		if err := raftlog.Recover(cfg.logs(store), g.ID, plan.Node, raise); err != nil {
			return plan, "", err
		}
	}
	// The metadata come last: a start before that finds no leader of them.
	goOn := func(uint64) [][]byte {
		name, value := floordoc.Encode(floor)
		commands := [][]byte{metadata.Encode(&metadata.SetDocument{Name: name, Value: value}, 0)}
		if !plan.listed {
			commands = append(commands, metadata.Encode(&metadata.Join{Node: metadata.Node{ID: plan.Node, Supports: metadata.ProgramVersion}}, 0))
		}
		return append(commands, metadata.Encode(&metadata.Recover{Cluster: id, Node: plan.Node}, 0))
	}
	if err := raftlog.Recover(cfg.logs(store), raftlog.MetadataGroup, plan.Node, goOn); err != nil {
		return plan, "", err
	}
	return plan, hex.EncodeToString(id[:]), nil
}

func (p *Plan) missing() (groups []uint32) {
	for _, g := range p.Groups {
		if !g.Here {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

// highest is the greatest position that any group would give next. All go on from
// the same one: in the lost majority a shard may have come into being in a group that
// was ahead of the one in which a shard of the same number will be put now.
func (p *Plan) highest() (most uint64) {
	for _, g := range p.Groups {
		most = max(most, g.Next)
	}
	return most
}
