package capping

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/internal/meter"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/stream"
)

// tally is this node's estimate of a subject's size. Service.mu guards it.
type tally struct {
	size     meter.Size // at the last measurement
	admitted int64      // bytes of puts on this node that size may lack
	finished int64      // the part of admitted that the next measurement will include
}

// Admission is a put that counts against caps. An uncapped stream gets the zero value.
type Admission struct {
	svc     *Service
	tallies []*tally
	bytes   int64
}

const (
	// firstMeasurementTimeout bounds the wait of a put under a cap that this node has not measured yet.
	firstMeasurementTimeout = 5 * time.Second
	// estimateTimeout bounds the wait of a put for a measurement that may show room. The put is then throttled.
	estimateTimeout = 250 * time.Millisecond
)

var errUnmeasured = stream.Errorf(stream.CodeUnavailable, "the stream's size is being measured for its storage cap; nothing was stored")

// Admit returns an error if a cap throttles puts to s. Otherwise the caller must call Done when the
// put has ended. A put is admitted whole while any room is left. A nil Service admits everything.
func (svc *Service) Admit(ctx context.Context, s *metadata.Stream, bytes int64) (Admission, error) {
	if svc == nil {
		return Admission{}, nil
	}
	if logstore.IsVideo(s.Name) && !roomForVideo(svc.cluster.Store().Space()) {
		return Admission{}, errNoRoomForVideo
	}
	var began time.Time
	for {
		limits := svc.limitsOf(svc.Current(), s)
		if len(limits) == 0 {
			return Admission{}, nil
		}
		a, measured, err := svc.charge(limits, bytes)
		if measured == nil {
			return a, err
		}
		if _, ok := svc.meta.StreamByID(s.ID); !ok { // it will never be measured
			return a, svc.groups.Account().NoStream(s.Name)
		}
		if began.IsZero() {
			began = time.Now()
		}
		timeout := firstMeasurementTimeout
		if caps.IsStorageError(err) {
			timeout = estimateTimeout
		}
		svc.measureSoon()
		select {
		case <-measured:
		case <-time.After(timeout - time.Since(began)):
			return a, err
		case <-ctx.Done():
			return a, err
		case <-svc.cluster.Context().Done():
			return a, cluster.ErrStopping
		}
	}
}

// charge charges all limits or none. If the next measurement could admit the put, charge returns a
// channel to wait on, and the error to return if that measurement does not come.
//
// The estimate of admitted bytes can be too high: it ignores compression, and a measurement that overlapped
// a put may include that put already. So only the measured size throttles a put at once.
func (svc *Service) charge(limits []limit, bytes int64) (_ Admission, measured <-chan struct{}, _ error) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	a := Admission{svc: svc, bytes: bytes}
	var estimatedFull error
	for _, l := range limits {
		t := svc.tallies[l.subject]
		if t == nil {
			return Admission{}, svc.measured, errUnmeasured
		}
		switch room := l.room(t.size); {
		case room <= 0:
			return Admission{}, nil, caps.StorageError(l.problem())
		case t.admitted >= room:
			estimatedFull = caps.StorageError(l.problem())
		}
		a.tallies = append(a.tallies, t)
	}
	if estimatedFull != nil {
		return Admission{}, svc.measured, estimatedFull
	}
	for i, t := range a.tallies {
		t.admitted += bytes
		// Other nodes are using the same room, so look more often as it runs out.
		if t.admitted > limits[i].room(t.size)/8 {
			svc.measureSoon()
		}
	}
	return a, nil, nil
}

// Done reports that the put has been applied or has failed.
func (a Admission) Done() {
	if a.svc == nil {
		return
	}
	a.svc.mu.Lock()
	defer a.svc.mu.Unlock()
	for _, t := range a.tallies {
		t.finished += a.bytes
	}
}

// conditions reports the caps that throttle puts. Early expiry that keeps up needs no operator.
func (svc *Service) conditions() (all []health.Condition) {
	set := svc.Current()
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for s, t := range svc.tallies {
		if l := svc.limitOn(set, s); l.bytes > 0 && l.room(t.size) <= 0 {
			all = append(all, l.condition())
		}
	}
	return all
}
