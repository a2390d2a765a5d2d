// Package export serves online backups. It freezes changes to streams, pins a snapshot of each group
// on its leader, and returns the rows of those snapshots in pages.
package export

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Service is safe for concurrent use.
type Service struct {
	// AwaitRepair may be set before the cluster opens. It returns nil if the damage that a read has met is repaired.
	AwaitRepair func(ctx context.Context, group uint32, failure error) error

	cluster *cluster.Cluster
	meta    *metadata.Machine
	control *control.Service
	kinds   kind.Set
	objects tier.Source
	pins    pins
	pauses  pauses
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
func New(c *cluster.Cluster, streams *control.Service, kinds kind.Set, objects tier.Source) *Service {
	svc := &Service{cluster: c, meta: c.Metadata(), control: streams, kinds: kinds, objects: objects}
	cluster.Handle(c, callFreeze, svc.freeze)
	cluster.Handle(c, callThaw, svc.thaw)
	cluster.Handle(c, callPin, svc.pin)
	cluster.Handle(c, callSegments, svc.segments)
	cluster.Handle(c, callRows, svc.rowsRaw)
	cluster.Handle(c, callRelease, svc.release)
	cluster.Handle(c, callPinned, svc.pinned)
	cluster.Handle(c, callPause, svc.pause)
	cluster.Handle(c, callResume, svc.resume)
	return svc
}

// Close releases all pinned snapshots and rejects new ones.
func (svc *Service) Close() {
	svc.pins.close()
	svc.pauses.endAll()
}

const (
	// pendingWait is how long a freeze waits for stream changes in progress before it
	// returns their number.
	pendingWait = 2 * time.Second
	// rowPage is the approximate size of a page of rows, in bytes.
	rowPage = 1 << 20
	// segmentPage is the most segments in one response.
	segmentPage = 4096
)

// BackupToken names a backup while it is taken.
type BackupToken [16]byte

// FreezeCall asks to block changes to streams.
type FreezeCall struct {
	Token BackupToken   `json:"Token"`
	For   time.Duration `json:"For"`
}

// Frozen is the response to a FreezeCall.
type Frozen struct {
	Cluster string `json:"Cluster"` // hex
	Groups  uint32 `json:"Groups"`
	Pending int    `json:"Pending"` // streams with a change still in progress
}

// PinCall names a group that is pinned, or is to be.
type PinCall struct {
	Token BackupToken `json:"Token"`
	Group uint32      `json:"Group"`
}

// Pinned names the node that holds a pin, and the applied index of the pinned group.
type Pinned struct {
	Node  string `json:"Node"`
	Index uint64 `json:"Index"`
	Kind  string `json:"Kind,omitempty"` // empty for the metadata and for shards
	// HasObjects is set if some of the group's data is only in tiered storage.
	HasObjects bool `json:"HasObjects,omitempty"`
}

// SegmentsCall asks for the segments of a pinned group that follow After.
type SegmentsCall struct {
	PinCall

	After shardlog.SegmentID `json:"After"`
}

// HeldSegment is a segment of a pinned group.
type HeldSegment struct {
	shardlog.SegmentInfo

	Closed      bool `json:"Closed"`                // it takes no more blocks
	Incremental bool `json:"Incremental,omitempty"` // a backup may set RowsCall.After
}

// RowsCall asks for the rows of a segment of a pinned group. Segment number 0 stands
// for all rows outside segments.
type RowsCall struct {
	PinCall

	Of    shardlog.SegmentID `json:"Of"`
	From  []byte             `json:"From"`
	After stream.Position    `json:"After,omitempty"` // skip a segment's rows up to this position

	// ListObjects asks for one row per object in tiered storage instead.
	ListObjects bool `json:"ListObjects,omitempty"`
	// Object is the key of such a row, and asks for the object's raw bytes from ObjectOffset.
	Object       []byte `json:"Object,omitempty"`
	ObjectOffset int64  `json:"ObjectOffset,omitempty"`
	// PlainObjects is set if the caller rejects compressed objects. It then gets their envelopes.
	PlainObjects bool `json:"PlainObjects,omitempty"`
}

// HeldRows is a page of rows: uvarint length of key and of value, key, value; and so on.
type HeldRows struct {
	Rows []byte
	Next []byte // the key at which to continue; nil after the last page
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
	if f.Pending = svc.awaitStreams(ctx); f.Pending > 0 {
		return f, nil // the caller asks again
	}
	if err := svc.pauseGroups(ctx, c); err != nil {
		// Callers do not thaw after a failed freeze. If this fails too, both expire.
		_, _ = svc.thaw(ctx, c.Token)
		return Frozen{}, err
	}
	return f, nil
}

// awaitStreams waits briefly for stream changes in progress and returns how many remain.
func (svc *Service) awaitStreams(ctx context.Context) int {
	ctx, cancel := context.WithTimeout(ctx, pendingWait)
	defer cancel()
	for {
		pending := svc.control.PendingStreams()
		if len(pending) == 0 {
			return 0
		}
		s, ok := svc.meta.StreamByID(pending[0])
		if !ok {
			continue
		}
		select {
		case <-s.Superseded():
		case <-ctx.Done():
			return len(pending)
		}
	}
}

// ThawStreams ends a freeze. It returns CodeInvalidArgument if the freeze, or the pause of a
// group, ended early.
func (svc *Service) ThawStreams(ctx context.Context, t BackupToken) error {
	_, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callThaw, t)
	return err
}

func (svc *Service) thaw(ctx context.Context, t BackupToken) (cluster.Empty, error) {
	paused := svc.groupsToPause() // groups can be added as soon as the freeze ends
	_, err := svc.cluster.ProposeMetadata(ctx, &metadata.Unfreeze{Token: t})
	if err != nil && stream.CodeOf(err) == stream.CodeUnavailable {
		return cluster.Empty{}, err // the call is retried, and must then find the pauses
	}
	return cluster.Empty{}, cmp.Or(err, svc.resumeGroups(ctx, t, paused))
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
	p := &pin{group: c.Group}
	pinned := Pinned{Node: svc.cluster.NodeID()}
	var err error
	if c.Group != raftlog.MetadataGroup {
		if p.kind, err = svc.kinds.ByID(c.Group, svc.meta.GroupKind(c.Group)); err != nil {
			return Pinned{}, stream.Wrap(stream.CodeInvalidArgument, err, "cannot back up the cluster")
		}
		p.spans = p.kind.StateSpans(c.Group, p.kind.NewMachine(c.Group, svc.cluster.Store(), svc.cluster.Logger()))
		if p.kind.ID != metadata.KindShards {
			pinned.Kind = p.kind.Name
		}
	}
	svc.pins.taking.Lock()
	defer svc.pins.taking.Unlock()
	p.snap = svc.cluster.Store().NewSnapshot()
	p.mayBeCompressed = svc.meta.Topology().Version >= metadata.VersionRepair
	pinned.Index, err = raftlog.AppliedIn(p.snap, c.Group)
	if err == nil {
		pinned.HasObjects, err = p.hasObjects()
	}
	if err == nil {
		err = svc.pins.add(c, p)
	}
	if err != nil {
		return Pinned{}, errors.Join(stream.Wrap(stream.CodeInternal, err, fmt.Sprintf("pin group %d", c.Group)), p.snap.Close())
	}
	return pinned, nil
}

// Segments lists segments of a pinned group at the node that holds the pin.
func (svc *Service) Segments(ctx context.Context, node string, c SegmentsCall) ([]HeldSegment, error) {
	return cluster.AtNode(ctx, svc.cluster, node, callSegments, c)
}

func (svc *Service) segments(ctx context.Context, c SegmentsCall) (out []HeldSegment, err error) {
	p, done, err := svc.pins.use(c.PinCall)
	if err != nil {
		return nil, err
	}
	defer done()
	if !p.segmented() {
		return nil, nil
	}
	segments, err := p.kind.Segments.List(p.snap, p.group, kind.SegmentID(c.After), segmentPage)
	if err != nil {
		return nil, svc.failedRead(ctx, p.group, err)
	}
	for _, s := range segments {
		// The response types are released API, in the terms of the first kind with segments.
		out = append(out, HeldSegment{Closed: s.Closed, Incremental: s.Incremental, SegmentInfo: shardlog.SegmentInfo{
			SegmentID: shardlog.SegmentID(s.SegmentID), FirstPosition: s.FirstPosition, LastPosition: s.LastPosition,
			FirstArrivalMs: s.FirstArrivalMs, LastArrivalMs: s.LastArrivalMs, Bytes: s.Bytes, Blocks: s.Blocks,
		}})
	}
	return out, nil
}

// Rows reads a page of rows of a pinned group at the node that holds the pin.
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

func (svc *Service) rows(ctx context.Context, c RowsCall) (page HeldRows, err error) {
	if len(c.Object) > 0 {
		return svc.objectPage(ctx, c)
	}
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
	if err := p.rows(c, each); err != nil && !errors.Is(err, errPage) {
		if errors.Is(err, kind.ErrBadRow) && !damage.Physical(err) {
			svc.cluster.Quarantine(p.group, err) // so that the next backup reads an intact replica
		}
		return HeldRows{}, svc.failedRead(ctx, p.group, err)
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

// failedRead waits for the repair of a damaged table. The pinned view keeps that table, so the backup
// must then begin again.
func (svc *Service) failedRead(ctx context.Context, group uint32, err error) error {
	if svc.AwaitRepair != nil && svc.AwaitRepair(ctx, group, err) == nil {
		err = storage.ErrReplaced
	}
	return readError(err)
}

func readError(err error) error {
	if errors.Is(err, storage.ErrReplaced) {
		return stream.Wrap(stream.CodeInvalidArgument, err, damage.BackupReplaced)
	}
	if errors.Is(err, storage.ErrCorrupt) {
		return stream.Wrap(stream.CodeCorrupt, err, `the replica being backed up is corrupt; "runnel cluster verify" repairs it or lists the lost records`)
	}
	return stream.Wrap(stream.CodeInternal, err, "read data for the backup")
}

// ReleaseGroup releases a pin at the node that holds it.
func (svc *Service) ReleaseGroup(ctx context.Context, node string, c PinCall) error {
	_, err := cluster.AtNode(ctx, svc.cluster, node, callRelease, c)
	return err
}

func (svc *Service) release(_ context.Context, c PinCall) (cluster.Empty, error) {
	svc.pins.drop(c)
	return cluster.Empty{}, nil
}
