package export

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/redact"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// pinLife is how long a pin lasts without being read. A pin keeps obsolete files on disk.
const pinLife = 15 * time.Minute

// pin is a snapshot of one group.
type pin struct {
	group uint32
	kind  *kind.Kind     // nil for the metadata
	spans []storage.Span // of a data group's rows outside segments
	snap  *storage.Snapshot
	// mayBeCompressed is fixed with the snapshot, so that objects are read in the form in which they
	// were listed, even if the cluster is finalized in between.
	mayBeCompressed bool

	reading sync.RWMutex // held for reading while rows are read
	gone    bool         // guarded by reading
	life    *time.Timer
}

func (p *pin) segmented() bool { return p.kind != nil && p.kind.Segments != nil }

// rows calls each for the rows that a RowsCall asks for, in key order, until each fails.
func (p *pin) rows(c RowsCall, each func(k, v []byte) error) error {
	of, from := kind.SegmentID(c.Of), c.From
	switch {
	case c.ListObjects:
		return p.objectRows(c, each)
	case p.kind == nil:
		return metadata.Rows(p.snap, from, redact.Delivery, each)
	case of.Segment != 0 && p.segmented():
		return p.kind.Segments.Rows(p.snap, p.group, of, c.After, from, each)
	case of.Segment != 0:
		return nil // like any other segment that does not exist
	}
	for _, s := range p.spans {
		if s.Has(from) {
			s.Lo = from
		} else if bytes.Compare(from, s.Hi) >= 0 {
			continue
		}
		if err := p.scan(s, each); err != nil {
			return err
		}
	}
	return nil
}

func (p *pin) scan(s storage.Span, each func(k, v []byte) error) (err error) {
	it, err := p.snap.NewIter(s.Lo, s.Hi)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		v, err := it.ValueAndErr()
		if err != nil {
			return err
		}
		if check := p.kind.CheckRow; check != nil {
			if err := check(it.Key(), v); err != nil {
				return fmt.Errorf("%w: %w", kind.ErrBadRow, err)
			}
		}
		if p.kind.Redact != nil {
			if v, err = p.kind.Redact(it.Key(), v); err != nil {
				return err
			}
		}
		if err := each(it.Key(), v); err != nil {
			return err
		}
	}
	return it.Error()
}

func (p *pin) close() {
	p.reading.Lock()
	defer p.reading.Unlock()
	if !p.gone {
		p.gone = true
		p.life.Stop()
		_ = p.snap.Close() // a snapshot has nothing to flush
	}
}

// pins are the snapshots that this node holds for backups.
type pins struct {
	taking sync.Mutex // held from taking a snapshot until adding it, so that has misses none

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
		go old.close() // waits for any read in progress
	}
	s.all[c] = p
	p.life = time.AfterFunc(pinLife, func() { s.expire(c, p) })
	return nil
}

// has reports whether any backup has pinned the group on this node.
func (s *pins) has(group uint32) bool {
	s.taking.Lock()
	defer s.taking.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.all {
		if c.Group == group {
			return true
		}
	}
	return false
}

// use returns a pin, which stays open until done is called.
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

// close releases all pins and rejects new ones.
func (s *pins) close() {
	s.mu.Lock()
	all := s.all
	s.all, s.closed = nil, true
	s.mu.Unlock()
	for _, p := range all {
		p.close()
	}
}
