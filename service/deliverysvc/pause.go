package deliverysvc

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/paused"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// decodedPauses caches the decoded form of one version of the paused document.
type decodedPauses struct {
	of  *broker.Document
	set paused.Set
	err error
}

// PauseReason returns why the delivery stream with that ID must not deliver from this node, and
// how to resume it. It returns "" if the delivery stream may run. It does not block.
func (s *Service) PauseReason(id uint64) string {
	if reason, _ := s.holds.Reason(s.broker, id); reason != "" {
		return reason
	}
	if reason := s.storagePause(id); reason != "" {
		return reason
	}
	if bucket := s.foreignBucket(id); bucket != "" {
		return "bucket " + bucket + ` belongs to another account; update the destination, or have an operator run "runnel delivery assign-bucket"`
	}
	doc := s.broker.LocalDocument(paused.Document)
	if doc == nil {
		return ""
	}
	p := s.pauses.Load()
	if p == nil || p.of != doc {
		p = &decodedPauses{of: doc}
		p.set, p.err = paused.Decode(doc.Value)
		s.pauses.Store(p)
	}
	switch {
	case p.err != nil:
		return p.err.Error()
	case p.set[id] == paused.ByRestore:
		return `it was restored from a backup, and the original cluster may still deliver to the same destination; ` +
			`resume it with "runnel delivery resume NAME" or "runnel cluster resume"`
	case p.set[id] == paused.ByRequest:
		return `a user paused it; resume it with "runnel delivery resume NAME"`
	}
	return ""
}

// pauses implements grpcapi.Pauses.
type pauses struct{ s *Service }

func (d pauses) Reason(id uint64) string { return d.s.PauseReason(id) }

func (d pauses) Pause(ctx context.Context, id uint64) error {
	// This replaces a restore's pause, so that "runnel cluster resume" leaves the delivery stream alone.
	err := d.change(ctx, func(set paused.Set) { set[id] = paused.ByRequest })
	if err != nil {
		return err
	}
	return d.s.confirmPause(ctx, id)
}

func (d pauses) Resume(ctx context.Context, id uint64) error {
	return d.change(ctx, func(set paused.Set) { delete(set, id) })
}

func (d pauses) ResumeAll(ctx context.Context) (resumed int, err error) {
	err = d.change(ctx, func(set paused.Set) {
		resumed = len(set)
		clear(set)
	})
	return resumed, err
}

// change applies edit to the paused document, and drops the entries of deleted delivery streams.
// It calls edit again if another change came first.
func (d pauses) change(ctx context.Context, edit func(paused.Set)) error {
	b := d.s.broker
	for {
		doc, err := b.Document(ctx, paused.Document)
		if err != nil {
			return err
		}
		if doc == nil {
			doc = &broker.Document{}
		}
		before, err := paused.Decode(doc.Value)
		if err != nil {
			return err
		}
		set := paused.Set{}
		for _, id := range b.DeliveryIDs() {
			if cause := before[id]; cause != paused.None {
				set[id] = cause
			}
		}
		if edit(set); maps.Equal(set, before) {
			return nil
		}
		value, err := set.Encode()
		if err != nil {
			return err
		}
		if err = b.SetDocument(ctx, paused.Document, doc.Version, value); stream.CodeOf(err) != stream.CodeFenced {
			return err
		}
		if !retry.Sleep(ctx, 10*time.Millisecond) {
			return errors.Join(err, ctx.Err())
		}
	}
}
