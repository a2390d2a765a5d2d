package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// Token names a backup to the cluster while it is taken.
type Token [16]byte

// Frozen is how the cluster is while changes of streams are held off.
type Frozen struct {
	Cluster string // hex
	Groups  uint32 // data groups, from 1
	Pending int    // streams that are being changed still
}

// Pin is a group as it was at one moment, kept by a node for the backup.
type Pin struct {
	Group uint32
	Node  string
	Index uint64
	Kind  string // as in Group

	hasObjects bool
}

// Source is the cluster that is backed up.
type Source interface {
	// Freeze holds off changes of streams for a while, or prolongs that.
	Freeze(ctx context.Context, t Token, hold time.Duration) (Frozen, error)
	// Thaw ends that; it fails if it has not held all the time.
	Thaw(ctx context.Context, t Token) error
	// Pin has the leader of a group keep the group as it is.
	Pin(ctx context.Context, t Token, group uint32) (Pin, error)
	// Segments lists segments of what is pinned, those behind one, by class and number.
	Segments(ctx context.Context, t Token, p Pin, after Segment) (segments []Segment, more bool, err error)
	// Rows reads rows of a segment, or, if its number is 0, all others, in the order
	// of keys and as AppendRow makes them. next is where to go on; nil if that was all.
	Rows(ctx context.Context, t Token, p Pin, of Segment, from []byte) (rows, next []byte, err error)
	// Release lets go of what is pinned.
	Release(ctx context.Context, t Token, p Pin) error
}

// Options are what Take needs besides. Random, Now and Program are needed.
type Options struct {
	Random  io.Reader
	Now     func() time.Time
	Program string
	// Patience bounds the wait for changes of streams that are under way; 10 min.
	Patience time.Duration
	// Pace is called with the bytes of each step and may wait. nil: as fast as it goes.
	Pace func(ctx context.Context, bytes int) error
	// Progress is told of every step; may be nil.
	Progress func(Progress)
}

// Progress is how far a backup is.
type Progress struct {
	Doing       string
	Done, Total int64 // bytes of records; Total is 0 until it is known
}

const (
	// hold is for how long streams stay frozen if nobody prolongs or ends it.
	hold = 30 * time.Second
	// pinAttempts is how often the groups are pinned before the backup fails.
	pinAttempts = 3
	// retryPending is how often is looked whether changes under way have ended.
	retryPending = 100 * time.Millisecond
	// keepEvery is after how many written bytes is noted what there is, so that an
	// interrupted backup goes on there.
	keepEvery = 64 << 20
	// renewEvery is well below the 15 minutes after which a node drops an unused pin.
	renewEvery = 3 * time.Minute
)

type taking struct {
	Options

	from  Source
	to    Place
	token Token
	m     *Manifest

	have    map[string]bool        // files of pieces, by hash
	known   map[segmentKey]Segment // the latest complete copy of each segment
	copied  map[tier.Ref][]Piece   // objects that earlier backups have
	pins    []Pin
	done    Progress
	renewed time.Time // when the pins were last renewed
	since   int64     // bytes written since keep
}

// Take makes a backup and returns its manifest. The error of an interrupted one
// leaves nothing that counts; another Take goes on with what was written.
func Take(ctx context.Context, from Source, to Place, o Options) (*Manifest, error) {
	for restarts := 0; ; restarts++ {
		m, err := takeOnce(ctx, from, to, o)
		if err == nil || restarts == maxRestarts || !strings.Contains(err.Error(), damage.BackupReplaced) {
			return m, err
		}
	}
}

// maxRestarts is how often a backup begins again because a node has replaced what it was reading. Each
// damaged table that it meets causes one restart, which keeps the segments that are already copied.
const maxRestarts = 64

func takeOnce(ctx context.Context, from Source, to Place, o Options) (*Manifest, error) {
	o.Patience = cmp.Or(o.Patience, 10*time.Minute)
	t := &taking{Options: o, from: from, to: to, have: map[string]bool{}, known: map[segmentKey]Segment{}, copied: map[tier.Ref][]Piece{}}
	salt, err := salted(o.Random)
	if err != nil {
		return nil, err
	}
	now := o.Now()
	t.m = &Manifest{
		Format: manifestFormat, Version: 1, ID: newID(now, salt), Program: o.Program, BegunMs: now.UnixMilli(),
	}
	leave, err := enter(ctx, to, t.m.ID, takingNote, pruningNote)
	if err != nil {
		return nil, err
	}
	defer t.release(context.WithoutCancel(ctx))
	err = t.run(ctx)
	if err != nil && t.since > 0 { // what was written so far need not be read again
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), hold)
		defer cancel()
		err = errors.Join(err, t.m.put(bounded, to, partialPrefix))
	}
	gone, cancel := context.WithTimeout(context.WithoutCancel(ctx), hold)
	defer cancel()
	left := leave(gone)
	switch {
	case err != nil:
		return nil, errors.Join(err, left)
	case left != nil:
		return t.m, fmt.Errorf("the backup is complete, but its lock marker under %s could not be removed: %w", busyPrefix, left)
	}
	return t.m, nil
}

func (t *taking) run(ctx context.Context) error {
	t.tell("looking for earlier backups")
	if err := t.look(ctx); err != nil {
		return err
	}
	if err := t.pinConsistently(ctx); err != nil {
		return err
	}
	partial, err := t.learn(ctx)
	if err != nil {
		return err
	}
	lists, objects := make([][]Segment, len(t.pins)), make([][]Object, len(t.pins))
	for i, p := range t.pins {
		if p.Group == 0 {
			continue
		}
		if objects[i], err = t.listObjects(ctx, p); err != nil {
			return fmt.Errorf("list the objects of group %d: %w", p.Group, err)
		}
		if lists[i], err = t.list(ctx, p); err != nil {
			return err
		}
	}
	for i, p := range t.pins {
		if err := t.group(ctx, p, lists[i], objects[i]); err != nil {
			return fmt.Errorf("back up group %d: %w", p.Group, err)
		}
	}
	t.m.EndedMs = t.Now().UnixMilli()
	if err := t.m.put(ctx, t.to, manifestPrefix); err != nil {
		return err
	}
	t.since = 0
	partial = append(partial, t.m.ID)
	for _, id := range partial {
		if err := t.to.Delete(ctx, partialPrefix+id+manifestSuffix); err != nil {
			return fmt.Errorf("the backup is complete, but the partial manifest of an interrupted backup could not be removed: %w", err)
		}
	}
	return nil
}

func (t *taking) tell(doing string) {
	t.done.Doing = doing
	if t.Progress != nil {
		t.Progress(t.done)
	}
}

// look finds which pieces are there.
func (t *taking) look(ctx context.Context) error {
	err := t.to.List(ctx, dataPrefix, func(name string) error {
		t.have[path.Base(name)] = true
		return nil
	})
	if err != nil {
		return fmt.Errorf("list %s: %w", dataPrefix, err)
	}
	return nil
}

// learn reads what pieces the cluster's segments have become, out of the
// newest backup, which has all segments that are still there, and of what
// interrupted ones have noted. A manifest that can not be read is no hindrance.
func (t *taking) learn(ctx context.Context) (partial []string, err error) {
	complete, err := ids(ctx, t.to, manifestPrefix)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.Backward(complete) {
		m, err := load(ctx, t.to, manifestPrefix+id+manifestSuffix)
		if err == nil && m.Cluster == t.m.Cluster {
			t.take(m)
			break
		}
	}
	noted, err := ids(ctx, t.to, partialPrefix)
	if err != nil {
		return nil, err
	}
	for _, id := range noted {
		m, err := load(ctx, t.to, partialPrefix+id+manifestSuffix)
		if err == nil && m.Cluster == t.m.Cluster {
			t.take(m)
			partial = append(partial, id)
		}
	}
	return partial, ctx.Err()
}

func (t *taking) take(m *Manifest) {
	for _, g := range m.Groups {
		for _, o := range g.Objects {
			if t.hasAll(o.Pieces) {
				t.copied[o.ref()] = o.Pieces
			}
		}
		for _, s := range g.Segments {
			if k := keyOf(g.Group, s); t.hasAll(s.Pieces) && s.Last >= t.known[k].Last {
				t.known[k] = s
			}
		}
	}
}

func (t *taking) hasAll(pieces []Piece) bool {
	return !slices.ContainsFunc(pieces, func(p Piece) bool { return !t.have[p.SHA256] })
}

// inconsistentPins is the error of pins for which the cluster did not confirm that the freeze held.
type inconsistentPins struct{ error }

func (e inconsistentPins) Unwrap() error { return e.error }

// pinConsistently pins the groups, and starts again if the freeze did not hold. That happens when a
// key-value group changes its leader, as it does in a healthy cluster that balances its leaders.
func (t *taking) pinConsistently(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		// A new token keeps the nodes from confusing the pins and pauses of two attempts.
		if _, err := io.ReadFull(t.Random, t.token[:]); err != nil {
			return err
		}
		err := t.pin(ctx)
		if _, again := errors.AsType[inconsistentPins](err); !again || attempt == pinAttempts || ctx.Err() != nil {
			return err
		}
		t.release(ctx)
		t.pins = nil
	}
}

// pin freezes the streams, waits until none is being changed, has every group
// pinned, the metadata last, and ends the freeze. So the metadata knows every
// shard that a group holds, and a group every shard that the metadata knows.
func (t *taking) pin(ctx context.Context) (err error) {
	frozen, err := t.freeze(ctx)
	if err != nil {
		return err
	}
	defer func() {
		if err == nil {
			return
		}
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), hold)
		defer cancel()
		_ = t.from.Thaw(bounded, t.token) // else it ends by itself
	}()
	t.m.Cluster, t.renewed = frozen.Cluster, t.Now()
	for i := range frozen.Groups + 1 {
		group := (i + 1) % (frozen.Groups + 1)
		t.tell(fmt.Sprintf("pinning group %d of %d", group, frozen.Groups))
		p, err := t.from.Pin(ctx, t.token, group)
		if err != nil {
			return fmt.Errorf("pin group %d: %w", group, err)
		}
		t.pins = append(t.pins, p)
	}
	sorting.Sort(t.pins, func(a, b Pin) int { return int(a.Group) - int(b.Group) })
	if err := t.from.Thaw(ctx, t.token); err != nil {
		return inconsistentPins{err}
	}
	return nil
}

func (t *taking) freeze(ctx context.Context) (Frozen, error) {
	ctx, cancel := context.WithTimeout(ctx, t.Patience)
	defer cancel()
	for {
		f, err := t.from.Freeze(ctx, t.token, hold)
		if err != nil || f.Pending == 0 {
			return f, err
		}
		t.tell(fmt.Sprintf("waiting for %d streams to finish updating", f.Pending))
		if !retry.Sleep(ctx, retryPending) {
			return f, fmt.Errorf("%d streams are still updating: %w", f.Pending, ctx.Err())
		}
	}
}

// renew keeps the pins of waiting groups from expiring while a large group is copied.
func (t *taking) renew(ctx context.Context) {
	if t.Now().Sub(t.renewed) < renewEvery {
		return
	}
	t.renewed = t.Now()
	ctx, cancel := context.WithTimeout(ctx, hold)
	defer cancel()
	for _, p := range t.pins[len(t.m.Groups):] {
		_, _, _ = t.from.Segments(ctx, t.token, p, Segment{}) // a lost pin is reported when its group is read
	}
}

// release lets go of everything; what can not be reached lets go by itself.
func (t *taking) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, hold)
	defer cancel()
	for _, p := range t.pins {
		_ = t.from.Release(ctx, t.token, p)
	}
}

func (t *taking) list(ctx context.Context, p Pin) ([]Segment, error) {
	var all []Segment
	for more, after := true, (Segment{}); more; {
		var part []Segment
		var err error
		part, more, err = t.from.Segments(ctx, t.token, p, after)
		if err != nil {
			return nil, fmt.Errorf("list the segments of group %d: %w", p.Group, err)
		}
		if len(part) == 0 {
			break
		}
		after = part[len(part)-1]
		all = append(all, part...)
	}
	for _, s := range all {
		t.done.Total += int64(s.Size)
	}
	return all, nil
}

func (t *taking) group(ctx context.Context, p Pin, segments []Segment, objects []Object) error {
	t.m.Groups = append(t.m.Groups, Group{Group: p.Group, Kind: p.Kind, Index: p.Index})
	g := &t.m.Groups[len(t.m.Groups)-1]
	t.tell(fmt.Sprintf("group %d: state", p.Group))
	var err error
	if g.State, err = t.rows(ctx, p, Segment{}); err != nil {
		return err
	}
	for _, s := range segments {
		t.tell(fmt.Sprintf("group %d: segment %d", p.Group, s.Segment))
		if s.Pieces, err = t.segment(ctx, p, s); err != nil {
			return fmt.Errorf("segment %d of class %d: %w", s.Segment, s.Class, err)
		}
		if len(s.Increments()) > 1 {
			t.m.Version = manifestVersion // other backups stay readable by the first release
		}
		g.Segments = append(g.Segments, s)
		if err := t.advance(ctx, int64(s.Size)); err != nil {
			return err
		}
	}
	for _, o := range objects {
		t.tell(fmt.Sprintf("group %d: tiered storage", p.Group))
		if o.Pieces, err = t.object(ctx, p, o); err != nil {
			return err
		}
		t.m.Version, g.Objects = manifestVersion, append(g.Objects, o)
		if err := t.advance(ctx, o.Bytes); err != nil {
			return err
		}
	}
	return nil
}

// advance counts progress, and saves the partial manifest now and then. That manifest grows with
// the backup, so the interval grows too.
func (t *taking) advance(ctx context.Context, bytes int64) error {
	t.done.Done += bytes
	if t.since < max(keepEvery, t.done.Done/1024) {
		return nil
	}
	if err := t.m.put(ctx, t.to, partialPrefix); err != nil {
		return err
	}
	t.since = 0
	return nil
}

// rows reads rows and writes them as pieces. Its memory is a piece and a page.
func (t *taking) rows(ctx context.Context, p Pin, of Segment) (pieces []Piece, err error) {
	var buf []byte
	for from := []byte{}; from != nil; {
		t.renew(ctx)
		var page []byte
		page, from, err = t.from.Rows(ctx, t.token, p, of, from)
		if err != nil {
			return nil, err
		}
		if t.Pace != nil {
			if err := t.Pace(ctx, len(page)); err != nil {
				return nil, err
			}
		}
		buf = append(buf, page...)
		if len(buf) < PieceBytes && from != nil || len(buf) == 0 {
			continue
		}
		piece, err := t.write(ctx, buf)
		if err != nil {
			return nil, err
		}
		piece.After = of.after
		pieces, buf = append(pieces, piece), buf[:0]
	}
	return pieces, nil
}

func (t *taking) write(ctx context.Context, rows []byte) (Piece, error) {
	p, file, err := seal(rows)
	if err != nil {
		return p, fmt.Errorf("the node sent malformed rows: %w", err)
	}
	if t.have[p.SHA256] {
		return p, nil
	}
	if err := t.to.Put(ctx, p.name(), file); err != nil {
		return p, fmt.Errorf("write %s: %w", p.name(), err)
	}
	t.have[p.SHA256] = true
	t.m.Written += p.Bytes
	t.since += p.Bytes
	return p, nil
}
