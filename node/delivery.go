package node

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/convert"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/reach"
	"github.com/runnel-io/runnel/delivery/routes"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/node/observe"
	"github.com/runnel-io/runnel/stream"
)

// Buckets opens a bucket of delivery streams, whose objects are encrypted with a key if that
// is not "".
type Buckets func(bucket, kmsKey string) (destination.Store, error)

// deliver runs the node's part of the delivery streams.
func (n *Node) deliver(context.Context) error {
	if n.cfg.Buckets == nil {
		return nil
	}
	in := n.serveInside()
	c, err := in.client()
	if err != nil {
		in.stop()
		return err
	}
	to := n.places()
	to.Called = observe.NewFunctions(n.registry, n.delivers).Called
	e := delivery.New(delivery.Config{
		Streams: &deliveries{n: n}, Source: n.deliverySource(c), Open: to.Open, Paused: n.pauseReason, Node: n.id,
		Incarnation: n.broker.Incarnation, Memory: n.budget.Delivery, Trace: n.cfg.Trace, Logger: n.log.With("part", "delivery"),
	})
	observe.RegisterDelivery(n.registry, e.Status, n.broker.GroupLags)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	n.delivery.Store(&delivering{engine: e, cancel: cancel, ended: ended})
	go func() {
		defer close(ended)
		e.Run(ctx)
		if n.cfg.Functions != nil {
			if err := n.cfg.Functions.Close(); err != nil {
				n.log.Warn("cannot stop the delivery stream functions", "error", err)
			}
		}
		if err := c.Close(); err != nil {
			n.log.Debug("cannot close the delivery client", "error", err)
		}
		in.stop()
	}()
	return nil
}

// delivering is an engine that runs.
type delivering struct {
	engine *delivery.Engine
	cancel context.CancelFunc
	ended  chan struct{}
}

// stop returns when nothing is delivered any more, or ctx ends.
func (d *delivering) stop(ctx context.Context) error {
	if d == nil {
		return nil
	}
	d.cancel()
	select {
	case <-d.ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("stop delivery: %w", ctx.Err())
	}
}

// places are where the delivery streams of this node lead.
func (n *Node) places() *routes.Places {
	to := reach.Policy{Local: n.cfg.DeliveryLocal, Roots: n.cfg.DeliveryRoots}
	return &routes.Places{
		Buckets: n.cfg.Buckets, Reach: to, HTTP: to.HTTP(), Home: n.home(), AWS: n.cfg.AWS, Secrets: n.cfg.DeliverySecrets, Functions: n.cfg.Functions,
		Iceberg: n.cfg.Iceberg, Schemas: registered{n.schemas()},
		Tables: func(of stream.Realm) convert.Tables { return tables{n.schemas(), of, n.log.With("part", "delivery")} },
	}
}

// fits tells whether the nodes can deliver to where the definition of a full name says. All of
// them are expected to have the same places. In strict mode it claims the buckets for the account.
func (n *Node) fits(name string, d *definition.Definition) error {
	if n.cfg.Buckets == nil {
		return stream.Errorf(stream.CodeInvalidArgument, "Delivery is not enabled on this server.")
	}
	if n.cfg.OwnBuckets && n.hasOthers() {
		return stream.Errorf(stream.CodeInvalidArgument, "Each node of this cluster would write objects to its own data "+
			"directory. Start all nodes with --delivery-to set to a shared directory, s3://, gs:// or azblob://.")
	}
	if err := n.places().Check(name, d); err != nil {
		return stream.Errorf(stream.CodeInvalidArgument, "The destination is not available on this server: %v", err)
	}
	return n.claimBuckets(name, d)
}

// hasOthers tells whether the cluster has other nodes than this one.
func (n *Node) hasOthers() bool {
	return slices.ContainsFunc(n.broker.Topology().Nodes, func(m metadata.Node) bool { return m.ID != n.id && m.State != metadata.NodeRemoved })
}

// deliveryStatus is that of a delivery stream on this node.
func (n *Node) deliveryStatus(name string) (delivery.Status, bool) {
	if d := n.delivery.Load(); d != nil {
		for _, s := range d.engine.Status() {
			if s.Stream == name {
				return s, true
			}
		}
	}
	return delivery.Status{}, false
}

// deliverAgain is delivery.Engine.DeliverAgain of this node.
func (n *Node) deliverAgain(ctx context.Context, name string, version int, which setaside.Which, look bool) (delivery.Again, error) {
	d := n.delivery.Load()
	if d == nil {
		return delivery.Again{}, stream.Errorf(stream.CodeUnavailable, "Delivery is not enabled on this server.")
	}
	return d.engine.DeliverAgain(ctx, name, version, which, look)
}

// deliveries are the delivery streams that this node knows. One goroutine asks for them.
type deliveries struct {
	n     *Node
	known map[uint64]*delivery.Stream // by id: a change of one does not decode all
}

// Running implements delivery.Streams.
func (d *deliveries) Running() (streams []delivery.Stream, changed <-chan struct{}) {
	active, changed := d.n.broker.ActiveDeliveries()
	streams = make([]delivery.Stream, 0, len(active))
	for i := range active {
		if s := d.known[active[i].ID]; s != nil && s.Version == int(active[i].Version) {
			streams = append(streams, *s)
			continue
		}
		s, err := runningStream(&active[i], d.n.log)
		if err != nil {
			d.n.log.Error("cannot start a delivery stream", "stream", active[i].Name, "error", err)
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
	s.Definition, err = definition.Decode(d.Definition)
	return s, err
}

// delivers tells whether this node knows a delivery stream.
func (n *Node) delivers(name string) bool {
	_, err := n.broker.LookupDelivery(name)
	return err == nil
}
