package mirrored

import (
	"bytes"
	"context"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Copy is a stream that a mirror is copying, at one moment.
type Copy struct {
	Stream
	Broker *broker.Broker
	From   stream.Realm        // of the original
	Owner  principal.Principal // who created the mirror

	Ends    map[uint32]stream.Position // by shard, the position after the last copied record
	Closed  map[uint32]bool            // the shards that have been copied whole
	Groups  map[string]bool            // the names of its consumer groups
	Filters map[string]string          // the patterns of those groups
}

// FitNote adapts the note of a checkpoint to a shard whose copied records precede end.
type FitNote func(note []byte, end stream.Position) []byte

// SetCheckpoints gives a consumer group the source's checkpoints, as far as the copied records reach.
// Without checkpoints, it deletes the group. fitNote is nil if the notes are an application's.
func (c *Copy) SetCheckpoints(ctx context.Context, group string, source []mirror.Checkpoint, fitNote FitNote) error {
	return c.SetGroup(ctx, group, "", source, fitNote)
}

// SetGroup is SetCheckpoints for a group that may have a filter.
func (c *Copy) SetGroup(ctx context.Context, group, pattern string, source []mirror.Checkpoint, fitNote FitNote) error {
	if len(source) == 0 {
		if !c.Groups[group] {
			return nil
		}
		return c.Broker.DeleteConsumerGroup(ctx, c.Name, group, false)
	}
	stored := map[uint32]mirror.Checkpoint{}
	if c.Groups[group] {
		all, err := c.Broker.GroupCopier().Read(ctx, c.Name, c.ID, group)
		if err != nil {
			return err
		}
		for _, p := range all {
			stored[p.Shard] = p
		}
	}
	var changed []mirror.Checkpoint
	for _, p := range source {
		old := stored[p.Shard]
		if p, ok := c.fit(p, fitNote); ok && (p.Next != old.Next || p.Finished != old.Finished || !bytes.Equal(p.Note, old.Note)) {
			changed = append(changed, p)
		}
	}
	if len(changed) == 0 && c.Groups[group] && c.Filters[group] == pattern {
		return nil
	}
	return c.Broker.GroupCopier().WriteFiltered(ctx, c.Name, c.ID, group, pattern, changed)
}

// fit limits a checkpoint to the copied records. It returns false if the stored one must stay.
func (c *Copy) fit(p mirror.Checkpoint, fitNote FitNote) (_ mirror.Checkpoint, ok bool) {
	end, exists := c.Ends[p.Shard]
	switch {
	case !exists:
		return p, false
	case fitNote != nil:
		p.Note = fitNote(p.Note, end)
	case p.Next > end && len(p.Note) > 0 && !c.Closed[p.Shard]:
		return p, false // an application's note is valid only together with its position
	}
	if p.Finished || p.Next > end {
		p.Next = end
	}
	p.Finished = p.Finished && c.Closed[p.Shard]
	return p, true
}
