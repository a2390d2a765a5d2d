package unread

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

const (
	// document names the metadata document that holds the losses as a JSON array.
	document = control.UnreadDocument
	// maxLosses bounds the document. The oldest losses make room.
	maxLosses = 200
	// shownForMs is how long an alarm outlasts the last loss.
	shownForMs = 24 * 60 * 60_000
)

// Cap describes the cap of a stream or an account.
type Cap struct {
	Name      string `json:"name"`
	OfAccount bool   `json:"ofAccount,omitzero"`
	Bytes     int64  `json:"bytes"`
}

// target returns the cap as "runnel cap" names it.
func (c Cap) target() string {
	if c.OfAccount {
		return "account " + c.Name
	}
	return "stream " + c.Name
}

// cause says what has removed records. It is zero for retention.
type cause struct {
	Cap     Cap  `json:"cap,omitzero"`
	Crowded bool `json:"crowded,omitzero"`
}

type readerID struct {
	Stream stream.StreamID `json:"stream"`
	Reader string          `json:"reader"`
}

// loss describes the records that one reader has lost. It is kept after its alarm has ended, because checks
// find the same records again until the reader moves on.
type loss struct {
	readerID
	cause
	Label string `json:"label,omitzero"` // replaces Reader in messages
	// Unknown, unless it is empty, says why the reader could not be checked. It may have finished the records.
	Unknown string `json:"unknown,omitzero"`
	// The records arrived from FirstMs, which is 0 if it is unknown, to LastMs at the latest.
	FirstMs int64 `json:"firstMs,omitzero"`
	LastMs  int64 `json:"lastMs"`
	FoundMs int64 `json:"foundMs"` // when LastMs last grew
}

// shownAt also ends an alarm that a clock far in the future has stamped.
func (l loss) shownAt(nowMs int64) bool { return max(nowMs-l.FoundMs, l.FoundMs-nowMs) < shownForMs }

// continues reports whether l belongs to the alarm of an earlier loss.
func (l loss) continues(earlier loss) bool {
	return earlier.cause == l.cause && earlier.shownAt(l.FoundMs)
}

// merged adds a finding to what is known of its reader, which may be zero. Adding it again changes nothing.
func merged(known, found loss) loss {
	latest := known
	if found.LastMs > known.LastMs {
		latest = found
		latest.Label = cmp.Or(found.Label, known.Label)
	}
	if found.continues(known) {
		latest.FirstMs = min(cmp.Or(known.FirstMs, found.FirstMs), cmp.Or(found.FirstMs, known.FirstMs))
	}
	return latest
}

// newest returns the maxLosses that were found last.
func newest(losses map[readerID]loss) []loss {
	all := sorting.Sorted(maps.Values(losses), func(a, b loss) int {
		return cmp.Or(cmp.Compare(b.FoundMs, a.FoundMs), cmp.Compare(a.Stream, b.Stream), cmp.Compare(a.Reader, b.Reader))
	})
	return all[:min(len(all), maxLosses)]
}

func byReader(losses []loss) map[readerID]loss {
	all := make(map[readerID]loss, len(losses))
	for _, l := range losses {
		all[l.readerID] = l
	}
	return all
}

// storedLosses caches the decoded document.
type storedLosses struct {
	from   *metadata.Document
	losses map[readerID]loss
}

// loadLocked returns the document as this node last saw it. The caller must not change the result.
func (svc *Service) loadLocked() storedLosses {
	if doc, ok := svc.meta.Document(document); ok && doc != svc.stored.from {
		var losses []loss
		if err := json.Unmarshal(doc.Value, &losses); err != nil {
			svc.cluster.Logger().Error("cannot decode the list of records that have expired unread; starting a new one", "error", err)
			losses = nil
		}
		svc.stored = storedLosses{doc, byReader(losses)}
	}
	return svc.stored
}

// knownLocked returns the stored losses together with those that this node has yet to store.
func (svc *Service) knownLocked() map[readerID]loss {
	all := map[readerID]loss{}
	maps.Copy(all, svc.loadLocked().losses)
	for id, l := range svc.unsaved {
		all[id] = merged(all[id], l)
	}
	return all
}

// report raises the alarms for some findings. It tries to store a new alarm before it returns, because the
// caller may be about to remove the evidence. Run retries that, and stores the growth of known losses.
func (svc *Service) report(ctx context.Context, findings []loss) {
	if len(findings) == 0 {
		return
	}
	nowMs := svc.cluster.NowMs()
	var raised []loss
	svc.mu.Lock()
	known := svc.knownLocked()
	for _, found := range findings {
		found.FoundMs = nowMs
		before := known[found.readerID]
		if l := merged(before, found); l != before {
			known[l.readerID], svc.unsaved[l.readerID] = l, l
			if !l.continues(before) {
				raised = append(raised, l)
			}
		}
	}
	svc.unsaved = byReader(newest(svc.unsaved))
	svc.mu.Unlock()
	if len(raised) == 0 {
		return
	}
	for _, l := range raised {
		if s, ok := svc.meta.StreamByID(l.Stream); ok {
			svc.cluster.Logger().Warn("records have expired unread", "stream", s.Name, "problem", l.condition(s.Name).Message)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, urgentTimeout)
	defer cancel()
	_ = svc.save(ctx) // the losses stay in unsaved
}

// hasUnsavedAlarm reports whether a restart of this node would clear an alarm.
func (svc *Service) hasUnsavedAlarm() bool {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for id, l := range svc.unsaved {
		if !l.continues(svc.loadLocked().losses[id]) {
			return true
		}
	}
	return false
}

// save adds the unsaved losses to the document.
func (svc *Service) save(ctx context.Context) error {
	svc.mu.Lock()
	saving := maps.Clone(svc.unsaved)
	svc.mu.Unlock()
	if len(saving) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err := svc.tryStore(ctx, saving)
	for stream.CodeOf(err) == stream.CodeFenced { // another node was faster
		err = svc.tryStore(ctx, saving)
	}
	if err == nil { // conditions must find the losses in this node's copy of the document
		err = svc.cluster.ReadBarrier(ctx)
	}
	if err != nil {
		return err
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	maps.DeleteFunc(svc.unsaved, func(id readerID, l loss) bool { return l == saving[id] })
	return nil
}

func (svc *Service) tryStore(ctx context.Context, losses map[readerID]loss) error {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return err
	}
	svc.mu.Lock()
	stored := svc.loadLocked()
	svc.mu.Unlock()
	all := map[readerID]loss{}
	maps.Copy(all, stored.losses)
	for id, l := range losses {
		all[id] = merged(all[id], l)
	}
	maps.DeleteFunc(all, func(id readerID, _ loss) bool {
		_, exists := svc.meta.StreamByID(id.Stream)
		return !exists
	})
	// The document is never deleted, because its versions would then repeat.
	value, err := json.Marshal(append([]loss{}, newest(all)...))
	if err != nil {
		return err
	}
	change := &metadata.SetDocument{Name: document, Value: value}
	if stored.from != nil {
		change.Version = stored.from.Version
	}
	_, err = svc.control.ProposeSetting(ctx, change)
	return err
}

// conditions is a health.Source. Raising a cap acknowledges the losses that it has caused.
func (svc *Service) conditions() (all []health.Condition) {
	svc.mu.Lock()
	known := svc.knownLocked()
	svc.mu.Unlock()
	nowMs := svc.cluster.NowMs()
	for _, l := range known {
		s, exists := svc.meta.StreamByID(l.Stream)
		if exists && l.shownAt(nowMs) && (l.Cap == Cap{} || logstore.Is(s.Name) || svc.CapHolds(l.Cap)) {
			all = append(all, l.condition(s.Name))
		}
	}
	return all
}

func (l loss) condition(streamName string) health.Condition {
	text := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	arrived := "they arrived up to " + text(l.LastMs)
	if l.FirstMs != 0 {
		arrived = fmt.Sprintf("they arrived between %s and %s", text(l.FirstMs), text(l.LastMs))
	}
	reader, records := cmp.Or(l.Label, l.Reader), "records of stream "+streamName
	c := health.Condition{Kind: health.ExpiredUnread, Subject: reader + " on " + streamName}
	by, remedy := "retention", "resume, speed up or delete the reader, or raise the stream's retention"
	if stream.BehindDelivery(streamName) {
		c.Subject, records, remedy = reader, "direct puts", "resume the delivery stream, or fix or speed up its destination"
	}
	switch {
	case logstore.Is(streamName): // these caps are flags
		c.Subject, by, records = reader, "a cap", "log events"
		remedy = "fix or speed up the filter's destination, or raise --log-group-size and --log-account-size"
	case l.Crowded:
		by, remedy = "a disk with less than a fifth free", remedy+", and free disk space"
	case l.Cap != Cap{}:
		by = "the cap of " + l.Cap.target()
		remedy = fmt.Sprintf(`speed up or delete the reader, or raise the cap with "runnel cap %s --size SIZE"`, l.Cap.target())
	}
	c.Message = fmt.Sprintf("%s has expired %s before %s had finished them; %s", by, records, reader, arrived)
	if l.Unknown != "" {
		c.Subject += " (unchecked)"
		c.Message = fmt.Sprintf("%s has expired %s, and it could not be determined whether %s had read them: %s; %s", by, records, reader, l.Unknown, arrived)
		remedy = "check whether the reader has processed these records, and make sure that it can store checkpoints"
	}
	c.Remedy = remedy + "; the alarm ends 24 hours after the last loss"
	return c
}
