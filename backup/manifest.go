package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
)

const (
	manifestFormat  = "runnel backup"
	manifestVersion = 2 // the newest
	manifestPrefix  = "backups/"
	partialPrefix   = "partial/"
	manifestSuffix  = ".json"
	sumLine         = "sha256 "
)

// Manifest is a backup: what it consists of.
type Manifest struct {
	Format  string  `json:"format"`
	Version int     `json:"version"`
	ID      string  `json:"id"`
	Cluster string  `json:"cluster"` // whose data these are, in hex
	Program string  `json:"program"` // that took it
	BegunMs int64   `json:"begun_ms"`
	EndedMs int64   `json:"ended_ms"`
	Written int64   `json:"written"` // bytes of pieces that no earlier backup had
	Groups  []Group `json:"groups"`  // by number, the metadata group (0) first
}

// Group is one group at the moment at which it was pinned.
type Group struct {
	Group uint32 `json:"group"`
	// Kind names the kind of a data group that does not hold shards. It lets a program
	// that lacks the kind say so; a restore takes the kinds from the metadata.
	Kind     string    `json:"kind,omitempty"`
	Index    uint64    `json:"index"` // up to which its log was applied
	State    []Piece   `json:"state"` // all rows outside segments, in key order
	Segments []Segment `json:"segments,omitempty"`
	Objects  []Object  `json:"objects,omitempty"`
}

// Segment is the blocks of a segment. One that is closed never gets others.
type Segment struct {
	Class   uint8   `json:"class"`
	Segment uint64  `json:"segment"`
	Last    uint64  `json:"last"`   // its last position
	Blocks  uint64  `json:"blocks"` // ever stored in it
	Size    uint64  `json:"size"`   // of these blocks
	Closed  bool    `json:"closed"`
	Pieces  []Piece `json:"pieces,omitempty"` // in order of keys within each increment

	incremental bool   // the source can return only the rows after a position
	after       uint64 // asks the source to do so
}

// Bytes is how much the backup holds, shared pieces included.
func (m *Manifest) Bytes() (n int64) {
	m.each(func(p Piece) { n += p.Bytes })
	return n
}

func (m *Manifest) each(f func(Piece)) {
	for _, g := range m.Groups {
		for _, p := range g.State {
			f(p)
		}
		for _, o := range g.Objects {
			for _, p := range o.Pieces {
				f(p)
			}
		}
		for _, s := range g.Segments {
			for _, p := range s.Pieces {
				f(p)
			}
		}
	}
}

// encode is the JSON and a line with its hash.
func (m *Manifest) encode() ([]byte, error) {
	b, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(b, "\n%s%s\n", sumLine, hash(b)), nil
}

func decodeManifest(b []byte) (*Manifest, error) {
	body, last, ok := bytes.Cut(b, []byte("\n"))
	if !ok || string(last) != sumLine+hash(body)+"\n" {
		return nil, fmt.Errorf("%w: checksum mismatch", ErrDamaged)
	}
	m := &Manifest{}
	if err := json.Unmarshal(body, m); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if m.Format != manifestFormat || m.Version < 1 || m.Version > manifestVersion {
		return nil, fmt.Errorf("unsupported format %q version %d; this binary supports up to version %d", m.Format, m.Version, manifestVersion)
	}
	var bad error
	m.each(func(p Piece) {
		if !isHash(p.SHA256) {
			bad = fmt.Errorf("%w: invalid file hash %q", ErrDamaged, p.SHA256)
		}
	})
	return m, bad
}

func (m *Manifest) put(ctx context.Context, to Place, prefix string) error {
	b, err := m.encode()
	if err == nil {
		err = to.Put(ctx, prefix+m.ID+manifestSuffix, b)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", prefix+m.ID+manifestSuffix, err)
	}
	return nil
}

func load(ctx context.Context, from Place, name string) (*Manifest, error) {
	b, err := from.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	m, err := decodeManifest(b)
	if err != nil {
		return nil, fmt.Errorf("manifest %s: %w", name, err)
	}
	return m, nil
}

// newID orders by time; salt keeps apart what began in one millisecond.
func newID(now time.Time, salt [4]byte) string {
	return now.UTC().Format("20060102T150405.000Z") + fmt.Sprintf("-%x", salt)
}

// ids are the names of manifests below a prefix, oldest first.
func ids(ctx context.Context, from Place, prefix string) ([]string, error) {
	var out []string
	err := from.List(ctx, prefix, func(name string) error {
		if id, ok := strings.CutSuffix(path.Base(name), manifestSuffix); ok {
			out = append(out, id)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", prefix, err)
	}
	slices.Sort(out)
	return out, nil
}

// IDs returns the IDs of the complete backups, oldest first. Unlike List, it reads no manifest.
func IDs(ctx context.Context, from Place) ([]string, error) { return ids(ctx, from, manifestPrefix) }

// Entry is what List tells of a backup. Err tells that its manifest can not be
// read; Manifest is nil then, and of an interrupted one.
type Entry struct {
	ID       string
	Manifest *Manifest
	Err      error
}

// List tells the backups that are there, oldest first, and the ids of those that
// were interrupted.
func List(ctx context.Context, from Place) (complete []Entry, interrupted []string, err error) {
	names, err := ids(ctx, from, manifestPrefix)
	if err != nil {
		return nil, nil, err
	}
	for _, id := range names {
		m, err := load(ctx, from, manifestPrefix+id+manifestSuffix)
		complete = append(complete, Entry{id, m, err})
	}
	partial, err := ids(ctx, from, partialPrefix)
	if err != nil {
		return nil, nil, err
	}
	for _, id := range partial {
		if !slices.Contains(names, id) {
			interrupted = append(interrupted, id)
		}
	}
	return complete, interrupted, nil
}

// Load reads a backup's manifest; "" is the newest. ErrNotFound if it is not there.
func Load(ctx context.Context, from Place, id string) (*Manifest, error) {
	names, err := ids(ctx, from, manifestPrefix)
	if err != nil {
		return nil, err
	}
	if id == "" && len(names) > 0 {
		id = names[len(names)-1]
	}
	m, err := load(ctx, from, manifestPrefix+id+manifestSuffix)
	switch {
	case errors.Is(err, ErrNotFound) && id == "":
		return nil, fmt.Errorf("%w: the location contains no backups", ErrNotFound)
	case errors.Is(err, ErrNotFound):
		return nil, fmt.Errorf("%w: backup %s does not exist", ErrNotFound, id)
	}
	return m, err
}

// Verify reads every piece of a backup and returns an error for each one that is
// missing or fails its checksum. It does not look at what the rows mean;
// restore.Verify does.
func Verify(ctx context.Context, from Place, m *Manifest, progress func(done, total int64)) error {
	var pieces []Piece
	m.each(func(p Piece) { pieces = append(pieces, p) })
	total, done := m.Bytes(), int64(0)
	var errs []error
	for _, p := range pieces {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := ReadPiece(ctx, from, p, func(_, _ []byte) error { return nil }); err != nil {
			errs = append(errs, err)
		}
		done += p.Bytes
		if progress != nil {
			progress(done, total)
		}
	}
	return errors.Join(errs...)
}
