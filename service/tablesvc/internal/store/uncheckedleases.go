package store

// This file describes the KCL applications whose positions are unknown, so that the broker can report the
// records that expire without a check.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/stream"
)

// lastLeasesLifetime exceeds the interval at which the metadata's leader lists the leases. A node that leads
// again after a longer pause must not use the checkpoints from its earlier term.
const lastLeasesLifetime = 30 * time.Minute

// withoutPosition returns a reader of the shards whose leases name no position, as with LATEST, AT_TIMESTAMP
// and the foreign numbers of expired records. It returns false if there are none.
func (l leases) withoutPosition(s *metadata.Stream) (r caps.Reader, found bool) {
	r = caps.Reader{Stream: s.ID, Next: map[uint32]stream.Position{}}
	for _, sh := range s.Shards() {
		checkpoint := l[sh.ID.Index]
		if _, ok := sequenceIn(s, sh, checkpoint); ok || checkpoint == "" || checkpoint == "TRIM_HORIZON" || checkpoint == "SHARD_END" {
			r.Next[sh.ID.Index] = stream.MaxPosition
		} else {
			r.Unknown = "it has leases without a checkpoint from this stream, such as at LATEST"
		}
	}
	return r, r.Unknown != ""
}

// unreadable returns the cause for an alarm, which is one line of limited length.
func unreadable(err error) string {
	first, _, _ := strings.Cut(err.Error(), "\n")
	return fmt.Sprintf("its lease table cannot be read (%.300s)", first)
}

// leaseListing is the result of reading all lease tables once. Its maps are keyed by table ID.
type leaseListing struct {
	readers    map[string][]caps.Reader
	failed     map[string]error
	incomplete error // why tables may be missing from both maps
}

// lastLeases keeps the readers of the previous listing. Checkpoints only advance, so the records before them
// were read even if the table is unreadable now, and a short outage raises no alarm. It is safe for concurrent use.
type lastLeases struct {
	mu      sync.Mutex
	readers map[string][]caps.Reader
	at      time.Time
}

// complete returns the readers of a listing, with the previous ones of the tables that it could not read.
func (last *lastLeases) complete(list *leaseListing) (all []caps.Reader) {
	last.mu.Lock()
	defer last.mu.Unlock()
	if time.Since(last.at) > lastLeasesLifetime {
		last.readers = nil
	}
	for table, previous := range last.readers {
		current, err := list.readers[table], list.failed[table]
		if current == nil {
			err = cmp.Or(err, list.incomplete)
		}
		if err != nil {
			for i := range previous {
				previous[i].Unknown = cmp.Or(previous[i].Unknown, unreadable(err))
			}
			list.readers[table] = previous
			continue
		}
		// Leases without a position count from when they were first seen.
		for i, r := range current {
			if j := slices.IndexFunc(previous, func(p caps.Reader) bool { return p.Stream == r.Stream && p.SinceMs != 0 }); j >= 0 {
				current[i].SinceMs = min(r.SinceMs, previous[j].SinceMs)
			}
		}
	}
	last.readers, last.at = list.readers, time.Now()
	for _, readers := range list.readers {
		all = append(all, readers...)
	}
	return all
}
