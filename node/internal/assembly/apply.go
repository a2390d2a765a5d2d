package assembly

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/core/floordoc"
	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/raftlog"
)

// Apply carries out the plan on a node that has not opened any group. It may be repeated after a crash,
// until the first group is opened.
func (s *State) Apply(ctx context.Context, logs raftlog.Config, kinds kind.Set) (err error) {
	host, err := raftlog.NewHost(logs)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, host.Close(ctx)) }()
	a := applier{State: s, logs: logs, host: host, kinds: kinds}
	for _, r := range s.Part.Replicas {
		apply := a.dataGroup
		if r.Group == raftlog.MetadataGroup {
			apply = a.metadata
		}
		if err := apply(r); err != nil {
			return err
		}
	}
	if s.Part.Backup != "" {
		return nil
	}
	return forgetUnknownGroups(logs.Store, s.Plan)
}

type applier struct {
	*State

	logs  raftlog.Config
	host  *raftlog.Host
	kinds kind.Set
}

func (a applier) dataGroup(r parts.Replica) error {
	if id, ok := a.Plan.Kinds[r.Group]; ok {
		r.Kind = id // a part without metadata cannot tell the kind of a replica that has applied nothing
	}
	k, err := a.kinds.ByID(r.Group, r.Kind)
	if err != nil {
		return err
	}
	var g parts.Group
	if i := slices.IndexFunc(a.Plan.Groups, func(g parts.Group) bool { return g.ID == r.Group }); i >= 0 {
		g = a.Plan.Groups[i]
	}
	switch {
	case g.Source == a.logs.NodeID:
		a.logs.Logger.Info("a group continues from this node's replica", "group", r.Group, "entry", r.EndIndex, "nodes", g.Nodes)
		err = a.takeOver(r, func(term uint64) [][]byte { return [][]byte{k.Raise(term, a.Plan.Floor)} })
	case slices.Contains(g.Followers, a.logs.NodeID):
		// The replica cannot start an election, because no configuration in its log has this node's new ID.
	default:
		a.logs.Logger.Warn("erasing a replica that cannot follow the chosen one", "group", r.Group, "entry", r.EndIndex, "chosen", g.Source)
		err = a.host.Erase(r.Group, k.NewMachine(r.Group, a.logs.Store, a.logs.Logger))
	}
	if err != nil {
		return err
	}
	return cluster.MarkGroupCreated(a.logs.Store, r.Group)
}

func (a applier) metadata(r parts.Replica) error {
	if a.Plan.Founder != a.logs.NodeID {
		// This copy has another cluster ID, so the node must not act on it.
		if err := cluster.MarkMetadataRebuilding(a.logs.Store); err != nil {
			return err
		}
		if slices.Contains(a.Plan.Followers, a.logs.NodeID) {
			return nil // if the founder is lost now, the recovery can be repeated from this copy
		}
		return a.host.Erase(r.Group, metadata.New(metadata.Config{Logger: a.logs.Logger}))
	}
	commands, err := a.foundingCommands()
	if err != nil {
		return err
	}
	if err := a.takeOver(r, func(uint64) [][]byte { return commands }); err != nil {
		return err
	}
	return cluster.MarkBootstrapped(a.logs.Store)
}

// takeOver makes this node a group's only voter and appends commands to its log, at most once. A second
// metadata.Recover would remove the members that were added after the first.
func (a applier) takeOver(r parts.Replica, commands func(term uint64) [][]byte) error {
	log, errs := raftlog.Inspect(a.logs, r.Group)
	if err := errors.Join(errs...); err != nil || log.Last > r.Last {
		return err
	}
	return raftlog.Recover(a.logs, r.Group, a.logs.NodeID, commands)
}

// foundingCommands enters all members and placements into the metadata, so that the controller never
// sees a smaller cluster and copies every group to each of its nodes. All format versions have these commands.
func (a applier) foundingCommands() (commands [][]byte, err error) {
	add := func(c metadata.Command) { commands = append(commands, metadata.Encode(c, 0)) }
	join := func(founder bool) {
		for _, m := range a.Plan.Members {
			if (m.ID == a.Plan.Founder) == founder {
				add(&metadata.Join{Node: metadata.Node{ID: m.ID, Zone: m.Zone, Peer: m.Peer, CertName: m.CertName, Supports: m.Supports}})
			}
		}
	}
	name, value := floordoc.Encode(a.Plan.Floor)
	add(&metadata.SetDocument{Name: name, Value: value})
	join(true)
	var placed []string // restored metadata has its new ID already, and no nodes or placements
	if a.Part.Backup == "" {
		id, err := hex.DecodeString(a.Plan.Cluster)
		if err != nil || len(id) != 16 {
			return nil, fmt.Errorf("the plan has invalid cluster ID %q", a.Plan.Cluster)
		}
		add(&metadata.Recover{Cluster: [16]byte(id), Node: a.Plan.Founder})
		placed = []string{a.Plan.Founder}
	}
	join(false)
	for _, g := range a.Plan.Groups {
		add(&metadata.Place{Group: g.ID, Was: placed, Nodes: g.Nodes})
	}
	return commands, nil
}
