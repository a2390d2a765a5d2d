package runs

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/wake"
)

const wakeCall = broker.ServiceCall[cluster.Empty, cluster.Empty]("jobs.wake")

// Driver submits runs for resources such as workflows.
type Driver struct {
	Name string // for the log
	// Reconcile does all that is due, and returns when more will be, or the zero time. The owner of the
	// partition calls it then, after any run has changed, and on Wake. Two nodes can be owners for a moment,
	// so its writes must be conditional and its run IDs deterministic.
	Reconcile func(context.Context) (next time.Time, err error)
	// Watch, if not nil, runs on every node until ctx ends. It calls changed to ask for Reconcile.
	Watch func(ctx context.Context, changed func())
}

type driver struct {
	Driver
	signal wake.Signal
}

// Drive adds a driver. It must be called before Run.
func (s *Scheduler) Drive(d Driver) { s.drivers = append(s.drivers, driver{d, wake.New()}) }

// Wake asks the owner to call the drivers. If the request is lost, it calls them within a minute.
func (s *Scheduler) Wake(ctx context.Context) {
	s.wakeDrivers()
	if node := s.owner.Node(Partition); node != "" {
		ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
		defer cancel()
		_, _ = wakeCall.At(ctx, s.env.Broker, node, cluster.Empty{})
	}
}

func (s *Scheduler) wakeDrivers() {
	for _, d := range s.drivers {
		d.signal.Notify()
	}
}

func (s *Scheduler) driverLoops() (loops []func(context.Context)) {
	for _, d := range s.drivers {
		step := func(ctx context.Context) (time.Time, error) {
			if !s.owner.Owns(Partition) {
				return s.env.Now().Add(retryPause), nil // nothing announces a change of owner
			}
			return d.Reconcile(ctx)
		}
		loops = append(loops, func(ctx context.Context) { s.repeat(ctx, d.Name, d.signal, step) })
		if d.Watch != nil {
			loops = append(loops, func(ctx context.Context) { d.Watch(ctx, d.signal.Notify) })
		}
	}
	return loops
}

// Unfinished returns the states of all unfinished runs by ID, without reading the runs. It lets a driver
// whose IDs are unique in the cluster skip what has not changed.
func (s *Scheduler) Unfinished(ctx context.Context) (map[string]State, error) {
	snapshot, err := s.tickets.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	states := make(map[string]State, len(snapshot.All))
	for _, t := range snapshot.All {
		switch {
		case t.Stop:
			states[t.ID] = Stopping
		case t.Claim != "":
			states[t.ID] = Running
		default:
			states[t.ID] = Waiting
		}
	}
	return states, nil
}
