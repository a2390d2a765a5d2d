package store

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"os"
	"strings"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/checksum"
)

// Completion says how an upload becomes an object.
type Completion struct {
	Parts []Part // each with Number and ETag, and optionally a Checksum to verify
	Condition
	// Algorithm and Checksum, if set, are verified against the whole object, as is Size if it is not nil.
	Algorithm, Checksum string
	Size                *int64
}

// Complete concatenates parts into an object and ends the upload. Repeating a call that has succeeded
// succeeds as long as the object is there, because clients retry when a response is lost.
func (b *Bucket) Complete(ctx context.Context, key, id string, c Completion) (Info, error) {
	info, err := b.complete(ctx, key, id, c)
	if err != nil {
		o, failed := b.Open(key)
		o.Close()
		if failed != nil || o.UploadID != id || o.ETag != c.etag() {
			return Info{}, err
		}
		if err := b.store.syncPath(b.dir, folderOf(key)); err != nil {
			return Info{}, err
		}
		info = o.Info
	}
	_ = b.Abort(context.WithoutCancel(ctx), Upload{ID: id}) // the object is stored, and the upload would expire
	return info, nil
}

func (b *Bucket) complete(ctx context.Context, key, id string, c Completion) (Info, error) {
	u, err := b.Upload(key, id)
	if err != nil {
		return Info{}, err
	}
	info, parts, err := c.Describe(u, func(number int) (part Part, err error) {
		err = b.withPart(u, number, func(p Part, _ *os.File) error { part = p; return nil })
		return part, err
	})
	if err = cmp.Or(err, b.precheck(key, c.Condition), b.store.checkSpace(info.Size)); err != nil {
		return Info{}, err
	}
	t, err := b.store.newTemp()
	if err != nil {
		return Info{}, err
	}
	defer t.close()
	for _, want := range parts {
		err := b.withPart(u, want.Number, func(p Part, file *os.File) error {
			if p.Digest != want.Digest { // it has been uploaded again
				return invalidPart(p.Number)
			}
			return t.copyFrom(ctx, file, p.Size)
		})
		if err != nil {
			return Info{}, err
		}
	}
	return b.publish(ctx, t, info, c.Condition)
}

// Describe verifies c, and returns the object that it makes of an upload, and the stored parts that it lists.
// stored returns the part with a number, or the zero Part if there is none.
func (c Completion) Describe(u Upload, stored func(number int) (Part, error)) (info Info, parts []Part, err error) {
	for i := 1; i < len(c.Parts); i++ {
		if c.Parts[i].Number <= c.Parts[i-1].Number {
			return info, nil, ErrPartOrder
		}
	}
	for i, want := range c.Parts {
		switch p, err := stored(want.Number); {
		case err != nil:
			return info, nil, err
		case p.ETag == "", p.ETag != want.ETag, want.Checksum != "" && want.Checksum != p.Checksum:
			return info, nil, invalidPart(want.Number)
		case p.Size < minPartSize && i < len(c.Parts)-1:
			return info, nil, fmt.Errorf("%w (part %d has %d bytes)", ErrPartTooSmall, p.Number, p.Size)
		default:
			parts = append(parts, p)
		}
	}
	info, err = describeParts(u, parts, c)
	return info, parts, err
}

// etag returns the ETag of the object that consists of c.Parts.
func (c Completion) etag() string {
	h := md5.New()
	for _, p := range c.Parts {
		sum, _ := hex.DecodeString(p.ETag) // a malformed ETag gives a result that matches nothing
		h.Write(sum)
	}
	return fmt.Sprintf("%x-%d", h.Sum(nil), len(c.Parts))
}

// describeParts returns the object that parts make, and verifies what c expects of it.
func describeParts(u Upload, parts []Part, c Completion) (Info, error) {
	if u.Algorithm == "" && c.Algorithm != "" { // the parts may have been sent with that checksum anyway
		u.Algorithm, u.FullObject = c.Algorithm, !strings.Contains(c.Checksum, "-")
	}
	info := Info{Key: u.Key, Attributes: u.Attributes, UploadID: u.ID, Digest: Digest{ETag: c.etag(), Algorithm: u.Algorithm}}
	sums := make([]checksum.Part, len(parts))
	for i, p := range parts {
		if u.Algorithm != "" && p.Algorithm != u.Algorithm {
			return info, invalidPart(p.Number)
		}
		if i == 0 || p.Size != parts[i-1].Size {
			info.Parts = append(info.Parts, PartRun{Size: p.Size})
		}
		info.Parts[len(info.Parts)-1].Count++
		info.Size += p.Size
		sums[i] = checksum.Part{Value: p.Checksum, Size: p.Size}
	}
	if u.FullObject && checksum.IsCRC(u.Algorithm) {
		info.Checksum = checksum.Combine(u.Algorithm, sums)
	} else if u.Algorithm != "" {
		info.Checksum = checksum.Composite(u.Algorithm, sums)
	}
	switch bare, _, _ := strings.Cut(info.Checksum, "-"); {
	case c.Algorithm != "" && (c.Algorithm != u.Algorithm || c.Checksum != info.Checksum && c.Checksum != bare):
		return info, fmt.Errorf("%w (%s)", ErrBadDigest, c.Algorithm)
	case c.Size != nil && *c.Size != info.Size:
		return info, fmt.Errorf("%w (the parts have %d bytes, not %d)", ErrInvalidPart, info.Size, *c.Size)
	}
	return info, nil
}
