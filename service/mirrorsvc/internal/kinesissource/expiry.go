package kinesissource

import (
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// startGrace is how long a new mirror may take for its first read of a shard before that alone is a possible gap.
const startGrace = time.Minute

// expiry detects records that expired unread. Kinesis skips them silently and its numbers are not
// consecutive, so a gap is reported unless one of these facts rules it out:
//
//   - The shard had been read up to a time within the retention. This covers idle shards.
//   - The source still has the last record that was read, so it has all later ones. Feeds start at that
//     record to show this. It covers sources that expire records late or never.
type expiry struct {
	mirrorCreatedMs int64
	openedMs        int64 // of the shard
	readToMs        int64 // every record that arrived earlier has been read; 0 if unknown
	hadRecords      bool  // the last page did
	started         bool
}

// wantsProof reports whether the next read should repeat the last record.
func (e *expiry) wantsProof(t *target) bool { return e.hadRecords && t.nearHorizon(e.readToMs) }

// check returns the possible gap between after and page. restarted means that the feed was asked for the record
// at after, and repeated that the source returned it.
func (e *expiry) check(t *target, after mirror.Place, page *mirror.Page, restarted, repeated bool) (gap *mirror.Gap) {
	if e.readToMs == 0 && e.mirrorCreatedMs != 0 {
		e.checkStart(t, page)
	}
	e.started, e.hadRecords = true, len(page.Records) > 0
	missing := restarted && !repeated
	if missing && !e.hadRecords && !page.CaughtUp {
		return nil // it may still come
	}

	horizonMs := t.horizonMs(t.current.RetentionPeriodHours)
	if missing && after.ArrivedMs >= horizonMs {
		// The retention was shorter when that record expired.
		horizonMs = t.horizonMs(stream.MinRetentionHours)
	}
	if missing && after.ArrivedMs >= horizonMs {
		// No retention explains it: the source has dropped records for another reason.
		horizonMs = t.horizonMs(0)
	}
	next := mirror.Place{ArrivedMs: horizonMs}
	if e.hadRecords {
		next = placeOf(page.Records[0])
	}
	if consecutive := next.Position == after.Position+1; e.readToMs != 0 && e.readToMs < horizonMs && !repeated && !consecutive {
		gap, e.readToMs = &mirror.Gap{After: after, Before: next}, 0
	}
	e.advance(t, page)
	return gap
}

// checkStart looks for records that the source had when the mirror was created, and that expired before the first
// read. Any stream that is older than its retention can have lost some, so there must be a sign of it: the oldest
// record is about to expire, or the read is late.
func (e *expiry) checkStart(t *target, page *mirror.Page) {
	created := time.UnixMilli(e.mirrorCreatedMs)
	owedMs := max(e.openedMs, t.sourceMs(created.Add(-time.Duration(t.current.RetentionPeriodHours)*time.Hour)))
	suspect := !e.started && time.Since(created) > startGrace
	if len(page.Records) > 0 {
		firstMs := page.Records[0].ArrivedMs
		suspect = firstMs > owedMs && (suspect || t.nearHorizon(firstMs))
	}
	if suspect {
		e.readToMs = owedMs
	}
}

func (e *expiry) advance(t *target, page *mirror.Page) {
	e.readToMs = max(e.readToMs, page.CompleteMs)
	if e.hadRecords {
		e.readToMs = max(e.readToMs, page.Records[len(page.Records)-1].ArrivedMs)
	} else if scannedMs := t.sourceMs(time.Now()) - page.BehindMs; e.readToMs != 0 || !t.nearHorizon(scannedMs) {
		// AWS crosses an idle period in empty pages.
		e.readToMs = max(e.readToMs, scannedMs)
	}
}
