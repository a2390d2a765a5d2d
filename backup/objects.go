package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/stream"
)

// Object is the copy of an object in tiered storage whose records were on no node's disk.
type Object struct {
	Name       string `json:"name"` // in the original cluster's store
	Bytes      int64  `json:"bytes"`
	IndexBytes uint32 `json:"index_bytes"`
	Sum        uint32 `json:"sum"`
	// Pieces have one row each, with an empty key and the next PieceBytes of the object.
	Pieces []Piece `json:"pieces"`

	key      string    // identifies the object to the source
	enclosed *tier.Ref // set by As if the copy is an envelope
}

func (o Object) ref() tier.Ref {
	return tier.Ref{Name: o.Name, Bytes: o.Bytes, IndexBytes: o.IndexBytes, Sum: o.Sum}
}

// As reports whether o is a copy of the object that ref describes, under any name. A backup by an older
// client holds the object in an envelope, which the result's Verify and Reader remove.
func (o Object) As(ref tier.Ref) (Object, bool) {
	ref.Name, o.enclosed = o.Name, nil
	if o.ref() == ref {
		return o, true
	}
	o.enclosed = &ref
	return o, o.ref() == ref.Envelope()
}

// original describes the object without any envelope.
func (o Object) original() tier.Ref {
	if o.enclosed != nil {
		return *o.enclosed
	}
	return o.ref()
}

// objectSource is the part of Cluster that reads tiered storage.
type objectSource interface {
	objects(ctx context.Context, t Token, p Pin) ([]Object, error)
	objectPage(ctx context.Context, t Token, p Pin, o Object, offset int64) ([]byte, error)
}

func (t *taking) listObjects(ctx context.Context, p Pin) ([]Object, error) {
	if !p.hasObjects {
		return nil, nil
	}
	source, ok := t.from.(objectSource)
	if !ok {
		return nil, errors.New("to read tiered storage, the source must be or embed a backup.Cluster")
	}
	all, err := source.objects(ctx, t.token, p)
	for i := range all {
		o := &all[i]
		if e := o.ref().Envelope(); t.copied[o.ref()] == nil && t.copied[e] != nil {
			o.Bytes, o.IndexBytes, o.Sum = e.Bytes, e.IndexBytes, e.Sum // reuse an older client's copy
		}
		t.done.Total += o.Bytes
	}
	return all, err
}

// object returns the pieces of an object, and copies it unless an earlier backup has. A new copy
// is verified, because every later backup will rely on it.
func (t *taking) object(ctx context.Context, p Pin, o Object) ([]Piece, error) {
	if pieces, ok := t.copied[o.ref()]; ok {
		return pieces, nil
	}
	for offset := int64(0); offset < o.Bytes; offset += PieceBytes {
		part, err := t.objectPart(ctx, p, o, offset)
		if err != nil {
			return nil, err
		}
		piece, err := t.write(ctx, AppendRow(nil, nil, part))
		if err != nil {
			return nil, err
		}
		o.Pieces = append(o.Pieces, piece)
	}
	_, err := o.Verify(ctx, t.to)
	return o.Pieces, err
}

func (t *taking) objectPart(ctx context.Context, p Pin, o Object, offset int64) (part []byte, err error) {
	source, _ := t.from.(objectSource) // listObjects has checked it
	size := int(min(PieceBytes, o.Bytes-offset))
	for len(part) < size {
		t.renew(ctx)
		page, err := source.objectPage(ctx, t.token, p, o, offset+int64(len(part)))
		if err == nil && t.Pace != nil {
			err = t.Pace(ctx, len(page))
		}
		if err != nil {
			return nil, err
		}
		if len(page) == 0 {
			return nil, stream.Errorf(stream.CodeCorrupt, "tiered object %s is shorter than its %d bytes", o.Name, o.Bytes)
		}
		part = append(part, page...)
	}
	return part[:size], nil
}

// Verify checks the object's own checksums in its copy, and returns its number of records.
func (o Object) Verify(ctx context.Context, from Place) (records uint64, err error) {
	err = o.Scan(ctx, from, func(_ stream.ShardID, b stream.Block) error {
		records += uint64(b.Header().Count)
		return nil
	})
	return records, err
}

// Scan verifies the object's blocks and passes them to each, by shard and position. A block is valid
// only during the call.
func (o Object) Scan(ctx context.Context, from Place, each func(stream.ShardID, stream.Block) error) error {
	c := &objectCopy{Object: o, from: from}
	err := tier.Scan(ctx, c, o.original(), func(id stream.ShardID, b stream.Block, _ uint64) error { return each(id, b) })
	return cmp.Or(c.err, err) // err would describe a failure of the copy as an outage of tiered storage
}

// Runs returns the ranges of each shard's positions that the object holds. It reads only the index.
func (o Object) Runs(ctx context.Context, from Place) ([]tier.Run, error) {
	c := &objectCopy{Object: o, from: from}
	runs, err := tier.Runs(ctx, c, o.original())
	return runs, cmp.Or(c.err, err)
}

// Reader returns the object's bytes. It verifies each piece, and holds one at a time.
func (o Object) Reader(ctx context.Context, from Place) io.Reader {
	return &objectReader{ctx: ctx, of: &objectCopy{Object: o, from: from}, end: o.original().Bytes}
}

// objectCopy is a tier.Source for one object in a backup.
type objectCopy struct {
	Object

	from  Place
	part  []byte // of the piece that was read last
	index int64  // of that piece
	err   error  // the first failure
}

func (c *objectCopy) OpenRange(ctx context.Context, _ string, offset, length int64) (io.ReadCloser, error) {
	return io.NopCloser(&objectReader{ctx: ctx, of: c, offset: offset, end: min(offset+length, c.original().Bytes)}), nil
}

func (c *objectCopy) load(ctx context.Context, index int64) error {
	c.part, c.index = nil, index
	if index < int64(len(c.Pieces)) {
		if err := ReadPiece(ctx, c.from, c.Pieces[index], func(_, v []byte) error { c.part = v; return nil }); err != nil {
			return err
		}
	}
	if int64(len(c.part)) != min(PieceBytes, c.Bytes-index*PieceBytes) {
		return fmt.Errorf("%w: piece %d of object %s is not listed or has the wrong size", ErrDamaged, index, c.Name)
	}
	return ctx.Err()
}

type objectReader struct {
	ctx         context.Context
	of          *objectCopy
	offset, end int64
}

func (r *objectReader) Read(p []byte) (int, error) {
	if r.offset >= r.end {
		return 0, io.EOF
	}
	c := r.of
	at, contiguous := r.offset, r.end-r.offset
	if c.enclosed != nil {
		at, contiguous = tier.EnvelopeOffset(r.offset)
	}
	if index := at / PieceBytes; c.err == nil && (c.part == nil || c.index != index) {
		c.err = c.load(r.ctx, index)
	}
	if c.err != nil {
		return 0, c.err
	}
	n := copy(p[:min(int64(len(p)), r.end-r.offset, contiguous)], c.part[at%PieceBytes:])
	r.offset += int64(n)
	return n, nil
}
