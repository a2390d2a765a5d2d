package mirroring

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/internal/core/intent"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

// Import implements mirrored.Kind.
func (k Kind) Import(ctx context.Context, c *mirrored.Copy, r mirrored.Resource) ([]mirrored.Item, error) {
	var e exported
	if err := cmp.Or(stream.CheckName(r.Name), r.Decode(&e)); err != nil {
		return nil, err
	}
	b, name := k.Env.Broker, k.Env.Home.Full(k.realm(c.Stream), r.Name)
	old, exists := b.Cluster().Metadata().Deliveries().Find(name)
	switch {
	case exists && hasStatus(old, stream.StatusDeleting):
		return nil, stream.Errorf(stream.CodeUnavailable, "one with its name is still being deleted")
	case exists && (old.Source != c.Name || Origin(old.Definition) == nil):
		return nil, mirrored.ErrTaken
	}
	missing, refusal := k.store(ctx, c, name, &e, old)
	if refusal != nil && (!exists || !mirrored.Refused(refusal) || identity(old).Copy != c.ID) {
		return nil, refusal
	}
	if refusal != nil { // the outdated definition must not start, but its position stays useful
		if err := k.markPaused(ctx, old, true); err != nil {
			return nil, err
		}
	}
	d, err := b.LatestDelivery(ctx, name)
	if err != nil {
		return nil, err
	}
	err = c.SetCheckpoints(ctx, stream.DeliveryGroup(name, d.ID), r.Checkpoints, fitIntent(e.Versions, versions(&d)))
	return missing, cmp.Or(err, k.setTags(ctx, &d, e.Tags), refusal)
}

// store creates a standby if old is nil, and otherwise updates it if it differs.
func (k Kind) store(ctx context.Context, c *mirrored.Copy, name string, e *exported, old *broker.Delivery) ([]mirrored.Item, error) {
	d, err := k.define(c, name, e)
	if err != nil {
		return nil, err
	}
	k.Deliveries.PlaceDeadLetters(d)
	var previous *definition.Definition
	if old != nil {
		previous, _ = definition.Decode(old.Definition) // one that cannot be read is replaced
	}
	missing, err := k.Deliveries.BindRoles(ctx, c, name, d, previous)
	if err != nil {
		return nil, err
	}
	encoded, err := d.Encode()
	if err != nil || old != nil && bytes.Equal(encoded, old.Definition) {
		return missing, err
	}
	if err := k.Deliveries.Admit(c, name, d); err != nil {
		return nil, err
	}
	return missing, paced(ctx, func() error {
		switch {
		case old == nil:
			return k.Env.Broker.CreateDelivery(ctx, broker.DeliverySpec{Name: name, Source: c.Name, ToTable: k.Channels && d.Channel.Table != nil, Definition: encoded})
		case !hasStatus(old, stream.StatusActive):
			return stream.Errorf(stream.CodeUnavailable, "it is still being created")
		}
		return k.Env.Broker.UpdateDelivery(ctx, name, int(old.Version), encoded)
	})
}

// define returns the definition of a standby, except for its roles.
func (k Kind) define(c *mirrored.Copy, name string, e *exported) (*definition.Definition, error) {
	d, err := definition.Decode([]byte(c.Relocate(string(e.Definition), "lambda", "glue")))
	if err != nil || (d.Channel != nil) != k.Channels || e.Origin.Version < 1 || e.Origin.Version >= 1<<31 {
		return nil, mirrored.Refuse("this version of Runnel cannot read its definition")
	}
	d.Source.StreamARN, d.Source.CreatedMs = k.Env.Home.ARN(c.Name), k.createdMs(c.Stream)
	if d.Mirror = new(e.Origin); k.Channels {
		d.Channel.StreamCreatedMs = d.Source.CreatedMs
	}
	d.Mirror.Copy = c.ID
	_, plain := k.Env.Home.Split(name)
	if err := d.Check(plain); err != nil {
		return nil, mirrored.Refuse("%v", err)
	}
	return d, nil
}

func (k Kind) setTags(ctx context.Context, d *broker.Delivery, wanted map[string]string) error {
	stored := tagsOf(d)
	if maps.Equal(stored, wanted) {
		return nil
	}
	var set []broker.Tag
	for key, value := range wanted {
		if set = append(set, broker.Tag{Key: key, Value: value}); !tags.Fits(key, value) || len(set) > tags.MaxCount {
			return mirrored.Refuse("its tags are not valid")
		}
	}
	return paced(ctx, func() error { return k.Env.Broker.TagDelivery(ctx, d.Name, set, slices.Sorted(maps.Keys(stored))) })
}

// fitIntent keeps the batch that the source has begun if the standby can repeat it exactly. Otherwise its
// records go into new batches. Their names differ, so they never replace an object that has more records.
func fitIntent(source, local map[int]int) mirrored.FitNote {
	byName := map[int]int{}
	for version, named := range local {
		byName[named] = max(byName[named], version)
	}
	return func(note []byte, end stream.Position) []byte {
		batch, err := intent.Parse(note)
		if err != nil || batch == nil || batch.Last >= end {
			return nil
		}
		if batch.Version = byName[source[batch.Version]]; batch.Version == 0 {
			return nil
		}
		return batch.Encode()
	}
}

// paced waits out the limit of five changes a second, which has the same code as the lasting limits.
func paced(ctx context.Context, change func() error) error {
	const attempts, pause = 8, 250 * time.Millisecond
	for attempt := 1; ; attempt++ {
		if err := change(); stream.CodeOf(err) != stream.CodeLimitExceeded || attempt == attempts {
			return err
		}
		if err := retry.Wait(ctx, pause); err != nil {
			return err
		}
	}
}
