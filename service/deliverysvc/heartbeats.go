package deliverysvc

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/service/internal/roster"
	"github.com/runnel-io/runnel/stream"
)

// directHeartbeats is a Source whose heartbeats go straight to the broker. Heartbeats are
// all that an idle delivery stream does, and gRPC would multiply their cost. A failed heartbeat falls
// back to the client, which retries it.
type directHeartbeats struct {
	delivery.Source
	broker *broker.Broker
	roster *roster.Roster
}

// directTimeout leaves most of a session timeout for the fallback.
const directTimeout = 5 * time.Second

// Heartbeat implements delivery.Groups.
func (d directHeartbeats) Heartbeat(ctx context.Context, name string, h client.Heartbeat) (client.Leases, error) {
	if beat, ok := brokerHeartbeat(h); ok {
		brief, cancel := context.WithTimeout(ctx, directTimeout)
		defer cancel()
		leases, err := d.broker.Heartbeat(brief, name, h.Group, beat)
		// Another node may be able to reach the coordinator, but would not find a missing stream either.
		d.roster.SetDeclined(h.Group, err != nil && !h.Leave && stream.CodeOf(err) != stream.CodeNotFound)
		if err == nil {
			return clientLeases(leases), nil
		}
	}
	return d.Source.Heartbeat(ctx, name, h)
}

// brokerHeartbeat converts h. It returns false for a start position that delivery streams do not use.
func brokerHeartbeat(h client.Heartbeat) (beat broker.Heartbeat, ok bool) {
	beat = broker.Heartbeat{Member: h.Member, Label: h.Label, Leave: h.Leave, Session: h.Session, Start: broker.From{Kind: broker.TrimHorizon}}
	for _, l := range h.Held {
		beat.Held = append(beat.Held, broker.HeldLease(l))
	}
	at, timed := h.Start.Time()
	if timed {
		beat.Start = broker.From{Kind: broker.AtTimestamp, TimestampMs: at.UnixMilli()}
	}
	return beat, timed || h.Start == client.Horizon()
}

func clientLeases(leases broker.GroupLeases) client.Leases {
	out := client.Leases{Next: leases.Next, Generation: leases.Generation}
	for _, l := range leases.Leases {
		lease := client.Lease{HeldLease: client.HeldLease{Shard: stream.ShardName(l.Shard), Epoch: l.Epoch}, Note: l.Note}
		if l.Next > 0 {
			lease.From = client.AtPosition(l.Next)
		}
		out.Leases = append(out.Leases, lease)
	}
	return out
}
