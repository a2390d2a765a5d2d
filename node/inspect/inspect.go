package inspect

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Config says what to look at.
type Config struct {
	Dir    string
	FS     storage.FS // nil: the machine's
	Logger *slog.Logger
	// Progress is told how many bytes are checked and about how many there are; may be nil.
	Progress func(done, total int64)
	// Bulk, if not nil, supplies bulk rows that the store does not hold, in the order that
	// [kind.Checker] needs. They are checked as if it did. This lets a backup be verified
	// without space for its bulk data. An error from Bulk ends the inspection.
	Bulk func(store storage.Reader, each func(k, v []byte) error) error
}

// Run inspects a directory. Damage is in the report's findings; the error tells
// why there is no report: storage.ErrLocked while a node runs there,
// storage.ErrNotFound if it holds no node's data, storage.ErrCorrupt if it is
// damaged so that it cannot even be opened, kind.ErrUnknown if it has a kind of
// group that this binary lacks.
func Run(ctx context.Context, cfg Config) (report *Report, err error) {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	store, err := storage.Open(storage.Config{Dir: node.StoreDir(cfg.Dir), FS: cfg.FS, Logger: cfg.Logger, ReadOnly: true})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	in := &inspection{
		cfg: cfg, store: store, report: &Report{Dir: cfg.Dir, Streams: []Stream{}, Groups: []Group{}, Findings: []Finding{}},
		kinds: node.Kinds(), names: map[stream.StreamID]string{}, groups: map[uint32]*group{},
	}
	in.identity()
	if err := in.metadata(); err != nil {
		return nil, err
	}
	if err := in.scan(ctx); err != nil {
		return nil, err
	}
	if cfg.Bulk != nil {
		if err := cfg.Bulk(store, func(k, v []byte) error { in.row(k, v); return nil }); err != nil {
			return nil, err
		}
	}
	in.total = 0 // segments count the blocks of dense packs as larger than they are stored
	in.progress()
	in.finishGroups()
	return in.report, nil
}

type inspection struct {
	cfg    Config
	store  *storage.Store
	report *Report

	kinds  kind.Set
	names  map[stream.StreamID]string
	groups map[uint32]*group
	total  int64

	lastBad [2]string // segment and file of the last corrupt value
}

// The identity is two lines: what it is, and the node's name.
const identityHeader = "runnel node 1"

func (in *inspection) identity() {
	b, err := in.store.ReadFile("identity")
	if err != nil {
		in.report.find(BadIdentity, "file identity", "%v", err)
		return
	}
	header, name, _ := strings.Cut(strings.TrimSpace(string(b)), "\n")
	if header != identityHeader || name == "" {
		in.report.find(BadIdentity, "file identity", "unrecognized format")
	}
	in.report.Node = name
}

// log reads log, term and vote of a group.
func (in *inspection) log(id uint32) raftlog.LogState {
	c := raftlog.Config{Store: in.store, FS: in.cfg.FS, Logger: in.cfg.Logger}
	if in.cfg.FS == nil {
		c.MetaLogDir = node.MetaDir(in.cfg.Dir)
	}
	state, errs := raftlog.Inspect(c, id)
	for _, err := range errs {
		in.report.find(BadLog, groupName(id), "%v", err)
	}
	return state
}

func groupName(id uint32) string {
	if id == raftlog.MetadataGroup {
		return "metadata"
	}
	return fmt.Sprintf("group %d", id)
}

// metadata reads the names of streams and which groups there are.
func (in *inspection) metadata() error {
	in.report.Metadata = logOf(in.log(raftlog.MetadataGroup))
	m := metadata.New(metadata.Config{Logger: in.cfg.Logger})
	if err := m.Restore(in.store); err != nil {
		in.report.find(BadState, "metadata", "%v", err)
	}
	if err := m.Topology().Readable(); err != nil {
		return err
	}
	streams, _ := m.List(stream.Realm{}, "", 1<<30)
	for i, s := range slices.Concat(streams, m.Deleted()) {
		status := fmt.Sprint(s.Status)
		if in.names[s.ID] = s.Name; i >= len(streams) {
			status = "KEPT" // for undo
		}
		in.report.Streams = append(in.report.Streams, Stream{
			ID: s.ID, Name: s.Name, Status: status, RetentionHours: s.RetentionHours, Shards: len(s.Shards()),
		})
	}
	for id := uint32(1); id <= m.Founded(); id++ {
		k, err := in.kinds.ByID(id, m.GroupKind(id))
		if err != nil {
			return err
		}
		in.open(id, k)
	}
	return nil
}

func (in *inspection) streamName(id stream.StreamID) string {
	if name, ok := in.names[id]; ok {
		return name
	}
	return fmt.Sprintf("stream %d", id)
}

// scan reads every row. A table that fails its checksum ends an iterator; the
// next one begins behind the segment in which that happened.
func (in *inspection) scan(ctx context.Context) error {
	var from []byte
	for {
		last, err := in.scanFrom(ctx, from)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		in.report.find(BadTable, in.near(last), "%v", err)
		next := in.resumeAt(last, from)
		if next == nil {
			return nil
		}
		from = next
	}
}

// scanFrom reads rows until the end or an error. last is the last key it read.
func (in *inspection) scanFrom(ctx context.Context, from []byte) (last []byte, err error) {
	it, err := in.store.NewIter(from, nil)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	const step = 1 << 20
	var pending int
	for ok := it.First(); ok; ok = it.Next() {
		k := it.Key()
		last = append(last[:0], k...)
		v, err := it.ValueAndErr()
		if corrupt, ok := errors.AsType[*storage.CorruptionError](err); ok && ctx.Err() == nil {
			in.badValue(k, corrupt)
			continue
		}
		if err != nil {
			return last, err
		}
		in.row(k, v)
		in.report.Verified.Rows++
		in.report.Verified.Bytes += uint64(len(k) + len(v))
		if pending += len(k) + len(v); pending >= step {
			pending = 0
			if err := ctx.Err(); err != nil {
				return last, err
			}
			in.progress()
		}
	}
	in.progress()
	return last, it.Error()
}

// badValue reports the first corrupt value of each segment in each file, so that
// one lost file does not crowd out all other findings.
func (in *inspection) badValue(k []byte, err *storage.CorruptionError) {
	where := in.near(k)
	if place := [2]string{where, err.Path}; place != in.lastBad {
		in.lastBad = place
		in.report.find(BadBlock, where, "%v", err)
	}
}

func (in *inspection) progress() {
	if in.cfg.Progress != nil {
		done := int64(in.report.Verified.Bytes) //nolint:gosec // bytes on one disk
		in.cfg.Progress(done, max(done, in.total))
	}
}

// near describes the place after key last.
func (in *inspection) near(last []byte) string {
	if name, _, ok := in.segmentOf(last); ok {
		return name
	}
	if len(last) == 0 {
		return "the first rows"
	}
	return fmt.Sprintf("rows after key %x", last)
}

// resumeAt returns the key at which a scan continues that began at from and failed
// after last: the next segment, or else the next bulk rows. It returns nil if there
// is nothing further to try.
func (in *inspection) resumeAt(last, from []byte) (next []byte) {
	if _, end, ok := in.segmentOf(last); ok {
		return end
	}
	for _, k := range in.kinds {
		if k.Bulk == nil {
			continue
		}
		lo := k.Bulk(0).Lo
		if bytes.Compare(lo, last) > 0 && bytes.Compare(lo, from) > 0 && (next == nil || bytes.Compare(lo, next) < 0) {
			next = lo
		}
	}
	return next
}

func (in *inspection) segmentOf(rowKey []byte) (name string, end []byte, ok bool) {
	for _, k := range in.kinds {
		if k.Segments == nil {
			continue
		}
		if name, end, ok = k.Segments.Locate(rowKey); ok {
			return name, end, true
		}
	}
	return "", nil, false
}
