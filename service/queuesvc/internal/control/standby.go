package control

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"github.com/runnel-io/runnel/auth/policy"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

// Standbys returns the mirrored.Kind of queues.
func (m *Manager) Standbys() mirrored.Kind { return standbys{m} }

type standbys struct{ m *Manager }

func (k standbys) List(_ context.Context, s mirrored.Stream) (all []mirrored.Resource, _ error) {
	for _, q := range k.m.current().queues {
		if q.StreamID == s.ID && q.Transition != stream.StatusDeleting {
			all = append(all, mirrored.Resource{Name: q.Name, ID: fmt.Sprint(q.Name, " ", q.CreatedMs), Mirrored: q.Mirrored})
		}
	}
	return all, nil
}

func (k standbys) Export(ctx context.Context, s mirrored.Stream, r *mirrored.Resource) error {
	q, err := k.m.Local(Ref{s.Realm, r.Name})
	if err == nil {
		r.Definition = q.stored
		r.State, err = k.m.Records.Export(ctx, q.Dispatch())
	}
	return err
}

func (k standbys) Import(ctx context.Context, c *mirrored.Copy, r mirrored.Resource) ([]mirrored.Item, error) {
	q, err := k.define(c, r)
	if err != nil {
		return nil, err
	}
	switch old, err := k.m.Local(q.Ref); {
	case stream.CodeOf(err) == stream.CodeNotFound:
		if err := k.m.admit(ctx, q); err != nil {
			return nil, err
		}
	case err != nil:
		return nil, err
	case old.Transition == stream.StatusDeleting:
		return nil, stream.Errorf(stream.CodeUnavailable, "a queue with its name is still being deleted")
	case !old.Mirrored || old.StreamID != c.ID:
		return nil, mirrored.ErrTaken
	default:
		q.ID, q.stored = old.ID, old.stored
	}
	state, err := ledger.ParseImage(ledger.Keys(q.ID), r.State)
	if err != nil {
		return nil, err
	}
	if value, _ := json.Marshal(q); !bytes.Equal(value, q.stored) { // save reports an error
		if err := k.m.save(ctx, q); err != nil {
			return nil, err
		}
	}
	return nil, k.m.Records.Import(ctx, q.Dispatch(), state.Before(c.Ends))
}

// define returns the definition of a new standby.
func (k standbys) define(c *mirrored.Copy, r mirrored.Resource) (*Queue, error) {
	var source Queue
	if err := r.Decode(&source); err != nil || source.Format != formatVersion {
		return nil, cmp.Or(err, mirrored.Refuse("its definition has format %d; upgrade this cluster", source.Format))
	}
	q, err := k.m.define(Spec{
		Ref: Ref{c.Realm, r.Name}, Stream: c.Name, Start: source.Start, TimestampMs: source.TimestampMs, Tags: source.Tags,
		Settings: Settings{&source.VisibilitySeconds, &source.MaxReceiveCount},
	})
	if err != nil {
		return nil, err
	}
	if q.Policy = c.Relocate(source.Policy, "kinesis"); q.Policy != "" {
		if _, err := policy.ParseResource(q.Policy); err != nil || len(q.Policy) > policy.MaxBytes {
			return nil, mirrored.Refuse("its resource policy is not valid in this cluster")
		}
	}
	if s, ok := k.m.meta.StreamByID(c.ID); ok { // or save fails
		q.StreamCreatedMs = s.CreatedMs
	}
	q.StreamID, q.Mirrored, q.Transition = c.ID, true, stream.StatusCreating
	q.CreatedMs, q.EffectiveStartMs = source.CreatedMs, source.EffectiveStartMs
	return q, nil
}

func (k standbys) AwaitStop(ctx context.Context, s mirrored.Stream, r mirrored.Resource) error {
	q, err := k.m.Local(Ref{s.Realm, r.Name})
	if err != nil {
		return err
	}
	return k.m.Records.Fence(ctx, q.Dispatch())
}

func (k standbys) Adopt(ctx context.Context, s mirrored.Stream, r mirrored.Resource) error {
	stored, err := k.m.Local(Ref{s.Realm, r.Name})
	if err != nil {
		return err
	}
	q := *stored
	q.Mirrored = true
	return k.m.save(ctx, &q)
}

// Delete waits until the queue is gone, because it keeps its stream from being deleted.
func (k standbys) Delete(ctx context.Context, s mirrored.Stream, r mirrored.Resource) error {
	ref := Ref{s.Realm, r.Name}
	err := k.m.Delete(ctx, ref)
	for err == nil {
		var q *Queue
		if q, err = k.m.Describe(ctx, ref); err != nil || q.Transition != stream.StatusDeleting {
			break
		}
		err = retry.Wait(ctx, removalInterval)
		k.m.removeIfDue(ctx, q)
	}
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil
	}
	return err
}
