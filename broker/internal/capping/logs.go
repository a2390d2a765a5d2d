package capping

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/logstore"
)

// unpinEvery is the pause between two calls of unpin.
const unpinEvery = time.Minute

// SetLogCaps sets the caps on logs. They come from this node's flags, and the metadata leader's decide.
func (svc *Service) SetLogCaps(c logstore.Caps) { svc.logCaps.Store(&c) }

// pinsSegments reports whether a stream may keep segments for longer than any user's stream can.
func (r round) pinsSegments() bool {
	return slices.ContainsFunc(r.streams, func(s *metadata.Stream) bool { return logstore.Managed(s.Name) })
}

// unpin removes the expired blocks of all streams from the segments that logs can hold for longer. The
// trimmer removes only whole segments, so one line of a log that never expires would keep a segment of
// other streams' records on the disks forever.
func (svc *Service) unpin(ctx context.Context) (err error) {
	svc.refreshLedSizes() // finds the expired blocks, at the latest for the next call
	streams := slices.Collect[*metadata.Stream](svc.meta.All)
	for _, g := range svc.ledReplicas() {
		err = errors.Join(err, g.reclaim(ctx, streams, mixesRetentions))
	}
	return err
}

func mixesRetentions(class uint8) bool {
	return shardlog.Retention(class) == shardlog.ClassWeek || shardlog.Retention(class) == shardlog.ClassLong
}

func anyClass(uint8) bool { return true }

// LogStores returns the names of the streams that hold logs, as far as this node knows.
func (svc *Service) LogStores() []string { return svc.names(logstore.Is) }

func (svc *Service) names(match func(name string) bool) (names []string) {
	for s := range svc.meta.All {
		if match(s.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}

// LogBytes returns the size of a stream that holds logs, as last measured.
func (svc *Service) LogBytes(name string) int64 {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if t := svc.tallies[subject{oneLogGroup, name}]; t != nil {
		return t.size.Bytes
	}
	return 0
}
