package deliverysvc

import (
	"log/slog"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
)

// activeStreams tells the engine which delivery streams to run. It is safe for concurrent use, because
// readers of dead letters call it too.
type activeStreams struct {
	broker *broker.Broker
	log    *slog.Logger

	mu    sync.Mutex
	known map[uint64]*delivery.Stream // by ID, so that a change of one does not decode all again
}

// Running implements delivery.Streams.
func (d *activeStreams) Running() (streams []delivery.Stream, changed <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	active, changed := d.broker.ActiveDeliveries()
	streams = make([]delivery.Stream, 0, len(active))
	for i := range active {
		if s := d.known[active[i].ID]; s != nil && s.Version == int(active[i].Version) {
			streams = append(streams, *s)
			continue
		}
		s, err := runningStream(&active[i], d.log)
		if err != nil {
			d.log.Error("cannot start a delivery stream", "stream", active[i].Name, "error", err)
			continue
		}
		streams = append(streams, s)
	}
	d.known = make(map[uint64]*delivery.Stream, len(streams))
	for i := range streams {
		d.known[streams[i].ID] = &streams[i]
	}
	return streams, changed
}

func runningStream(d *broker.Delivery, log *slog.Logger) (s delivery.Stream, err error) {
	s = delivery.Stream{ID: d.ID, Name: d.Name, From: d.Source, Version: int(d.Version), Packed: !d.OwnSource}
	if !d.OwnSource {
		s.Start = client.AtTime(time.UnixMilli(d.ActiveMs))
	}
	for i, encoded := range d.Earlier() {
		earlier, err := definition.Decode(encoded)
		if err != nil {
			log.Warn("cannot decode an earlier delivery stream configuration; its unfinished batches will use the current one", "stream", d.Name, "version", s.Version-1-i, "error", err)
			earlier = nil
		}
		s.Earlier = append(s.Earlier, earlier)
	}
	if s.Definition, err = definition.Decode(d.Definition); err == nil && s.Definition.Mirror != nil {
		s.Start = client.AtTime(time.UnixMilli(s.Definition.Mirror.StartMs))
	}
	return s, err
}
