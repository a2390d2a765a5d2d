package repair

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

	"github.com/runnel-io/runnel/internal/damage"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// class is a kind of thing that can be damaged. The names are stored.
type class string

const (
	ofFile    class = "file"    // Number is that of a file of values
	ofTable   class = "table"   // Number is that of a table's file
	ofObject  class = "object"  // Number is a group, and Name one of its tiered objects
	ofReplica class = "replica" // Number is a group
	ofNode    class = "node"    // Name is a file that cannot be replaced while the node runs
)

var classes = []class{ofTable, ofFile, ofObject, ofReplica, ofNode}

type subject struct {
	Class  class  `json:"Class"`
	Number uint64 `json:"Number"`
	Name   string `json:"Name,omitempty"`
}

func (s subject) String() string {
	switch s.Class {
	case ofFile:
		return fmt.Sprintf("journal file %010d", s.Number)
	case ofTable:
		return fmt.Sprintf("table %06d.sst", s.Number)
	case ofObject:
		return "tiered object " + s.Name
	case ofReplica:
		return fmt.Sprintf("the replica of group %d", s.Number)
	default:
		return s.Name
	}
}

func (s subject) compare(o subject) int {
	return cmp.Or(cmp.Compare(slices.Index(classes, s.Class), slices.Index(classes, o.Class)), cmp.Compare(s.Number, o.Number), cmp.Compare(s.Name, o.Name))
}

// entry is damage that is not repaired yet.
type entry struct {
	subject
	Cause string `json:"Cause"`
	// The next four fields come from the last attempt. Result is empty before the first.
	Result   string       `json:"Result,omitempty"`
	Groups   []uint32     `json:"Groups,omitempty"`
	Lost     []damage.Gap `json:"Lost,omitempty"`
	MoreLost int          `json:"MoreLost,omitempty"`
	// Accepted lists the streams whose loss waits for that of other streams in the same part of a table.
	Accepted []stream.StreamID `json:"Accepted,omitempty"`
	// Erased is set once a replica is being copied again.
	Erased bool `json:"Erased,omitempty"`

	due      time.Time
	failures int
	reports  int
}

// concerns reports whether a group may have unrepaired bytes in a file or table.
func (e entry) concerns(group uint32) bool {
	return (e.Class == ofFile || e.Class == ofTable) && (len(e.Groups) == 0 || slices.Contains(e.Groups, group))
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
	Version int      `json:"Version"`
	Scrub   progress `json:"Scrub"`
	Entries []entry  `json:"Entries"`
}

// ledger is safe for concurrent use.
type ledger struct {
	store *storage.Store
	log   *slog.Logger
	saved []byte // belongs to saveLoop

	mu      sync.Mutex
	entries map[subject]entry
	scrub   progress
	dropped int           // reports for which there was no room
	changed chan struct{} // closed and replaced at each change
}

func loadLedger(store *storage.Store, log *slog.Logger) *ledger {
	l := &ledger{store: store, log: log, entries: map[subject]entry{}, changed: make(chan struct{})}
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
	l.scrub, l.saved = file.Scrub, b
	for _, e := range file.Entries {
		if e.Class != ofNode && slices.Contains(classes, e.Class) { // a start checks the node's own files
			l.entries[e.subject] = e
		}
	}
	return l
}

// notify runs under mu.
func (l *ledger) notify() {
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *ledger) nextChange() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

func (l *ledger) note(what subject, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, known := l.entries[what]
	if !known || e.Erased {
		if !known && l.count(what.Class) >= maxEntries {
			l.dropped++
			return
		}
		l.log.Error("found corrupt data", "in", what.String(), "error", cause.Error())
		e = entry{subject: what, Cause: fmt.Sprintf("%.500v", cause.Error()), reports: e.reports}
		l.notify()
	}
	e.reports++
	l.entries[what] = e
}

// count runs under mu.
func (l *ledger) count(of class) (n int) {
	for what := range l.entries {
		if what.Class == of {
			n++
		}
	}
	return n
}

// update changes an entry, if it exists.
func (l *ledger) update(what subject, change func(*entry)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e, ok := l.entries[what]; ok {
		change(&e)
		l.entries[what] = e
		l.notify()
	}
}

// record stores the result of an attempt that began with the entry before.
func (l *ledger) record(before entry, err error, groups []uint32, lost []damage.Gap) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.notify()
	e := l.entries[before.subject]
	switch {
	case err == nil && e.Class == ofFile && e.reports != before.reports:
		return // a reader may have found new damage where the attempt had already looked
	case err == nil:
		l.log.Info("corrupt data was repaired or removed", "in", e.subject.String())
		delete(l.entries, e.subject)
		return
	case errors.Is(err, errUnderWay):
		e.due = time.Now().Add(time.Second)
	case errors.Is(err, errLost):
		e.due = time.Now().Add(lostRetry)
	default:
		e.due = time.Now().Add(min(firstRetry<<min(e.failures, 10), lastRetry))
		e.failures++
	}
	if result := fmt.Sprintf("%.500v", err.Error()); result != e.Result {
		l.log.Warn("corrupt data is not repaired yet", "in", e.subject.String(), "reason", err.Error())
		e.Result = result
	}
	e.Groups, e.Lost = groups, listed(lost)
	e.MoreLost = len(lost) - len(e.Lost)
	l.entries[e.subject] = e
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

func (l *ledger) get(what subject) (entry, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, ok := l.entries[what]
	return e, ok
}

// all returns the entries in the order in which they are best repaired.
func (l *ledger) all() []entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(maps.Values(l.entries), func(a, b entry) int { return a.compare(b.subject) })
}

func (l *ledger) droppedReports() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dropped
}

// awaitDue returns the subject of a class that has been due for longest, or false when ctx ends.
func (l *ledger) awaitDue(ctx context.Context, of class) (subject, bool) {
	for ctx.Err() == nil {
		changed := l.nextChange()
		var due <-chan time.Time
		if entries := slices.DeleteFunc(l.all(), func(e entry) bool { return e.Class != of }); len(entries) > 0 {
			first := slices.MinFunc(entries, func(a, b entry) int { return a.due.Compare(b.due) })
			if !first.due.After(time.Now()) {
				return first.subject, true
			}
			due = time.After(time.Until(first.due))
		}
		select {
		case <-changed:
		case <-due:
		case <-ctx.Done():
		}
	}
	return subject{}, false
}

// awaitRepair waits until a subject is repaired, its records are known to be lost, or ctx ends. With
// once, it gives up after any failed attempt. open is false after a repair.
func (l *ledger) awaitRepair(ctx context.Context, what subject, once bool) (e entry, open bool) {
	for {
		changed := l.nextChange()
		if e, open = l.get(what); !open || ctx.Err() != nil || e.Result == errLost.Error() || once && e.Result != "" {
			return e, open
		}
		if soon := time.Now().Add(time.Second); e.due.After(soon) { // a reader must not wait out a long backoff
			l.update(what, func(e *entry) { e.due = soon })
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (l *ledger) progress() progress {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.scrub
}

func (l *ledger) setProgress(p progress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.scrub = p
	l.notify()
}

func (l *ledger) encode() []byte {
	b, _ := json.Marshal(ledgerFile{Version: 1, Scrub: l.progress(), Entries: l.all()}) // plain data
	return b
}

// saveLoop writes the ledger after each change, and once more when ctx ends.
func (l *ledger) saveLoop(ctx context.Context) {
	for {
		changed, stopping := l.nextChange(), ctx.Err() != nil
		if b := l.encode(); !bytes.Equal(b, l.saved) {
			if writeFile(l.store, damage.LedgerFile, b) {
				l.saved = b
			}
			_ = sleep(ctx, saveEvery)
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

// writeFile reports whether it has written a small file. It does not try on a full disk, because a failed
// write stops the store.
func writeFile(store *storage.Store, name string, b []byte) bool {
	free, _, _, err := store.Space()
	return err == nil && free > uint64(len(b))+16<<20 && store.WriteFile(name, b) == nil
}
