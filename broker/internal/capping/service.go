// Package capping enforces the operator's caps on stored bytes and regions.
//
// While any stream is capped, every node measures the capped streams once a second. The leader of
// a data group throttles puts by that measurement plus what it has admitted since. The metadata
// leader expires records early where a cap asks for it, and each data group's leader removes them
// from the disks. Only the caps and the expiry are replicated; all other state is in memory.
package capping

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/undo"
	"github.com/runnel-io/runnel/broker/internal/unread"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/stream"
)

// Service is safe for concurrent use.
type Service struct {
	cluster *cluster.Cluster
	meta    *metadata.Machine
	groups  *shardgroup.Service
	control *control.Service
	unread  *unread.Service
	undo    *undo.Service
	home    stream.Realm

	decoded atomic.Pointer[decodedSet]
	logCaps atomic.Pointer[logstore.Caps]
	hurry   chan struct{} // asks for the next measurement early

	expiredBytes atomic.Int64

	mu        sync.Mutex
	replicas  map[uint32]*replica
	tallies   map[subject]*tally
	horizons  map[stream.StreamID]int64 // of capped streams, at the last measurement
	measured  chan struct{}             // closed and replaced after each measurement
	refreshed chan struct{}             // not nil while LedSizes is being refreshed
}

type decodedSet struct {
	caps.Set
	from *metadata.Document
}

var noCaps caps.Set

// New registers the service's peer calls and its conditions. The cluster must not be open yet.
func New(groups *shardgroup.Service, ctl *control.Service, alarms *unread.Service, kept *undo.Service) *Service {
	c := groups.Cluster()
	svc := &Service{
		cluster: c, meta: c.Metadata(), groups: groups, control: ctl, unread: alarms, undo: kept, home: groups.Account().Realm(),
		hurry: make(chan struct{}, 1), replicas: map[uint32]*replica{}, measured: make(chan struct{}),
	}
	svc.SetLogCaps(logstore.Caps{})
	cluster.Handle(c, callMeasure, svc.handleMeasure)
	cluster.Handle(c, callExpire, svc.handleExpire)
	cluster.Handle(c, callHorizon, svc.handleHorizon)
	c.Health().Add(svc.conditions)
	alarms.CapHolds = svc.capHolds
	return svc
}

// Current returns the caps as this node last saw them. The caller must not change them.
func (svc *Service) Current() *caps.Set {
	doc, ok := svc.meta.Document(caps.Document)
	if !ok {
		return &noCaps
	}
	d := svc.decoded.Load()
	if d == nil || d.from != doc {
		d = &decodedSet{from: doc}
		if err := json.Unmarshal(doc.Value, &d.Set); err != nil {
			svc.cluster.Logger().Error("cannot decode the caps; they are not enforced", "error", err)
			d.Set = caps.Set{}
		}
		svc.decoded.Store(d)
	}
	return &d.Set
}

// CheckRegion is a caps.RegionCheck.
func (svc *Service) CheckRegion(of stream.Realm) error { return svc.Current().CheckRegion(of) }

// SetStream changes the cap of a stream and returns it. edit may be called several times. A new cap
// needs an existing stream, so that a misspelled name is noticed.
func (svc *Service) SetStream(ctx context.Context, name string, edit func(*caps.Cap)) (c caps.Cap, err error) {
	if name, err = logstore.ParseShown(svc.home, name); err != nil {
		return c, err
	}
	err = svc.update(ctx, func(set *caps.Set) (err error) {
		exists := len(svc.names(func(full string) bool { return logstore.Shown(svc.home, full) == name })) > 0
		if stream.Hidden(name) || !exists && set.Streams[name].IsZero() {
			return svc.groups.Account().NoStream(name)
		}
		expired := set.Streams[name].Expire
		if c, err = editCap(set.Streams, name, edit); c.Expire && !expired && svc.protected(name) {
			return metadata.ProtectedError(name, "get a cap that expires records")
		}
		return err
	})
	return c, err
}

// SetAccount changes the cap of an account and returns it. edit may be called several times.
func (svc *Service) SetAccount(ctx context.Context, id string, edit func(*caps.Cap)) (c caps.Cap, err error) {
	if err := caps.CheckAccount(id); err != nil {
		return c, err
	}
	err = svc.update(ctx, func(set *caps.Set) (err error) {
		c, err = editCap(set.Accounts, id, edit)
		return err
	})
	return c, err
}

func editCap(all map[string]caps.Cap, name string, edit func(*caps.Cap)) (caps.Cap, error) {
	c := all[name]
	edit(&c)
	if all[name] = c; c.IsZero() {
		delete(all, name)
	}
	return c, c.Check()
}

func (svc *Service) update(ctx context.Context, edit func(*caps.Set) error) error {
	for {
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return err
		}
		change, err := svc.edited(edit)
		if err != nil || change == nil {
			return err
		}
		// An older node would store the document, but not enforce it.
		if err := svc.cluster.RequireVersion(ctx, metadata.VersionRepair, "a cap"); err != nil {
			return err
		}
		if _, err := svc.control.ProposeSetting(ctx, change); stream.CodeOf(err) != stream.CodeFenced {
			return err
		}
	}
}

// edited returns the command that applies edit to the stored caps, or nil if nothing changes. The
// document is never deleted, because its versions would then repeat.
func (svc *Service) edited(edit func(*caps.Set) error) (*metadata.SetDocument, error) {
	doc, ok := svc.meta.Document(caps.Document)
	if !ok {
		doc = &metadata.Document{Value: []byte("{}")}
	}
	set := caps.Set{Streams: map[string]caps.Cap{}, Accounts: map[string]caps.Cap{}}
	if err := json.Unmarshal(doc.Value, &set); err != nil {
		return nil, stream.Wrap(stream.CodeInternal, err, "decode the caps")
	}
	if err := edit(&set); err != nil {
		return nil, err
	}
	value, err := json.Marshal(set)
	switch {
	case err != nil || string(value) == string(doc.Value):
		return nil, err
	case len(value) > metadata.MaxDocumentBytes:
		return nil, stream.Errorf(stream.CodeInvalidArgument, "the cluster has too many caps; remove some, or cap accounts instead of streams")
	}
	return &metadata.SetDocument{Name: caps.Document, Version: doc.Version, Value: value}, nil
}
