package broker

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const (
	// pinLife is how long a group stays pinned that nobody reads. It keeps files
	// alive that are of no other use.
	pinLife = 15 * time.Minute
	// settleWait is how long a freeze waits for operations under way before it
	// tells how many there are.
	settleWait = 2 * time.Second
	// rowPage is about how many bytes of rows go in one answer.
	rowPage = 1 << 20
	// segmentPage is how many segments do.
	segmentPage = 4096
)

// The names of calls between nodes that backups need.
const (
	callFreeze   = "backup.freeze"
	callThaw     = "backup.thaw"
	callPin      = "backup.pin"
	callSegments = "backup.segments"
	callRows     = "backup.rows"
	callRelease  = "backup.release"
)

func (b Local) backupMethods() map[string]method {
	return map[string]method{
		callFreeze:   asMethod(b.freeze),
		callThaw:     asMethod(b.thaw),
		callPin:      asMethod(b.pin),
		callSegments: asMethod(b.segments),
		callRows:     asMethod(b.rowsRaw),
		callRelease:  asMethod(b.release),
	}
}

// BackupToken names a backup while it is taken.
type BackupToken [16]byte

// FreezeCall holds off changes of streams.
type FreezeCall struct {
	Token BackupToken
	For   time.Duration
}

// Frozen is the answer.
type Frozen struct {
	Cluster string // hex
	Groups  uint32
	Pending int // streams that are being changed still
}

// PinCall names a group that is pinned, or is to be.
type PinCall struct {
	Token BackupToken
	Group uint32
}

// Pinned tells who keeps a group, and up to which index of its log it was applied.
type Pinned struct {
	Node  string
	Index uint64
}

// SegmentsCall asks for segments of a pinned group behind one.
type SegmentsCall struct {
	PinCall

	After shardlog.SegmentID
}

// HeldSegment is a segment of a pinned group.
type HeldSegment struct {
	shardlog.SegmentInfo

	Closed bool // it takes no more blocks
}

// RowsCall asks for rows of a segment of a pinned group; of number 0: for all
// rows but blocks. Of the metadata it asks for all.
type RowsCall struct {
	PinCall

	Of   shardlog.SegmentID
	From []byte
}

// HeldRows is a page of rows: uvarint length of key and of value, key, value; and so on.
type HeldRows struct {
	Rows []byte
	Next []byte // where to go on; nil if that was all
}

// FreezeStreams holds off changes of streams until the time is over or until
// ThawStreams, or prolongs that. It waits a little for changes under way.
func (b *Broker) FreezeStreams(ctx context.Context, c FreezeCall) (Frozen, error) {
	return atMeta(ctx, b, callFreeze, c, b.Local().freeze)
}

func (b Local) freeze(ctx context.Context, c FreezeCall) (Frozen, error) {
	_, err := b.propose(ctx, &metadata.Freeze{Token: c.Token, UntilMs: b.metaMs() + c.For.Milliseconds()})
	if err != nil {
		return Frozen{}, err
	}
	cluster := b.meta.Cluster()
	f := Frozen{Cluster: hex.EncodeToString(cluster[:]), Groups: b.meta.Founded()}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	for {
		pending := b.pending()
		if f.Pending = len(pending); f.Pending == 0 {
			return f, nil
		}
		s, ok := b.meta.StreamByID(pending[0])
		if !ok {
			continue
		}
		select {
		case <-s.Superseded():
		case <-ctx.Done():
			return f, nil
		}
	}
}

// ThawStreams ends a freeze. CodeInvalidArgument: it has not held all the time.
func (b *Broker) ThawStreams(ctx context.Context, t BackupToken) error {
	_, err := atMeta(ctx, b, callThaw, t, b.Local().thaw)
	return err
}

func (b Local) thaw(ctx context.Context, t BackupToken) (nothing, error) {
	_, err := b.propose(ctx, &metadata.Unfreeze{Token: t})
	return nothing{}, err
}

// PinGroup has the leader of a group keep it as it is now: with everything that
// was acknowledged before the call.
func (b *Broker) PinGroup(ctx context.Context, c PinCall) (p Pinned, err error) {
	err = b.atLeader(ctx, c.Group, func(ctx context.Context, node string) error {
		if node == "" {
			p, err = b.Local().pin(ctx, c)
		} else {
			p, err = callPeer[Pinned](ctx, b, node, callPin, c)
		}
		return err
	})
	return p, err
}

func (b Local) pin(ctx context.Context, c PinCall) (Pinned, error) {
	g := b.metaGroup()
	if c.Group != raftlog.MetadataGroup {
		d := b.group(c.Group)
		if d == nil {
			return Pinned{}, errNoLeader
		}
		g = d.raft
	}
	if err := verify(ctx, g); err != nil {
		return Pinned{}, err
	}
	p := &pin{group: c.Group, snap: b.deps.Store.NewSnapshot()}
	err := p.open()
	if err == nil {
		err = b.pins.add(c, p)
	}
	if err != nil {
		return Pinned{}, errors.Join(stream.Wrap(stream.CodeInternal, err, fmt.Sprintf("pin group %d", c.Group)), p.snap.Close())
	}
	return Pinned{Node: b.self(), Index: p.index}, nil
}

// Segments tells segments of a pinned group at the node that keeps it.
func (b *Broker) Segments(ctx context.Context, node string, c SegmentsCall) ([]HeldSegment, error) {
	if node == b.self() {
		return b.Local().segments(ctx, c)
	}
	return callPeer[[]HeldSegment](ctx, b, node, callSegments, c)
}

func (b Local) segments(_ context.Context, c SegmentsCall) (out []HeldSegment, err error) {
	p, done, err := b.pins.use(c.PinCall)
	if err != nil {
		return nil, err
	}
	defer done()
	if p.held == nil {
		return nil, nil // the metadata has none
	}
	infos, err := p.held.Segments(c.After, segmentPage)
	if err != nil {
		return nil, heldError(err)
	}
	for _, s := range infos {
		out = append(out, HeldSegment{s, p.held.Closed(s.SegmentID)})
	}
	return out, nil
}

// Rows reads a page of rows of a pinned group at the node that keeps it.
func (b *Broker) Rows(ctx context.Context, node string, c RowsCall) (HeldRows, error) {
	if node == b.self() {
		return b.Local().rows(ctx, c)
	}
	raw, err := callPeerRaw(ctx, b, node, callRows, c)
	if err != nil {
		return HeldRows{}, err
	}
	return parseHeldRows(raw)
}

var errPage = errors.New("the page is full")

func (b Local) rows(_ context.Context, c RowsCall) (page HeldRows, err error) {
	p, done, err := b.pins.use(c.PinCall)
	if err != nil {
		return page, err
	}
	defer done()
	each := func(k, v []byte) error {
		page.Rows = binary.AppendUvarint(page.Rows, uint64(len(k)))
		page.Rows = binary.AppendUvarint(page.Rows, uint64(len(v)))
		page.Rows = append(append(page.Rows, k...), v...)
		if len(page.Rows) < rowPage {
			return nil
		}
		page.Next = append(append(page.Next, k...), 0)
		return errPage
	}
	if p.held == nil {
		err = metadata.Rows(p.snap, c.From, definition.Portable, each)
	} else {
		err = p.held.Rows(c.Of, c.From, each)
	}
	if err != nil && !errors.Is(err, errPage) {
		return HeldRows{}, heldError(err)
	}
	return page, nil
}

func (b Local) rowsRaw(ctx context.Context, c RowsCall) (rawAnswer, error) {
	page, err := b.rows(ctx, c)
	if err != nil {
		return nil, err
	}
	raw := binary.AppendUvarint(make([]byte, 0, len(page.Rows)+len(page.Next)+4), uint64(len(page.Next)))
	return append(append(raw, page.Next...), page.Rows...), nil
}

func parseHeldRows(raw []byte) (HeldRows, error) {
	n, size := binary.Uvarint(raw)
	if size <= 0 || n > uint64(len(raw)-size) {
		return HeldRows{}, stream.Errorf(stream.CodeInternal, "truncated page of rows")
	}
	page := HeldRows{Rows: raw[size+int(n):]}
	if n > 0 {
		page.Next = raw[size : size+int(n)]
	}
	return page, nil
}

func heldError(err error) error {
	if errors.Is(err, storage.ErrReplaced) {
		return stream.Wrap(stream.CodeInvalidArgument, err, "the replica being backed up was replaced by a snapshot; run the backup again")
	}
	if errors.Is(err, storage.ErrCorrupt) {
		return stream.Wrap(stream.CodeCorrupt, err, "the replica being backed up is corrupt")
	}
	return stream.Wrap(stream.CodeInternal, err, "read data for the backup")
}

// ReleaseGroup lets go of a pinned group at the node that keeps it.
func (b *Broker) ReleaseGroup(ctx context.Context, node string, c PinCall) error {
	if node == b.self() {
		_, err := b.Local().release(ctx, c)
		return err
	}
	_, err := callPeer[nothing](ctx, b, node, callRelease, c)
	return err
}

func (b Local) release(_ context.Context, c PinCall) (nothing, error) {
	b.pins.drop(c)
	return nothing{}, nil
}

// pin is a group as it was at one moment.
type pin struct {
	group uint32
	snap  *storage.Snapshot
	held  *shardlog.Held // nil: the metadata
	index uint64

	reading sync.RWMutex // held for reading while rows are read
	gone    bool         // under reading
	life    *time.Timer
}

func (p *pin) open() (err error) {
	if p.index, err = raftlog.AppliedIn(p.snap, p.group); err == nil && p.group != raftlog.MetadataGroup {
		p.held, err = shardlog.Hold(p.snap, p.group)
	}
	return err
}

func (p *pin) close() {
	p.reading.Lock()
	defer p.reading.Unlock()
	if !p.gone {
		p.gone = true
		p.life.Stop()
		_ = p.snap.Close() // of reading there is nothing to lose
	}
}

// pins are what backups keep at this node.
type pins struct {
	mu     sync.Mutex
	all    map[PinCall]*pin
	closed bool
}

func (s *pins) add(c PinCall, p *pin) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errStopping
	}
	if s.all == nil {
		s.all = map[PinCall]*pin{}
	}
	if old := s.all[c]; old != nil {
		go old.close() // somebody may be reading it
	}
	s.all[c] = p
	p.life = time.AfterFunc(pinLife, func() { s.expire(c, p) })
	return nil
}

// use finds a pin and keeps it until done.
func (s *pins) use(c PinCall) (p *pin, done func(), err error) {
	s.mu.Lock()
	p = s.all[c]
	s.mu.Unlock()
	if p != nil {
		p.reading.RLock()
		if !p.gone {
			p.life.Reset(pinLife)
			return p, p.reading.RUnlock, nil
		}
		p.reading.RUnlock()
	}
	return nil, nil, stream.Errorf(stream.CodeInvalidArgument, "group %d is no longer pinned for this backup; run the backup again", c.Group)
}

func (s *pins) expire(c PinCall, p *pin) {
	s.mu.Lock()
	if s.all[c] == p {
		delete(s.all, c)
	}
	s.mu.Unlock()
	p.close()
}

func (s *pins) drop(c PinCall) {
	s.mu.Lock()
	p := s.all[c]
	delete(s.all, c)
	s.mu.Unlock()
	if p != nil {
		p.close()
	}
}

// close lets go of everything, for ever.
func (s *pins) close() {
	s.mu.Lock()
	all := s.all
	s.all, s.closed = nil, true
	s.mu.Unlock()
	for _, p := range all {
		p.close()
	}
}
