// Package ledger remembers, across restarts, a node's damage that is not repaired yet and when to try again.
package ledger

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Class is a kind of thing that can be damaged. The names are stored.
type Class string

// The classes.
const (
	File    Class = "file"    // Number identifies a file of values
	Table   Class = "table"   // Number identifies a table's file
	Object  Class = "object"  // Number is a group, and Name one of its tiered objects
	Replica Class = "replica" // Number is a group
	Node    Class = "node"    // Name is a file that cannot be replaced while the node runs
)

// Classes lists the classes in the order in which they are best repaired.
var Classes = []Class{Table, File, Object, Replica, Node}

// Subject names a damaged thing.
type Subject struct {
	Class  Class  `json:"Class"`
	Number uint64 `json:"Number"`
	Name   string `json:"Name,omitempty"`
}

func (s Subject) String() string {
	switch s.Class {
	case File:
		return fmt.Sprintf("journal file %010d", s.Number)
	case Table:
		return fmt.Sprintf("table %06d.sst", s.Number)
	case Object:
		return "tiered object " + s.Name
	case Replica:
		return fmt.Sprintf("the replica of group %d", s.Number)
	default:
		return s.Name
	}
}

func (s Subject) compare(o Subject) int {
	return cmp.Or(cmp.Compare(slices.Index(Classes, s.Class), slices.Index(Classes, o.Class)), cmp.Compare(s.Number, o.Number), cmp.Compare(s.Name, o.Name))
}

// Entry is damage that is not repaired yet.
type Entry struct {
	Subject
	Cause string `json:"Cause"`
	// The next four fields come from the last attempt. Result is empty before the first.
	Result   string       `json:"Result,omitempty"`
	Groups   []uint32     `json:"Groups,omitempty"`
	Lost     []damage.Gap `json:"Lost,omitempty"`
	MoreLost int          `json:"MoreLost,omitempty"`
	// Accepted lists streams whose loss is accepted, but which share the damaged part of a table with other streams.
	Accepted []stream.StreamID `json:"Accepted,omitempty"`
	// AcceptedRanges limits that to the records that were lost at the time.
	AcceptedRanges []Range `json:"AcceptedRanges,omitempty"`
	// Erased is set once a replica is being copied again.
	Erased bool `json:"Erased,omitempty"`

	Due      time.Time `json:"-"` // of the next attempt
	failures int
	reports  int
}

// Range is the records of a shard in a group from First to Last, inclusive.
type Range struct {
	Group uint32          `json:"Group"`
	Shard stream.ShardID  `json:"Shard"`
	First stream.Position `json:"First"`
	Last  stream.Position `json:"Last"`
}

// Within reports whether outer has all records of r.
func (r Range) Within(outer Range) bool {
	return r.Group == outer.Group && r.Shard == outer.Shard && outer.First <= r.First && r.Last <= outer.Last
}

// Concerns reports whether a group may have unrepaired bytes in a file or table.
func (e Entry) Concerns(group uint32) bool {
	return (e.Class == File || e.Class == Table) && (len(e.Groups) == 0 || slices.Contains(e.Groups, group))
}

const (
	// maxEntries limits the ledger for each class. The next pass finds what did not fit.
	maxEntries = 512
	// maxGaps is how many gaps an entry lists.
	maxGaps = 64

	firstRetry, lastRetry = 250 * time.Millisecond, 30 * time.Second
	// lostRetry is long because an attempt reads the whole file, and only expiry is likely to end a loss.
	lostRetry = 10 * time.Minute
	saveEvery = 200 * time.Millisecond
)

// ledgerFile is the content of damage.LedgerFile. It is outside Pebble, whose tables may be what is damaged.
type ledgerFile struct {
	Version int          `json:"Version"`
	Scrub   Progress     `json:"Scrub"`
	Tier    TierProgress `json:"Tier,omitzero"`
	Entries []Entry      `json:"Entries"`
}

// Ledger is safe for concurrent use.
type Ledger struct {
	store *storage.Store
	log   *slog.Logger
	saved []byte // belongs to SaveLoop

	mu      sync.Mutex
	entries map[Subject]Entry
	scrub   Progress
	tier    TierProgress
	dropped int           // reports for which there was no room
	changed chan struct{} // closed and replaced at each change
}

// Load reads the ledger of a store. It returns an empty one if that fails.
func Load(store *storage.Store, log *slog.Logger) *Ledger {
	l := &Ledger{store: store, log: log, entries: map[Subject]Entry{}, changed: make(chan struct{})}
	var file ledgerFile
	b, err := store.ReadFile(damage.LedgerFile)
	if errors.Is(err, storage.ErrNotFound) {
		l.saved = l.encode()
		return l
	}
	if err = cmp.Or(err, json.Unmarshal(b, &file)); err != nil || file.Version != 1 {
		log.Warn("cannot read the list of known damage; the scrubber starts a new pass", "version", file.Version, "error", err)
		return l
	}
	l.scrub, l.tier, l.saved = file.Scrub, file.Tier, b
	for _, e := range file.Entries {
		if e.Class != Node && slices.Contains(Classes, e.Class) { // a start checks the node's own files
			l.entries[e.Subject] = e
		}
	}
	return l
}

// notify runs under mu.
func (l *Ledger) notify() {
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *Ledger) nextChange() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

// Note enters damage. It does not call the store.
func (l *Ledger) Note(what Subject, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, known := l.entries[what]
	if !known || e.Erased {
		if !known && l.count(what.Class) >= maxEntries {
			l.dropped++
			return
		}
		l.log.Error("found corrupt data", "in", what.String(), "error", cause.Error())
		e = Entry{Subject: what, Cause: fmt.Sprintf("%.500v", cause.Error()), reports: e.reports}
		l.notify()
	}
	e.reports++
	l.entries[what] = e
}

// count runs under mu.
func (l *Ledger) count(of Class) (n int) {
	for what := range l.entries {
		if what.Class == of {
			n++
		}
	}
	return n
}

// Update changes an entry, if it exists.
func (l *Ledger) Update(what Subject, change func(*Entry)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e, ok := l.entries[what]; ok {
		change(&e)
		l.entries[what] = e
		l.notify()
	}
}

// Record stores the result of an attempt that began with the entry before.
func (l *Ledger) Record(before Entry, err error, groups []uint32, lost []damage.Gap) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.notify()
	e := l.entries[before.Subject]
	switch {
	case err == nil && e.Class == File && e.reports != before.reports:
		return // a reader may have found new damage where the attempt had already looked
	case err == nil:
		l.log.Info("corrupt data was repaired or removed", "in", e.Subject.String())
		delete(l.entries, e.Subject)
		return
	case errors.Is(err, ErrUnderWay):
		e.Due = time.Now().Add(time.Second)
	case errors.Is(err, ErrLost):
		e.Due = time.Now().Add(lostRetry)
	default:
		e.Due = time.Now().Add(retry.Backoff(firstRetry, lastRetry, e.failures+1))
		e.failures++
	}
	if result := fmt.Sprintf("%.500v", err.Error()); result != e.Result {
		l.log.Warn("corrupt data is not repaired yet", "in", e.Subject.String(), "reason", err.Error())
		e.Result = result
	}
	e.Groups, e.Lost = groups, listed(lost)
	e.MoreLost = len(lost) - len(e.Lost)
	l.entries[e.Subject] = e
}

// listed returns the first gaps, and after them the first of each further stream, because losses are accepted
// by stream.
func listed(lost []damage.Gap) (some []damage.Gap) {
	named := map[string]bool{}
	for _, g := range lost {
		if len(some) < maxGaps/2 || len(some) < maxGaps && !named[g.Stream] {
			some, named[g.Stream] = append(some, g), true
		}
	}
	return some
}

// Get returns the entry of a subject, or false if it is not known to be damaged.
func (l *Ledger) Get(what Subject) (Entry, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, ok := l.entries[what]
	return e, ok
}

// All returns the entries in the order in which they are best repaired.
func (l *Ledger) All() []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return sorting.Sorted(maps.Values(l.entries), func(a, b Entry) int { return a.compare(b.Subject) })
}

// DroppedReports counts the calls of Note for which there was no room.
func (l *Ledger) DroppedReports() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dropped
}

// AwaitDue returns the subject of a class that has been due for longest, or false when ctx ends.
func (l *Ledger) AwaitDue(ctx context.Context, of Class) (Subject, bool) {
	for ctx.Err() == nil {
		changed := l.nextChange()
		var due <-chan time.Time
		if entries := slices.DeleteFunc(l.All(), func(e Entry) bool { return e.Class != of }); len(entries) > 0 {
			first := slices.MinFunc(entries, func(a, b Entry) int { return a.Due.Compare(b.Due) })
			if !first.Due.After(time.Now()) {
				return first.Subject, true
			}
			due = time.After(time.Until(first.Due))
		}
		select {
		case <-changed:
		case <-due:
		case <-ctx.Done():
		}
	}
	return Subject{}, false
}

// AwaitRepair waits until a subject is repaired, its records are known to be lost, or ctx ends. With
// once, it gives up after any failed attempt. open is false after a repair.
func (l *Ledger) AwaitRepair(ctx context.Context, what Subject, once bool) (e Entry, open bool) {
	for {
		changed := l.nextChange()
		if e, open = l.Get(what); !open || ctx.Err() != nil || e.Result == ErrLost.Error() || once && e.Result != "" {
			return e, open
		}
		if soon := time.Now().Add(time.Second); e.Due.After(soon) { // a reader must not wait out a long backoff
			l.Update(what, func(e *Entry) { e.Due = soon })
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// Progress returns the scrubber's position.
func (l *Ledger) Progress() Progress {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.scrub
}

// SetProgress stores the scrubber's position.
func (l *Ledger) SetProgress(p Progress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.scrub = p
	l.notify()
}

// TierProgress returns the position of the scrubber's downloads.
func (l *Ledger) TierProgress() TierProgress {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tier
}

// SetTierProgress stores the position of the scrubber's downloads.
func (l *Ledger) SetTierProgress(p TierProgress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tier = p
	l.notify()
}

func (l *Ledger) encode() []byte {
	b, _ := json.Marshal(ledgerFile{Version: 1, Scrub: l.Progress(), Tier: l.TierProgress(), Entries: l.All()}) // plain data
	return b
}

// SaveLoop writes the ledger after each change, and once more when ctx ends.
func (l *Ledger) SaveLoop(ctx context.Context) {
	for {
		changed, stopping := l.nextChange(), ctx.Err() != nil
		if b := l.encode(); !bytes.Equal(b, l.saved) {
			if WriteFile(l.store, damage.LedgerFile, b) {
				l.saved = b
			}
			retry.Sleep(ctx, saveEvery)
		}
		if stopping {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// WriteFile reports whether it has written a small file. It does not try on a full disk, because a failed
// write stops the store.
func WriteFile(store *storage.Store, name string, b []byte) bool {
	free, _, _, err := store.Space()
	return err == nil && free > uint64(len(b))+16<<20 && store.WriteFile(name, b) == nil
}

// Progress is the position of a pass. Files are numbered in the order of their creation, so a pass can
// resume after a restart.
type Progress struct {
	// BegunMs is when the current pass began, or the last one if Running is false.
	BegunMs int64 `json:"BegunMs"`
	EndedMs int64 `json:"EndedMs"`
	Running bool  `json:"Running"`
	// The last table, the last file of values and the last group of objects that have been checked.
	Table uint64 `json:"Table"`
	File  uint32 `json:"File"`
	Group uint32 `json:"Group"`
}

// TierProgress is the position of a pass over the records of tiered objects, which can take many periods.
type TierProgress struct {
	// BegunMs is when the current pass began, or the last one if Running is false.
	BegunMs int64 `json:"BegunMs"`
	Running bool  `json:"Running"`
	// Group and Key locate the row of the next object.
	Group uint32 `json:"Group"`
	Key   []byte `json:"Key,omitempty"`
}

// The results of an attempt that change when the next one is due.
var (
	ErrLost     = errors.New("no intact copy is left")
	ErrUnderWay = errors.New("the repair is under way")
)
