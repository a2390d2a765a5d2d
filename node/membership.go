package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
)

// membership is what a node knows of its cluster before it can ask anybody.
type membership struct {
	cluster string // hex; "" while it belongs to none
	founder bool   // it founds the cluster, or did
	pledged string // the node that it has left the founding to, "" if to none
	part    string // the cluster ID that it proposes while it is a part; see SettlePart
}

// membershipFile holds "runnel membership 1\n", and three words, each ended by a
// line feed: the cluster or "-", "founder", "member" or "part", and the node that the
// founding was left to or "-". The store adds a checksum.
const (
	membershipFile   = "membership"
	membershipHeader = "runnel membership 1\n"
)

func loadMembership(store *storage.Store) (membership, error) {
	b, err := store.ReadFile(membershipFile)
	if errors.Is(err, storage.ErrNotFound) {
		return membership{}, nil
	}
	if err != nil {
		return membership{}, fmt.Errorf("read the membership: %w", err)
	}
	var cluster, role, pledged string
	_, err = fmt.Sscanf(string(b), membershipHeader+"%s\n%s\n%s\n", &cluster, &role, &pledged)
	if err != nil || role != "founder" && role != "member" && role != "part" {
		return membership{}, fmt.Errorf("read the membership: %w: file %s has an unrecognized format", storage.ErrCorrupt, membershipFile)
	}
	m := membership{founder: role == "founder"}
	if role == "part" {
		m.part = cluster
	} else if cluster != "-" {
		m.cluster = cluster
	}
	if pledged != "-" {
		m.pledged = pledged
	}
	return m, nil
}

// keep is durable when it returns.
func (m membership) keep(store *storage.Store) error {
	word := func(s string) string {
		if s == "" {
			return "-"
		}
		return s
	}
	role := "member"
	if m.founder {
		role = "founder"
	} else if m.part != "" {
		role = "part" // older releases reject it
	}
	text := fmt.Sprintf("%s%s\n%s\n%s\n", membershipHeader, word(cmp.Or(m.cluster, m.part)), role, word(m.pledged))
	store.Pass(fault.MembershipBegun, 0)
	if err := store.WriteFile(membershipFile, []byte(text)); err != nil {
		return fmt.Errorf("write the membership: %w", err)
	}
	store.Pass(fault.MembershipKept, 0)
	return nil
}

func newCluster() string {
	var id [16]byte
	rand.Read(id[:])
	return hex.EncodeToString(id[:])
}

// afterLostFounder is the remedy for a pledge to a node that is lost. It may be logged on another node,
// and any other node may be a survivor, so it names the only directory that can be emptied.
func (m membership) afterLostFounder(cfg *Config) string {
	if m.part != "" {
		return "repeat the restore or the recovery of every part"
	}
	return fmt.Sprintf("empty only the data directory %s of the node at %s, and restart that node", cfg.DataDir, cfg.Broker.Advertised.Peer)
}

// clusterID is the cluster's identity as the metadata have it.
func (m membership) clusterID() (id [16]byte, err error) {
	b, err := hex.DecodeString(m.cluster)
	if err != nil || len(b) != len(id) {
		return id, fmt.Errorf("%w: the membership file has invalid cluster ID %q", storage.ErrCorrupt, m.cluster)
	}
	return [16]byte(b), nil
}

// known is the membership that is told to others.
func (n *Node) known() membership {
	n.memberMu.Lock()
	defer n.memberMu.Unlock()
	return n.member
}

// settle notes a membership, durably before anybody hears of it.
func (n *Node) settle(change func(*membership) error) error {
	n.memberMu.Lock()
	defer n.memberMu.Unlock()
	next := n.member
	if err := change(&next); err != nil {
		return err
	}
	if next == n.member {
		return nil
	}
	if planted.On(planted.ForgottenPledge) && next.cluster == "" {
		n.member = next
		return nil
	}
	if err := next.keep(n.store); err != nil {
		return err
	}
	n.member = next
	return nil
}

// ErrOtherCluster is matched when a node meets a cluster that it does not belong to.
var ErrOtherCluster = errors.New("cluster ID mismatch")

// ErrUnfit is matched by the reason of a node that its cluster takes no more. Its
// disk is sound: it may be closed.
var ErrUnfit = errors.New("no longer a cluster member")

// gather returns when the node knows to which cluster it belongs: it has been a
// member, it founds one, or one has taken it.
func (n *Node) gather(ctx context.Context) error {
	if n.cfg.Peer == nil {
		return nil
	}
	g := gathering{n: n, seeds: n.cfg.Join}
	return g.run(ctx)
}

// Known is the identity of the node with that store, and the cluster that it is a
// member of, in hex, "" if of none. For a part, that is the cluster that it proposes.
func Known(store *storage.Store) (id, cluster string, err error) {
	if id, err = readIdentity(store); err != nil {
		return "", "", err
	}
	m, err := loadMembership(store)
	return id, cmp.Or(m.cluster, m.part), err
}
