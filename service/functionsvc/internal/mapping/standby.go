package mapping

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// Hold returns why a mirror keeps a mapping from running, or "". It does not block.
func (r *Registry) Hold(m *Mapping) string {
	if realm, _ := r.cfg.Env.Home.Split(m.Stream); realm != m.Function.Realm {
		return "" // it has no standby, so it must finish a stopped stream itself
	}
	return mirrored.Hold(r.broker, m.StreamID, m.Mirrored)
}

// standbys is the mirrored.Kind of mappings. A standby has the UUID of its original.
type standbys struct{ r *Registry }

func (k standbys) List(ctx context.Context, s mirrored.Stream) (all []mirrored.Resource, _ error) {
	if !k.r.cfg.Env.KV.InUse() {
		return nil, nil
	}
	mappings, err := k.r.All(ctx)
	for _, m := range mappings {
		if m.StreamID != s.ID || m.Deleted {
			continue
		}
		name := s.Realm.Full(m.Function.Realm, m.target())
		if m.consumer() != "" {
			name += " through consumer " + m.consumer()
		}
		all = append(all, mirrored.Resource{Name: name, ID: m.UUID, Key: m.ARN(), Group: m.Group(), Mirrored: m.Mirrored})
	}
	return all, err
}

func (k standbys) Export(ctx context.Context, s mirrored.Stream, r *mirrored.Resource) error {
	stored, err := k.r.Get(ctx, r.Key)
	if err != nil {
		return err
	}
	if stored.Function.Realm != s.Realm {
		return mirrored.ErrOtherRealm
	}
	m := *stored
	if !k.r.cfg.Env.Strict { // a caller could claim any key
		m.Owner = principal.Principal{}
	}
	r.Definition, err = json.Marshal(m)
	return err
}

func (k standbys) Import(ctx context.Context, c *mirrored.Copy, r mirrored.Resource) ([]mirrored.Item, error) {
	wanted, err := k.define(c, r)
	if err != nil {
		return nil, err
	}
	m, err := k.r.rows.Change(ctx, stream.Realm{}, wanted.UUID, func(old *Mapping, _ *kv.Txn) (*Mapping, error) {
		return k.replace(ctx, old, *wanted)
	})
	if err != nil {
		return nil, err
	}
	return k.missing(ctx, m, r.Name), c.SetCheckpoints(ctx, m.Group(), r.Checkpoints, fitNote)
}

// define returns the definition of a new standby.
func (k standbys) define(c *mirrored.Copy, r mirrored.Resource) (_ *Mapping, err error) {
	var source Mapping
	if err := r.Decode(&source); err != nil {
		return nil, err
	}
	if id, err := uuid.Parse(r.ID); err != nil || id.String() != r.ID || !slices.Contains([]string{TrimHorizon, Latest, AtTimestamp}, source.Start) {
		return nil, mirrored.Refuse("its UUID or starting position is not valid")
	}
	home := k.r.cfg.Env.Home
	m := &Mapping{UUID: r.ID, Spec: source.Spec, Stream: c.Name, StreamID: c.ID, CreatedMs: source.CreatedMs, Cluster: k.r.clusterID(), Mirrored: true}
	if m.Function, err = store.ParseOwnRef(c.Realm, source.target()); err != nil {
		return nil, mirrored.Refuse("the name of its function is not valid")
	}
	if m.StreamARN = home.ARN(c.Name); source.consumer() != "" {
		if m.StreamARN = k.r.broker.ConsumerARN(c.Name, source.consumer()); m.StreamARN == "" {
			return nil, mirrored.Refuse("its consumer is not registered on the copy")
		}
	}
	// A standby never gains the rights of the operator who created the mirror.
	if key, ok := k.r.broker.Key(source.Owner.AccessKeyID); ok && cmp.Or(key.Account, home.Account) == c.Realm.Account {
		m.Owner = principal.Principal{AccessKeyID: key.ID, User: cmp.Or(key.Note, key.ID), Source: source.Owner.Source, Secure: source.Owner.Secure}
	}
	_, err = tagRules.Apply(nil, m.Tags, nil)
	return m, cmp.Or(err, m.check())
}

// replace returns the version that follows old, which may be nil.
func (k standbys) replace(ctx context.Context, old *Mapping, m Mapping) (*Mapping, error) {
	switch {
	case old == nil:
	case old.Deleted:
		return nil, stream.Errorf(stream.CodeUnavailable, "a trigger with its UUID is still being deleted")
	case !old.Mirrored || old.Stream != m.Stream:
		return nil, mirrored.Refuse("this cluster has a trigger with its UUID, %s, which the mirror did not create; delete it to make room", m.UUID)
	default:
		// A local user who has updated the standby has lent it their rights, but only for these targets.
		if m.Owner == (principal.Principal{}) && old.Function == m.Function && old.OnFailure == m.OnFailure && old.StreamID == m.StreamID {
			m.Owner = old.Owner
		}
		if m.Version, m.ModifiedMs = old.Version, old.ModifiedMs; bytes.Equal(m.encode(), old.encode()) {
			return nil, resource.ErrUnchanged
		}
	}
	m.Version, m.ModifiedMs = m.Version+1, k.r.cfg.Env.Now().UnixMilli()
	if m.KMSKeyARN != "" {
		return &m, k.r.cfg.Env.Unkept.Accept(ctx, unkept.FilterEncryption, m.ARN())
	}
	return &m, nil
}

// missing returns what would keep a standby from running after the promotion.
func (k standbys) missing(ctx context.Context, m *Mapping, name string) []mirrored.Item {
	f, err := m.Target(ctx, k.r.cfg.Functions)
	if err != nil {
		return []mirrored.Item{{Kind: "function", Name: m.target(), Reason: "its trigger keeps its position, but cannot run: " + err.Error()}}
	}
	if err := k.r.Authorize(m, f.Bound); err != nil {
		return []mirrored.Item{{Kind: "rights of trigger", Name: name, Reason: err.Error()}}
	}
	if m.OnFailure != "" {
		actor := *m
		actor.Owner = *cmp.Or(f.Bound, &m.Owner) // with a role, it needs no owner
		if err := k.r.checkDestination(ctx, &actor, nil); err != nil {
			return []mirrored.Item{{Kind: "failure destination of trigger", Name: name, Reason: err.Error()}}
		}
	}
	return nil
}

func fitNote(note []byte, end stream.Position) []byte {
	n := ParseNote(note)
	if len(n.Lanes) == 0 {
		return nil
	}
	for i := range n.Lanes {
		n.Lanes[i] = min(n.Lanes[i], end)
	}
	return n.Encode()
}

// AwaitStop relies on members to store their checkpoints before they leave.
func (k standbys) AwaitStop(ctx context.Context, s mirrored.Stream, r mirrored.Resource) error {
	if m, err := k.r.Get(ctx, r.Key); err != nil || k.r.Hold(m) == "" {
		return err
	}
	for {
		switch group, err := k.r.broker.ConsumerGroup(ctx, s.Name, r.Group); {
		case stream.CodeOf(err) == stream.CodeNotFound:
			return nil
		case err != nil || group.Size == 0:
			return err
		case !retry.Sleep(ctx, 200*time.Millisecond):
			return stream.Errorf(stream.CodeUnavailable, "it is still finishing its invocations")
		}
	}
}

func (k standbys) Adopt(ctx context.Context, _ mirrored.Stream, r mirrored.Resource) error {
	_, err := k.r.modify(ctx, r.Key, func(m *Mapping) error {
		m.Mirrored, m.Version = true, m.Version+1
		return nil
	})
	return err
}

func (k standbys) Delete(ctx context.Context, _ mirrored.Stream, r mirrored.Resource) error {
	m, err := k.r.Delete(ctx, r.Key)
	if err != nil {
		return err
	}
	return k.r.Purge(ctx, m) // no node may be running triggers
}
