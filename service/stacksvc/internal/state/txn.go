package state

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/service/stacksvc/internal/plan"
)

// Txn is one change of a stack. It commits only if the stack's main row is as it was read, and always
// rewrites that row, so all changes of a stack are serialized.
type Txn struct {
	*Stack

	ctx   context.Context
	store *Store
	rows  *kv.Txn
}

// Change calls change with the stored form of a stack and commits the result, again if another write came
// first. If base has no Status and is not stored, Change creates it, and change must set a status.
func (s *Store) Change(ctx context.Context, base *Stack, change func(*Txn) error) (result *Stack, err error) {
	err = s.docs.Update(ctx, func(rows *kv.Txn) error {
		result, err = s.stage(ctx, rows, base, change)
		return err
	})
	return result, err
}

// Start is Change for the beginning of a root stack's operation. It also makes a worker start.
func (s *Store) Start(ctx context.Context, base *Stack, change func(*Txn) error) error {
	_, err := s.Work.Change(ctx, base.Realm, base.Name+"/"+base.ID, func(_ *Work, rows *kv.Txn) (*Work, error) {
		started, err := s.stage(ctx, rows, base, change)
		if err != nil {
			return nil, err
		}
		return &Work{Realm: base.Realm, StackID: base.ID, Name: base.Name, Version: int64(started.Events), Cluster: restorehold.Cluster(s.env)}, nil
	})
	return err
}

// Finish removes the work of an operation that has ended, unless another has begun.
func (s *Store) Finish(ctx context.Context, w *Work) error {
	of, name := Hold.Key(w)
	_, err := s.Work.Change(ctx, of, name, func(stored *Work, _ *kv.Txn) (*Work, error) {
		if stored != nil && stored.Version != w.Version {
			return nil, resource.ErrUnchanged
		}
		return nil, nil
	})
	return err
}

func (s *Store) stage(ctx context.Context, rows *kv.Txn, base *Stack, change func(*Txn) error) (*Stack, error) {
	key := stackKey(base.Realm, base.ID)
	stored, err := kvdoc.Get[Stack](ctx, s.docs, key, rows)
	if err == nil && stored == nil {
		stored, err = s.create(ctx, rows, base)
	}
	if err != nil {
		return nil, err
	}
	t := &Txn{Stack: stored, ctx: ctx, store: s, rows: rows}
	if err := change(t); err != nil {
		return nil, err
	}
	held := []string{t.Current.Definition, cmp.Or(t.Stable, &t.Current).Definition}
	for _, id := range t.Definitions {
		if !slices.Contains(held, id) {
			t.delete("definition", id)
		}
	}
	t.Definitions = held
	kvdoc.Put(rows, key, stored)
	return stored, nil
}

func (s *Store) create(ctx context.Context, rows *kv.Txn, base *Stack) (*Stack, error) {
	if base.Status != "" {
		return nil, Invalid("Stack with id %s does not exist", base.Name)
	}
	if err := cmp.Or(formatgate.Require(ctx, s.env.Broker.Cluster(), "a stack"), s.env.Broker.CheckRegion(base.Realm)); err != nil {
		return nil, err
	}
	created := *base
	created.CreatedMs = s.env.Now().UnixMilli()
	_, err := s.names.In(rows).Create(ctx, base.Realm, base.Name, &created.ID)
	return &created, err
}

// CheckSize returns an error if a version would make the stack's main row too large.
func (v *Version) CheckSize() error {
	if len(kvdoc.Encode(v)) > maxStackBytes/2 {
		return Invalid("The stack's description, parameters, tags, imports and outputs exceed %d KiB together.", maxStackBytes>>11)
	}
	return nil
}

func (t *Txn) delete(kind, name string) {
	t.rows.Delete = append(t.rows.Delete, rowKey(t.ID, kind, name))
}

func (t *Txn) put(kind, name string, value any, secret bool) error {
	key := rowKey(t.ID, kind, name)
	encoded, err := t.store.encode(t.ctx, key, value, secret)
	t.rows.Put = append(t.rows.Put, kv.Put{Key: key, Value: encoded})
	return err
}

// PutDefinition stores the definition of a new version.
func (t *Txn) PutDefinition(v Version, d *plan.Definition) error {
	return cmp.Or(v.CheckSize(), t.put("definition", v.Definition, d, d.Secret))
}

// PutInstance stores a resource.
func (t *Txn) PutInstance(i *Instance) error {
	return t.put("resource", i.LogicalID+"/"+i.Token, i, len(i.AllSecrets()) > 0)
}

// DeleteInstance forgets a resource.
func (t *Txn) DeleteInstance(i *Instance) { t.delete("resource", i.LogicalID+"/"+i.Token) }

// Begin starts an operation. A version that is not nil becomes the current one.
func (t *Txn) Begin(status string, op Operation, v *Version) error {
	if v != nil {
		outputs := t.Current.Outputs // shown until the new ones are known
		t.Current = *v
		t.Current.Outputs = outputs
	}
	t.Operation = op
	t.SetStatus(status, "User Initiated")
	if status == UpdateInProgress || op.ChangeSet != "" {
		t.UpdatedMs = t.LastEventMs
	}
	return t.dropChangeSets(op.ChangeSet)
}

// SetStatus changes the stack's status and adds its event.
func (t *Txn) SetStatus(status, reason string) {
	t.Status, t.Reason = status, Clip(reason)
	t.addEvent(Event{LogicalID: t.Name, PhysicalID: t.ARN(), Type: plan.NestedType, Status: status, Reason: t.Reason})
}

// Report adds an event with a resource's status, and returns the reason as the event shows it.
func (t *Txn) Report(i *Instance, reason string) string {
	reason = i.AllSecrets().Hide(Clip(reason))
	t.addEvent(Event{LogicalID: i.LogicalID, PhysicalID: i.PhysicalID(), Type: i.Step.Type, Status: i.Status, Reason: reason})
	return reason
}

// Clip shortens a reason to the length that is stored.
func Clip(reason string) string {
	if len(reason) <= maxReasonBytes {
		return reason
	}
	return strings.ToValidUTF8(reason[:maxReasonBytes], "") + "…"
}

// addEvent gives each event a later time than the one before, because the SAM CLI skips others.
func (t *Txn) addEvent(e Event) {
	name := func(number int) string { return fmt.Sprintf("%012d", number) }
	t.Events, t.LastEventMs = t.Events+1, max(t.LastEventMs+1, t.store.env.Now().UnixMilli())
	e.TimeMs, e.Token = t.LastEventMs, t.Operation.Token
	kvdoc.Put(t.rows, rowKey(t.ID, "event", name(t.Events)), e)
	if t.Events > maxEvents {
		t.delete("event", name(t.Events-maxEvents))
	}
}

// MarkDeleted ends a deletion. It frees the stack's name, and forgets the realm's oldest deleted stack if there are too many.
func (t *Txn) MarkDeleted() error {
	t.Current, t.Stable = Version{Description: t.Current.Description, Tags: t.Current.Tags}, nil
	t.SetStatus(DeleteComplete, t.Operation.Failure)
	kvdoc.Put(t.rows, kvdoc.Key("deleted", t.Realm, fmt.Sprintf("%015d/%s", t.LastEventMs, t.ID)), struct{}{})
	earlier, _, err := t.store.docs.Names(t.ctx, kvdoc.Key("deleted", t.Realm, ""), kvdoc.Page{Limit: maxDeletedStacks + 10, Reverse: true})
	for _, name := range earlier[min(len(earlier), maxDeletedStacks-1):] {
		_, id, _ := strings.Cut(name, "/")
		t.rows.Delete = append(t.rows.Delete, kvdoc.Key("deleted", t.Realm, name), stackKey(t.Realm, id))
		t.rows.DeleteRanges = append(t.rows.DeleteRanges, kv.Prefix([]byte("rows/"+id+"/")))
	}
	return cmp.Or(err, t.ReleaseImports(), t.store.names.In(t.rows).Delete(t.ctx, t.Realm, t.Name))
}

// Read returns another stack of the realm, or nil, and makes the transaction depend on it.
func (t *Txn) Read(id string) (*Stack, error) {
	return kvdoc.Get[Stack](t.ctx, t.store.docs, stackKey(t.Realm, id), t.rows)
}
