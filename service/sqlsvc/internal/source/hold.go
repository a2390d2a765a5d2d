package source

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/stream"
)

// Hold keeps the records that were put directly into a delivery stream for an application. They are
// deleted once every consumer group has read them, so a Hold is a consumer group without members.
// It has no effect on other sources. It is not safe for concurrent use.
type Hold struct {
	env     Env
	from    app.Resource
	group   string
	created stream.StreamID // the stream on which the group is known to exist
	at      map[stream.ShardID]stream.Position
}

// NewHold returns the Hold of the application with that ID.
func (e Env) NewHold(from app.Resource, id string) *Hold {
	return &Hold{env: e, from: from, group: "sql-" + id, at: map[stream.ShardID]stream.Position{}}
}

func (h *Hold) stream() (*metadata.Stream, bool) {
	d, err := h.env.Broker.LookupDelivery(h.from.FullName(h.env.Home))
	if h.from.Kind != app.Delivery || err != nil || !d.OwnSource || d.Status != metadata.DeliveryActive {
		return nil, false
	}
	return h.env.Broker.Cluster().Metadata().Stream(d.Source)
}

// Move keeps the records from a cursor on. It writes only what has changed since the last call.
func (h *Hold) Move(ctx context.Context, to Cursor) error {
	s, ok := h.stream()
	if !ok {
		return nil
	}
	if h.created != s.ID {
		if err := h.env.Broker.CreateConsumerGroup(ctx, s.Name, h.group, stream.From{Kind: stream.TrimHorizon}); err != nil {
			return err
		}
		h.created = s.ID
	}
	if to.Stream != s.ID {
		to.Next = nil
	}
	for sh := range shardscan.Readable(s) {
		next := max(to.Next[sh.ID.Index], 1)
		if h.at[sh.ID] == next {
			continue
		}
		err := h.env.Broker.ResetConsumerGroup(ctx, s.Name, h.group, stream.From{Kind: stream.AtPosition, Position: next}, []string{sh.ID.Name()})
		if err != nil && (sh.Phase != metadata.Closed || stream.CodeOf(err) != stream.CodeNotFound) { // unless it has expired
			return err
		}
		h.at[sh.ID] = next
	}
	return nil
}

// Release removes the Hold of the application with that ID, if it has one.
func (e Env) Release(ctx context.Context, from app.Resource, id string) error {
	h := e.NewHold(from, id)
	if s, ok := h.stream(); ok {
		if err := e.Broker.DeleteConsumerGroup(ctx, s.Name, h.group, true); stream.CodeOf(err) != stream.CodeNotFound {
			return err
		}
	}
	return nil
}
