package s3store

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/aws/s3folder"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// The private area holds the cluster's own objects. It is a bucket with a reserved name, or a folder whose
// name no served bucket can have.
const (
	privateBucketPrefix = "runnel-private-"
	privateFolder       = ".runnel/"

	uploadsFolder = "uploads/"
	partsFolder   = "parts/"
	gapsFolder    = "gaps/" // marks completed uploads whose part numbers had gaps
	resultsFolder = "results/"
	probesFolder  = "probes/"
)

const (
	uploadExpiry = 7 * 24 * time.Hour // after the last part
	resultExpiry = 24 * time.Hour
	orphanAge    = time.Hour // by which no call is still using an object
)

// existingPrivate returns the private area, for a caller that can do without it if it does not exist yet.
func (s *Store) existingPrivate() *Bucket { return s.privateOf(s.cfg.Cluster()) }

// privateOf returns the private area of a cluster. Its requests are retried, and do not wait for clients' transfers.
func (s *Store) privateOf(cluster string) *Bucket {
	b := &Bucket{store: s, client: s.background, isPrivate: true, at: s3folder.Folder{Bucket: s.root.Bucket, Prefix: s.root.Prefix + privateFolder}}
	if s.RealBuckets() {
		b.name = privateBucketPrefix + cluster
		b.at = s.folder(b.name)
	}
	return b
}

// privateError keeps a client from taking the absence of the private area for that of its own bucket.
func (s *Store) privateError(err error) error {
	if !errors.Is(err, store.ErrNoBucket) {
		return err
	}
	s.privateExists.Store(false)
	return s.unavailable(err, "its bucket "+s.existingPrivate().at.Bucket+" does not exist")
}

// private returns the private area, and creates it if necessary.
func (s *Store) private(ctx context.Context) (*Bucket, error) {
	b := s.existingPrivate()
	if !s.RealBuckets() || s.privateExists.Load() {
		return b, nil
	}
	if err := b.Create(ctx); isUnavailable(err) || ctx.Err() != nil {
		return nil, err
	} else if err != nil && !errors.Is(err, ErrExists) {
		return nil, s.unavailable(err, "the node cannot create its private bucket "+b.name+"; create it, or allow the node to")
	}
	s.privateExists.Store(true)
	return b, nil
}

func isMissing(err error) bool {
	return errors.Is(err, store.ErrNoKey) || errors.Is(err, store.ErrNoBucket)
}

func ifPresent(err error) error {
	if isMissing(err) {
		return nil
	}
	return err
}

// notePart records a part's checksum, which not every store keeps, and which upload of the part is the latest.
// The record is the name of an empty object, so that one listing returns a thousand.
func (s *Store) notePart(ctx context.Context, upload string, p store.Part) error {
	name := fmt.Sprintf("%s.%016x.%s.%x", partID(p), time.Now().UnixNano(), p.Algorithm, p.Checksum)
	return s.existingPrivate().putBytes(ctx, partsFolder+upload+"/"+name, nil)
}

func partID(p store.Part) string {
	return fmt.Sprintf("%d-%x", p.Number, p.ETag[:min(len(p.ETag), 16)])
}

// notedParts returns the latest of the stored parts that notePart has recorded, with their checksums.
func (s *Store) notedParts(ctx context.Context, upload string, stored []store.Part) (map[int]store.Part, error) {
	byID := map[string]store.Part{}
	for _, p := range stored {
		byID[partID(p)] = p
	}
	folder, parts, times := partsFolder+upload+"/", map[int]store.Part{}, map[int]string{}
	for o, err := range s.existingPrivate().each(ctx, folder) {
		if err != nil {
			return nil, err
		}
		fields := strings.Split(o.Key[len(folder):], ".")
		if p, ok := byID[fields[0]]; ok && len(fields) == 4 && fields[1] > times[p.Number] {
			sum, _ := hex.DecodeString(fields[3]) // a malformed checksum matches nothing
			p.Algorithm, p.Checksum = fields[2], string(sum)
			parts[p.Number], times[p.Number] = p, fields[1]
		}
	}
	return parts, nil
}

// PutResult stores the result of a query for a day.
func (s *Store) PutResult(ctx context.Context, name string, content *io.SectionReader) error {
	b, err := s.private(ctx)
	if err == nil {
		_, err = b.Put(ctx, resultsFolder+name, store.Body{Reader: content, Size: content.Size()}, store.Attributes{}, store.Condition{})
	}
	return err
}

// OpenResult reads what PutResult has stored, from an offset before its end.
func (s *Store) OpenResult(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	o, err := s.existingPrivate().Open(ctx, backend.Ref{Key: resultsFolder + name}, backend.Hint{Content: true, Range: fmt.Sprintf("bytes=%d-", offset)})
	if err != nil {
		return nil, err
	}
	return o.ReadCloser(backend.Span{Offset: offset, Length: max(o.Size-offset, 0)})
}

// removeIf deletes the objects below a prefix that satisfy a condition.
func (b *Bucket) removeIf(ctx context.Context, prefix string, condition func(store.Info) bool) error {
	var batch []backend.Deletion
	flush := func() (err error) {
		for _, d := range b.Delete(ctx, batch...) {
			if d.Err != nil {
				err = d.Err
			}
		}
		batch = batch[:0]
		return err
	}
	for o, err := range b.each(ctx, prefix) {
		if err == nil && len(batch) == maxPage {
			err = flush()
		}
		if err != nil {
			return ifPresent(err)
		}
		if condition(o) {
			batch = append(batch, backend.Deletion{Ref: backend.Ref{Key: o.Key}})
		}
	}
	return flush()
}

// Sweep removes expired query results, uploads that have been idle for seven days, and what crashes have left
// in the private area. It is safe to run on several nodes at once.
func (s *Store) Sweep(ctx context.Context, now time.Time) error {
	private := s.existingPrivate()
	olderThan := func(age time.Duration) func(store.Info) bool {
		return func(o store.Info) bool { return now.Sub(o.Modified) > age }
	}
	if err := private.removeIf(ctx, resultsFolder, olderThan(resultExpiry)); err != nil {
		return err
	}
	active := map[string]bool{}
	var failure error // of one upload, which must not keep the others from expiring
	for o, err := range private.each(ctx, uploadsFolder) {
		if err != nil {
			return ifPresent(err)
		}
		name, id, _ := strings.Cut(o.Key[len(uploadsFolder):], "/")
		if active[id] = true; olderThan(uploadExpiry)(o) {
			if err := s.Bucket(name).abortIfIdle(ctx, store.Upload{ID: id}, now); err != nil {
				failure = err
			}
		}
	}
	return errors.Join(failure, private.removeIf(ctx, probesFolder, olderThan(orphanAge)), private.removeIf(ctx, partsFolder, func(o store.Info) bool {
		id, _, _ := strings.Cut(o.Key[len(partsFolder):], "/")
		return !active[id] && olderThan(orphanAge)(o)
	}))
}

func (b *Bucket) abortIfIdle(ctx context.Context, u store.Upload, now time.Time) error {
	parts, _, err := b.Parts(ctx, u, 0, store.MaxParts)
	if errors.Is(err, store.ErrNoUpload) || isMissing(err) {
		return b.forget(ctx, u.ID)
	} else if err != nil {
		return err
	}
	for _, p := range parts {
		if now.Sub(p.Modified) <= uploadExpiry {
			return nil
		}
	}
	return b.Abort(ctx, u)
}
