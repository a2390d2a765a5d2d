package coalesce

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// TrimConfig is what a Trimmer needs. Zero durations stand for the defaults.
type TrimConfig struct {
	Coalescer *Coalescer
	Machine   *shardlog.Machine

	Every time.Duration // between two passes; 30 s
	Quiet time.Duration // nothing is trimmed for so long after an election or a clock step; 10 min
	// AfterClockJump lets a node trim although its clock is more than an hour
	// ahead: of the group's time when it started, or by a step since. Without it
	// the trimmer waits until Trusted says that the clock is right, or until it
	// has been steady for the time Doubt.
	AfterClockJump bool
	Trusted        func() bool   // Disciplined
	Doubt          time.Duration // 6 h
	// Doubted keeps the time as it is believed while the clock is in doubt, and 0
	// afterwards. Believed is what it has kept: stamps by a wrong clock must not
	// vouch for it at the next start. Doubted may be nil.
	Doubted  func(believedMs int64) error
	Believed int64
	// Crowded tells that there is no room for records that wait to be read, but for those of
	// the last day. It may be nil.
	Crowded func() bool
	// Followed is the entry up to which every replica has the log, and the latest that is
	// applied here. It is nil if there is no other replica.
	Followed func() (all, here uint64)
	Logger   *slog.Logger
}

// TrimStatus tells what a trimmer does, for people and metrics.
type TrimStatus struct {
	Leading      bool          // this node trims the group
	Asking       bool          // the clock has jumped, and nobody has said that it is right
	Jump         time.Duration // by how much the clock is ahead of what was to be expected
	QuietFor     time.Duration // still, before anything is trimmed
	Trimmed      uint64        // segments so far
	TrimmedBytes uint64
	Purged       uint64 // deleted shards whose data has gone
	Err          error  // of the last pass
}

// Trimmer removes what has expired and what was deleted, a little at a time,
// through the log of its group.
type Trimmer struct {
	cfg  TrimConfig
	log  *slog.Logger
	wake chan struct{}

	mu     sync.Mutex
	status TrimStatus
	doubt  doubt
	began  time.Duration // elapsed time when this node began to lead
	terms  uint64
	told   int64         // to Doubted
	toldAt time.Duration // elapsed time

	expiry map[shardlog.SegmentID]expiry // of segments that take no more blocks
	asked  shardlog.SegmentID            // the last that was asked whether it is read

	crowded bool // in this pass

	everywhereMs int64 // what arrived before is on all replicas
	next         struct {
		index uint64 // when all replicas have this entry,
		ms    int64  // they have what arrived before then
	}
}

// expiry is when a segment expires, as retention stood in an epoch.
type expiry struct {
	ms    int64
	epoch uint64
}

// Bounds of a pass.
const (
	tickEvery      = 10 * time.Minute // the group's time advances at least so often
	expiriesAtOnce = 1000             // segments whose shards are looked up in one pass
	segmentsAtOnce = 16
	purgeAtOnce    = 128 // segments of one shard per command
	purgesPerPass  = 256 // commands
)

// NewTrimmer makes a trimmer; Run does the work.
func NewTrimmer(cfg TrimConfig) *Trimmer {
	if cfg.Every == 0 {
		cfg.Every = 30 * time.Second
	}
	if cfg.Quiet == 0 {
		cfg.Quiet = 10 * time.Minute
	}
	if cfg.Doubt == 0 {
		cfg.Doubt = 6 * time.Hour
	}
	if cfg.Trusted == nil {
		cfg.Trusted = Disciplined
	}
	log := cfg.Logger
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &Trimmer{
		cfg: cfg, log: log, wake: make(chan struct{}, 1), expiry: map[shardlog.SegmentID]expiry{}, told: cfg.Believed, toldAt: -tickEvery,
		doubt: doubt{log: log, believe: cfg.AfterClockJump, trust: cfg.Trusted, patience: cfg.Doubt},
	}
}

// Status tells what the trimmer does.
func (t *Trimmer) Status() TrimStatus {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.status
}

// Pass looks once through the group. Run calls it; so may tests.
func (t *Trimmer) Pass(ctx context.Context) error {
	mayTrim, leading := t.look()
	var err error
	if leading {
		err = t.tell()
	}
	if leading && err == nil {
		err = t.work(ctx, mayTrim)
	}
	t.mu.Lock()
	t.status.Err = err
	t.mu.Unlock()
	return err
}

// look finds out whether this node leads, and whether it may trim by time.
func (t *Trimmer) look() (mayTrim, leading bool) {
	terms, serving := t.cfg.Coalescer.service()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.status.Leading = serving
	if !serving {
		return false, false
	}
	clock := t.cfg.Coalescer.clock
	now, wall := clock.Wall()
	if terms != t.terms {
		if t.terms == 0 {
			t.doubt.begin(wall, t.expected(now))
		}
		t.terms, t.began = terms, now
	}
	t.status.Asking, t.status.Jump = t.doubt.look(now, wall)
	quiet := t.cfg.Quiet - (now - t.began)
	if since, ok := clock.SinceStep(); ok {
		quiet = max(quiet, t.cfg.Quiet-since)
	}
	t.status.QuietFor = max(0, quiet)
	return quiet <= 0 && !t.status.Asking, true
}

// expected is the wall's offset by what this node knew when it was stopped.
func (t *Trimmer) expected(now time.Duration) offset {
	if t.cfg.Believed > 0 {
		return offset{time.Duration(t.cfg.Believed)*time.Millisecond - now, true}
	}
	return t.cfg.Coalescer.startOffset()
}

// tell keeps what is believed, every now and then while the clock is in doubt.
func (t *Trimmer) tell() error {
	now, _ := t.cfg.Coalescer.clock.Wall()
	t.mu.Lock()
	defer t.mu.Unlock()
	believed := int64(0)
	if t.status.Asking {
		believed = (t.doubt.anchor + now).Milliseconds()
	}
	due := believed == 0 && t.told != 0 || believed != 0 && (t.told == 0 || now-t.toldAt >= tickEvery)
	if t.cfg.Doubted == nil || !due {
		return nil
	}
	if err := t.cfg.Doubted(believed); err != nil {
		return fmt.Errorf("save the trusted time: %w", err)
	}
	t.told, t.toldAt = believed, now
	return nil
}

func (t *Trimmer) work(ctx context.Context, mayTrim bool) error {
	if err := t.purge(ctx); err != nil {
		return err
	}
	if mayTrim {
		t.crowded = t.cfg.Crowded != nil && t.cfg.Crowded()
		for _, find := range []func(nowMs int64) ([]shardlog.SegmentID, error){t.expired, t.read} {
			ids, err := find(t.cfg.Coalescer.ExpiryMs())
			if err != nil {
				return err
			}
			for some := range slices.Chunk(ids, segmentsAtOnce) {
				if err := t.trim(ctx, some); err != nil {
					return err
				}
			}
		}
	}
	if t.cfg.Coalescer.NowMs()-t.cfg.Machine.GroupTimeMs() >= tickEvery.Milliseconds() {
		return t.trim(ctx, nil)
	}
	return nil
}

func (t *Trimmer) trim(ctx context.Context, ids []shardlog.SegmentID) error {
	var bytes uint64
	for _, id := range ids {
		if info, ok := t.cfg.Machine.Segment(id); ok {
			bytes += info.Bytes
		}
	}
	a, err := t.cfg.Coalescer.Do(ctx, shardlog.Trim{Segments: ids, Crowded: t.crowded})
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.status.Trimmed += uint64(a.Trimmed)
	if a.Trimmed == len(ids) {
		t.status.TrimmedBytes += bytes
	}
	return nil
}

// expired lists segments whose every record has expired. Those that are too
// young for any retention are not looked at; of the others so many in one pass
// that it does not last long.
func (t *Trimmer) expired(nowMs int64) ([]shardlog.SegmentID, error) {
	var out []shardlog.SegmentID
	m := t.cfg.Machine
	epoch, tip := m.RetentionEpoch(), m.Tip()
	known := make(map[shardlog.SegmentID]expiry, len(t.expiry))
	left := expiriesAtOnce
	for _, info := range m.Segments() {
		if info.LastArrivalMs+leastRetentionMs >= nowMs {
			continue
		}
		id := info.SegmentID
		x, ok := t.expiry[id]
		if (!ok || x.epoch != epoch) && left > 0 {
			left--
			at, err := m.Expiry(id)
			if err != nil {
				return nil, err
			}
			x, ok = expiry{at, epoch}, true
		}
		if !ok {
			continue // not yet
		}
		if id != tip.Segment(id.Class).SegmentID {
			known[id] = x
		}
		if x.ms < nowMs || t.crowded && shardlog.Retention(id.Class) == shardlog.ClassRead {
			out = append(out, id)
		}
	}
	t.expiry = known
	return out, nil
}

// underWayMs is how old the stamp of an entry may be that is not applied yet.
const underWayMs = 60_000

// replicated finds out what every replica has. Blocks are the log, too: a replica that lacks
// one that has gone needs the whole state of the group.
func (t *Trimmer) replicated(nowMs int64) {
	if t.cfg.Followed == nil {
		t.everywhereMs = nowMs
		return
	}
	all, here := t.cfg.Followed()
	if all >= t.next.index {
		t.everywhereMs = t.next.ms
		t.next.index, t.next.ms = here, nowMs-underWayMs
	}
}

// read lists segments with records that everybody has done, if that is enough. One pass
// asks for so many, the next for those behind them: what waits for a reader for long does not
// keep the others. Nobody waits for a replica that lacks them for more than a day.
func (t *Trimmer) read(nowMs int64) (out []shardlog.SegmentID, err error) {
	t.replicated(nowMs)
	before := max(t.everywhereMs, nowMs-leastRetentionMs)
	m, readers := t.cfg.Machine, t.cfg.Machine.Readers()
	tip := m.Tip()
	current := func(info shardlog.SegmentInfo) bool { return info.Segment == tip.Segment(info.Class).Segment }
	all := slices.DeleteFunc(m.Segments(), func(info shardlog.SegmentInfo) bool {
		return shardlog.Retention(info.Class) != shardlog.ClassRead || info.LastArrivalMs >= before ||
			current(info) && info.LastArrivalMs+segmentAgeMs[shardlog.ClassRead] >= nowMs
	})
	behind := slices.IndexFunc(all, func(info shardlog.SegmentInfo) bool {
		return info.Class > t.asked.Class || info.Class == t.asked.Class && info.Segment > t.asked.Segment
	})
	if behind > 0 {
		all = append(all[behind:], all[:behind]...)
	}
	for _, info := range all[:min(len(all), expiriesAtOnce)] {
		t.asked = info.SegmentID
		some, whole, err := readers.Have(info.SegmentID)
		if err != nil {
			return nil, err
		}
		if whole || some && !current(info) {
			out = append(out, info.SegmentID)
		}
	}
	return out, nil
}

const leastRetentionMs = stream.MinRetentionHours * 3_600_000

// purge removes the data of deleted shards.
func (t *Trimmer) purge(ctx context.Context) error {
	left := purgesPerPass
	for _, s := range t.cfg.Machine.Shards() {
		for s.Phase == shardlog.Deleting && left > 0 {
			left--
			a, err := t.cfg.Coalescer.Do(ctx, shardlog.Purge{Shard: s.ID, Segments: purgeAtOnce, Whole: t.cfg.Coalescer.knowsVersion2()})
			if err != nil {
				return err
			}
			if !a.More {
				t.mu.Lock()
				t.status.Purged++
				t.mu.Unlock()
				break
			}
		}
	}
	if left == 0 {
		t.Wake()
	}
	return nil
}
