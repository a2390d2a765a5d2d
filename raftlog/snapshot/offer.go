package snapshot

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
)

// Why a snapshot that leaves out rows is refused. Nothing has changed.
var (
	// ErrLacking: the offer that it follows holds no more. The next will be another.
	ErrLacking = errors.New("the incremental snapshot omits data that this replica lacks")
	// ErrUnfit: what is here can not stand in for those rows. Nothing is offered any
	// more until a snapshot is installed.
	ErrUnfit = errors.New("local data does not match the incremental snapshot; the next snapshot will be a full one")
)

// Closer is a Machine that closes spans of keys: no later entry adds a row to the
// state there or changes one, rows only go. So a replica has all that any later state
// has in its closed spans. All methods may be called at any time and read nothing but r.
type Closer interface {
	// Closed are the spans that are closed in r, in the order of keys.
	Closed(r storage.Reader) ([]storage.Span, error)
	// ExportOutside is Export without the rows in kept, which it does not read.
	ExportOutside(r storage.Reader, kept []storage.Span, each func(key, value []byte) error) error
	// Gone tells which parts of kept, closed in r, a later state has no more, in the
	// order of keys. It calls later once, which tells that state's rows outside kept up to
	// the first error of each. It fails if they do not fit what r has, and as soon as the
	// parts are more than MaxGaps.
	Gone(r storage.Reader, kept []storage.Span, later func(each func(key, value []byte) error) error) ([]storage.Span, error)
}

// docs/internals/formats/snapshot.md draws an offer.
const (
	offerVersion  = 1
	maxOfferBytes = 64 << 10
)

// MaxGaps bounds the gaps among what is kept. Each may be a table of its own, for which
// the ingest looks into the store while nobody can commit.
const MaxGaps = 512

// Offer tells a sender what it need not send; nil asks for everything. It binds
// nobody: the stream says what was left out, and that is checked when it comes.
func (s *Store) Offer() []byte {
	m, ok := s.cfg.Machine.(Closer)
	if !ok || s.wantsAll.Load() || Suspect(s.cfg.Store, s.cfg.Group) {
		return nil
	}
	closed, err := m.Closed(s.cfg.Store)
	if err != nil || len(closed) == 0 { // what can not be read is replaced
		return nil
	}
	return encodeOffer(closed)
}

func encodeOffer(kept []storage.Span) []byte {
	b := []byte{offerVersion}
	for _, s := range kept {
		b = appendString(appendString(b, string(s.Lo)), string(s.Hi))
	}
	return b
}

func decodeOffer(b []byte) (kept []storage.Span, err error) {
	if len(b) < 2 || len(b) > maxOfferBytes || b[0] != offerVersion {
		return nil, fmt.Errorf("an offer of %d bytes that begins with %.1x", len(b), b)
	}
	var end []byte
	for b = b[1:]; len(b) > 0; {
		lo, rest, _ := cutString(b)
		hi, rest, ok := cutString(rest)
		if !ok || lo >= hi || lo < string(end) {
			return nil, fmt.Errorf("span %d of an offer is truncated or out of order", len(kept))
		}
		b, end = rest, []byte(hi)
		kept = append(kept, storage.Span{Lo: []byte(lo), Hi: end})
	}
	return kept, nil
}

// appendOffer appends what a stream says of the rows that it leaves out.
func appendOffer(b []byte, kept []storage.Span) []byte {
	offer := encodeOffer(kept)
	return append(binary.LittleEndian.AppendUint32(b, uint32(len(offer))), offer...)
}

// compare takes as many rows as the machine needs to tell what of that which is kept
// the new state has no more.
func (p *Spool) compare(ctx context.Context, in *intake) (gone []storage.Span, err error) {
	if p.Whole() {
		return nil, nil
	}
	snap := p.store.cfg.Store.NewSnapshot()
	defer func() { err = errors.Join(err, snap.Close()) }()
	m, err := p.keeper(snap)
	if err != nil {
		return nil, err
	}
	var taking error // is not the fault of what is here
	gone, err = m.Gone(snap, p.kept, func(each func(k, v []byte) error) error {
		var comparing error
		err := in.take(ctx, func(k, v []byte) error {
			comparing = each(k, v)
			return comparing
		})
		if comparing == nil {
			taking = err
		}
		return err
	})
	if taking != nil {
		return nil, taking
	}
	if err != nil {
		return nil, p.store.distrust(err)
	}
	return gone, nil
}

// keeper is the machine, if what the stream leaves out is closed in r, and r is not
// ahead of the stream.
func (p *Spool) keeper(r storage.Reader) (Closer, error) {
	m, ok := p.store.cfg.Machine.(Closer)
	if !ok {
		return nil, fmt.Errorf("%w: the group does not support incremental snapshots", ErrLacking)
	}
	if Suspect(r, p.store.cfg.Group) {
		return nil, fmt.Errorf("%w: the group was quarantined", ErrLacking)
	}
	applied, _, err := Load(r, p.store.cfg.Group)
	if err != nil {
		return nil, err
	}
	if applied.Index > p.state.Index {
		return nil, fmt.Errorf("%w: the snapshot is at entry %d, but entry %d is already applied", ErrOutdated, p.state.Index, applied.Index)
	}
	closed, err := m.Closed(r)
	if err != nil {
		return nil, p.store.distrust(err)
	}
	for _, s := range p.kept {
		if open := s.Without(closed); len(open) > 0 {
			return nil, fmt.Errorf("%w: keys from %x to %x", ErrLacking, open[0].Lo, open[0].Hi)
		}
	}
	return m, nil
}

// clear writes gaps among what is kept. There may be a table for each: they
// come last, when the sender waits for no confirmation any more.
func (p *Spool) clear(ctx context.Context, gone []storage.Span) error {
	if planted.On(planted.KeptForEver) {
		return nil
	}
	if err := p.tables.Rewind(); err != nil {
		return err
	}
	for _, s := range gone {
		if err := errors.Join(ctx.Err(), p.store.stopped.Err(), p.tables.Clear(s.Lo, s.Hi)); err != nil {
			return err
		}
	}
	return nil
}

// keeps tells whether a key is one of those that the stream leaves out.
func (p *Spool) keeps(k []byte) bool {
	return slices.ContainsFunc(p.kept, func(s storage.Span) bool { return s.Has(k) })
}

// onlyApplied makes sure that no row of an entry that is not applied lies among what
// is kept: it would have been refused or cut off, and now would stay for ever. Nothing
// is appended or applied between this and the installation.
func (p *Spool) onlyApplied() error {
	if len(p.kept) == 0 {
		return nil
	}
	var stray []byte
	err := p.store.cfg.Log.Unapplied(func(k []byte) {
		if p.keeps(k) {
			stray = bytes.Clone(k)
		}
	})
	if err == nil && stray != nil {
		err = fmt.Errorf("the row with key %x belongs to an unapplied entry", stray)
	}
	if err != nil {
		return p.store.distrust(err)
	}
	return nil
}

// distrust refuses a snapshot for what is here, and has the next one come whole.
func (s *Store) distrust(why error) error {
	s.wantsAll.Store(true)
	err := fmt.Errorf("%w: %w", ErrUnfit, why)
	if s.cfg.Unfit != nil {
		s.cfg.Unfit(err)
	}
	return err
}
