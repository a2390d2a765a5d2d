// Package export serves online backups. It freezes changes to streams, pins a snapshot of each group
// on its leader, and returns the rows of those snapshots in pages.
package export

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/redact"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Service is safe for concurrent use.
type Service struct {
	cluster *cluster.Cluster
	meta    *metadata.Machine
	control *control.Service
	pins    pins
}

var (
	callFreeze   = cluster.Call[FreezeCall, Frozen]{Name: "backup.freeze", Idempotent: true}
	callThaw     = cluster.Call[BackupToken, cluster.Empty]{Name: "backup.thaw"}
	callPin      = cluster.Call[PinCall, Pinned]{Name: "backup.pin", Idempotent: true}
	callSegments = cluster.Call[SegmentsCall, []HeldSegment]{Name: "backup.segments", Idempotent: true}
	callRows     = cluster.Call[RowsCall, cluster.Raw]{Name: "backup.rows", Idempotent: true}
	callRelease  = cluster.Call[PinCall, cluster.Empty]{Name: "backup.release", Idempotent: true}
)

// New returns a Service and registers its peer calls.
func New(c *cluster.Cluster, streams *control.Service) *Service {
	svc := &Service{cluster: c, meta: c.Metadata(), control: streams}
	cluster.Handle(c, callFreeze, svc.freeze)
	cluster.Handle(c, callThaw, svc.thaw)
	cluster.Handle(c, callPin, svc.pin)
	cluster.Handle(c, callSegments, svc.segments)
	cluster.Handle(c, callRows, svc.rowsRaw)
	cluster.Handle(c, callRelease, svc.release)
	return svc
}

// Close releases all pinned snapshots and rejects new ones.
func (svc *Service) Close() { svc.pins.close() }

const (
	// pinLife is how long a group stays pinned that nobody reads. It keeps files
	// alive that are of no other use.
	pinLife = 15 * time.Minute
	// pendingWait is how long a freeze waits for operations under way before it
	// tells how many there are.
	pendingWait = 2 * time.Second
	// rowPage is about how many bytes of rows go in one answer.
	rowPage = 1 << 20
	// segmentPage is how many segments do.
	segmentPage = 4096
)

// BackupToken names a backup while it is taken.
type BackupToken [16]byte

// FreezeCall holds off changes of streams.
type FreezeCall struct {
	Token BackupToken   `json:"Token"`
	For   time.Duration `json:"For"`
}

// Frozen is the answer.
type Frozen struct {
	Cluster string `json:"Cluster"` // hex
	Groups  uint32 `json:"Groups"`
	Pending int    `json:"Pending"` // streams that are being changed still
}

// PinCall names a group that is pinned, or is to be.
type PinCall struct {
	Token BackupToken `json:"Token"`
	Group uint32      `json:"Group"`
}

// Pinned tells who keeps a group, and up to which index of its log it was applied.
type Pinned struct {
	Node  string `json:"Node"`
	Index uint64 `json:"Index"`
}

// SegmentsCall asks for segments of a pinned group behind one.
type SegmentsCall struct {
	PinCall

	After shardlog.SegmentID `json:"After"`
}

// HeldSegment is a segment of a pinned group.
type HeldSegment struct {
	shardlog.SegmentInfo

	Closed bool `json:"Closed"` // it takes no more blocks
}

// RowsCall asks for rows of a segment of a pinned group; of number 0: for all
// rows but blocks. Of the metadata it asks for all.
type RowsCall struct {
	PinCall

	Of   shardlog.SegmentID `json:"Of"`
	From []byte             `json:"From"`
}

// HeldRows is a page of rows: uvarint length of key and of value, key, value; and so on.
type HeldRows struct {
	Rows []byte
	Next []byte // where to go on; nil if that was all
}

// FreezeStreams implements broker.Broker.FreezeStreams, which documents it.
func (svc *Service) FreezeStreams(ctx context.Context, c FreezeCall) (Frozen, error) {
	return cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callFreeze, c)
}

func (svc *Service) freeze(ctx context.Context, c FreezeCall) (Frozen, error) {
	_, err := svc.cluster.ProposeMetadata(ctx, &metadata.Freeze{Token: c.Token, UntilMs: svc.cluster.MetadataTimeMs() + c.For.Milliseconds()})
	if err != nil {
		return Frozen{}, err
	}
	id := svc.meta.Cluster()
	f := Frozen{Cluster: hex.EncodeToString(id[:]), Groups: svc.meta.Founded()}
	ctx, cancel := context.WithTimeout(ctx, pendingWait)
	defer cancel()
	for {
		pending := svc.control.PendingStreams()
		if f.Pending = len(pending); f.Pending == 0 {
			return f, nil
		}
		s, ok := svc.meta.StreamByID(pending[0])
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
func (svc *Service) ThawStreams(ctx context.Context, t BackupToken) error {
	_, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callThaw, t)
	return err
}

func (svc *Service) thaw(ctx context.Context, t BackupToken) (cluster.Empty, error) {
	_, err := svc.cluster.ProposeMetadata(ctx, &metadata.Unfreeze{Token: t})
	return cluster.Empty{}, err
}

// PinGroup implements broker.Broker.PinGroup, which documents it.
func (svc *Service) PinGroup(ctx context.Context, c PinCall) (Pinned, error) {
	return cluster.AtLeader(ctx, svc.cluster, c.Group, callPin, c)
}

func (svc *Service) pin(ctx context.Context, c PinCall) (Pinned, error) {
	g := svc.cluster.Raft(c.Group)
	if g == nil {
		return Pinned{}, cluster.ErrNoLeader
	}
	if err := cluster.VerifyLeader(ctx, g); err != nil {
		return Pinned{}, err
	}
	p := &pin{group: c.Group, snap: svc.cluster.Store().NewSnapshot()}
	err := p.open()
	if err == nil {
		err = svc.pins.add(c, p)
	}
	if err != nil {
		return Pinned{}, errors.Join(stream.Wrap(stream.CodeInternal, err, fmt.Sprintf("pin group %d", c.Group)), p.snap.Close())
	}
	return Pinned{Node: svc.cluster.NodeID(), Index: p.index}, nil
}

// Segments tells segments of a pinned group at the node that keeps it.
func (svc *Service) Segments(ctx context.Context, node string, c SegmentsCall) ([]HeldSegment, error) {
	return cluster.AtNode(ctx, svc.cluster, node, callSegments, c)
}

func (svc *Service) segments(_ context.Context, c SegmentsCall) (out []HeldSegment, err error) {
	p, done, err := svc.pins.use(c.PinCall)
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
func (svc *Service) Rows(ctx context.Context, node string, c RowsCall) (HeldRows, error) {
	if node == svc.cluster.NodeID() {
		return svc.rows(ctx, c)
	}
	raw, err := cluster.AtNode(ctx, svc.cluster, node, callRows, c)
	if err != nil {
		return HeldRows{}, err
	}
	return parseHeldRows(raw)
}

var errPage = errors.New("the page is full")

func (svc *Service) rows(_ context.Context, c RowsCall) (page HeldRows, err error) {
	p, done, err := svc.pins.use(c.PinCall)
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
		err = metadata.Rows(p.snap, c.From, redact.Delivery, each)
	} else {
		err = p.held.Rows(c.Of, c.From, each)
	}
	if err != nil && !errors.Is(err, errPage) {
		return HeldRows{}, heldError(err)
	}
	return page, nil
}

func (svc *Service) rowsRaw(ctx context.Context, c RowsCall) (cluster.Raw, error) {
	page, err := svc.rows(ctx, c)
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
func (svc *Service) ReleaseGroup(ctx context.Context, node string, c PinCall) error {
	_, err := cluster.AtNode(ctx, svc.cluster, node, callRelease, c)
	return err
}

func (svc *Service) release(_ context.Context, c PinCall) (cluster.Empty, error) {
	svc.pins.drop(c)
	return cluster.Empty{}, nil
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
		return cluster.ErrStopping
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
