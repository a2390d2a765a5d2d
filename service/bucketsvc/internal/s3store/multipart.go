package s3store

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

const (
	manifestVersion = 1
	maxUploads      = 10000 // in progress, per bucket
)

var uploadID = regexp.MustCompile(`^[0-9a-f]{16}[A-Z2-7]{26,64}$`)

// manifest is what the store does not remember of an upload: its checksum algorithm, and the headers by which
// policies judge its parts. An upload exists as long as its manifest does.
type manifest struct {
	Version int    `json:"v"`
	StoreID string `json:"storeId"`
	store.Upload
}

func (b *Bucket) manifestKey(id string) string { return uploadsFolder + b.name + "/" + id }

// CreateUpload implements backend.Bucket.
func (b *Bucket) CreateUpload(ctx context.Context, u store.Upload) (store.Upload, error) {
	key, err := b.key(u.Key)
	if err != nil {
		return u, err
	}
	private, err := b.store.private(ctx)
	if err != nil {
		return u, err
	}
	if ids, err := b.uploadIDs(ctx); err != nil || len(ids) >= maxUploads {
		return u, cmp.Or(err, store.ErrUploadLimit)
	}
	u.Initiated = time.Now().UTC()
	u.ID = fmt.Sprintf("%016x%s", u.Initiated.UnixNano(), rand.Text())
	headers, err := b.writeHeaders(ctx, store.Info{Attributes: u.Attributes, UploadID: u.ID})
	if err != nil {
		return u, err
	}
	out, err := b.client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &b.at.Bucket, Key: key}, withHeaders(headers))
	if err != nil {
		return u, b.translate(err)
	}
	data, err := json.Marshal(manifest{manifestVersion, aws.ToString(out.UploadId), u})
	if err != nil {
		return u, err
	}
	return u, b.store.privateError(private.putBytes(ctx, b.manifestKey(u.ID), data))
}

func (b *Bucket) manifest(ctx context.Context, id string) (m manifest, err error) {
	if !uploadID.MatchString(id) {
		return m, store.ErrNoUpload
	}
	data, err := b.store.existingPrivate().getBytes(ctx, backend.Ref{Key: b.manifestKey(id)})
	if isMissing(err) || err == nil && (json.Unmarshal(data, &m) != nil || m.Version != manifestVersion) {
		err = store.ErrNoUpload
	}
	m.ID = id
	return m, err
}

// target returns the real key and the store's ID of an upload.
func (b *Bucket) target(ctx context.Context, u store.Upload) (key, id *string, err error) {
	m, err := b.manifest(ctx, u.ID)
	if err != nil {
		return nil, nil, err
	}
	key, err = b.key(m.Key)
	return key, &m.StoreID, err
}

// Upload implements backend.Bucket.
func (b *Bucket) Upload(ctx context.Context, key, id string) (store.Upload, error) {
	m, err := b.manifest(ctx, id)
	if err == nil && m.Key != key {
		return store.Upload{}, store.ErrNoUpload
	}
	return m.Upload, err
}

func (b *Bucket) uploadIDs(ctx context.Context) (ids []string, _ error) {
	folder := b.manifestKey("")
	for o, err := range b.store.existingPrivate().each(ctx, folder) {
		if err != nil {
			return nil, ifPresent(err)
		}
		ids = append(ids, o.Key[len(folder):])
	}
	return ids, nil
}

// Uploads implements backend.Bucket.
func (b *Bucket) Uploads(ctx context.Context) ([]store.Upload, error) {
	ids, err := b.uploadIDs(ctx)
	if err != nil {
		return nil, err
	}
	all := make([]store.Upload, len(ids))
	err = forEach(ctx, len(ids), func(ctx context.Context, i int) error {
		m, err := b.manifest(ctx, ids[i])
		if errors.Is(err, store.ErrNoUpload) {
			return nil
		}
		all[i], all[i].Attributes = m.Upload, store.Attributes{}
		return err
	})
	all = slices.DeleteFunc(all, func(u store.Upload) bool { return u.ID == "" })
	slices.SortFunc(all, func(a, b store.Upload) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.ID, b.ID)) })
	return all, err
}

// PutPart implements backend.Bucket.
func (b *Bucket) PutPart(ctx context.Context, u store.Upload, number int, body store.Body) (p store.Part, err error) {
	in := &s3.UploadPartInput{Bucket: &b.at.Bucket, PartNumber: aws.Int32(int32(number)), ContentLength: &body.Size}
	if in.Key, in.UploadId, err = b.target(ctx, u); err != nil {
		return p, err
	}
	body.Algorithm = cmp.Or(u.Algorithm, body.Algorithm)
	content, _, err := b.newUpload(body)
	if err != nil {
		return p, err
	}
	in.Body = content.body()
	out, err := b.client.UploadPart(ctx, in, streamed)
	if p.Digest, err = content.finish(b.translate(err)); err != nil {
		return p, err
	}
	p.Number, p.Size, p.ETag, p.Modified = number, body.Size, unquote(out.ETag), storeTime(out.ResultMetadata)
	return p, b.store.notePart(ctx, u.ID, p)
}

// storedParts returns the parts in the store. SeaweedFS also lists those that were replaced.
func (b *Bucket) storedParts(ctx context.Context, key, id *string) (all []store.Part, _ error) {
	in := &s3.ListPartsInput{Bucket: &b.at.Bucket, Key: key, UploadId: id}
	for after := 0; ; in.PartNumberMarker = aws.String(strconv.Itoa(after)) {
		out, err := b.client.ListParts(ctx, in)
		if err != nil {
			return nil, b.translate(err)
		}
		before := after
		for _, p := range out.Parts {
			part := store.Part{Number: int(aws.ToInt32(p.PartNumber)), Size: aws.ToInt64(p.Size), Modified: aws.ToTime(p.LastModified)}
			part.ETag, after = unquote(p.ETag), max(after, part.Number)
			all = append(all, part)
		}
		if !aws.ToBool(out.IsTruncated) {
			return all, nil
		} else if after == before {
			return nil, b.store.unavailable(errNoProgress, errNoProgress.Error())
		}
	}
}

// allParts returns the acknowledged parts of an upload by number.
func (b *Bucket) allParts(ctx context.Context, u store.Upload, key, id *string) (map[int]store.Part, error) {
	parts, err := b.storedParts(ctx, key, id)
	if err != nil {
		return nil, err
	}
	return b.store.notedParts(ctx, u.ID, parts)
}

// Parts implements backend.Bucket.
func (b *Bucket) Parts(ctx context.Context, u store.Upload, after, limit int) (parts []store.Part, more bool, err error) {
	key, id, err := b.target(ctx, u)
	if err != nil {
		return nil, false, err
	}
	all, err := b.allParts(ctx, u, key, id)
	for _, p := range all {
		if p.Number > after {
			parts = append(parts, p)
		}
	}
	slices.SortFunc(parts, func(a, b store.Part) int { return a.Number - b.Number })
	return parts[:min(limit, len(parts))], len(parts) > limit, err
}

// Complete implements backend.Bucket. A call whose upload is gone succeeds if the object came from that
// upload, because clients retry when a response is lost.
func (b *Bucket) Complete(ctx context.Context, key, id string, c store.Completion) (backend.Info, error) {
	info, err := b.complete(ctx, key, id, c)
	if uploadID.MatchString(id) && (errors.Is(err, store.ErrNoUpload) || errors.Is(err, errNoParts)) {
		if o, failed := b.head(ctx, key, ""); failed == nil && o.UploadID == id {
			return o, nil
		}
	}
	if err != nil {
		return backend.Info{}, err
	}
	_ = b.forget(context.WithoutCancel(ctx), id) // the object is stored, and Sweep tries again
	return info, nil
}

// errNoParts is what SeaweedFS gives in place of store.ErrNoUpload after a completion.
var errNoParts = fmt.Errorf("%w (the upload has no parts)", store.ErrInvalidPart)

func (b *Bucket) complete(ctx context.Context, key, id string, c store.Completion) (info backend.Info, err error) {
	u, err := b.Upload(ctx, key, id)
	if err != nil {
		return info, err
	}
	in := &s3.CompleteMultipartUploadInput{Bucket: &b.at.Bucket, MultipartUpload: &types.CompletedMultipartUpload{}}
	if in.Key, in.UploadId, err = b.target(ctx, u); err != nil {
		return info, err
	}
	stored, err := b.allParts(ctx, u, in.Key, in.UploadId)
	if err != nil || len(stored) == 0 {
		return info, cmp.Or(err, errNoParts)
	}
	if info.Info, _, err = c.Describe(u, func(number int) (store.Part, error) { return stored[number], nil }); err != nil {
		return info, err
	}
	if in.IfMatch, in.IfNoneMatch, err = b.conditions(ctx, conditionalComplete, key, c.Condition); err != nil {
		return info, err
	}
	for _, p := range c.Parts {
		in.MultipartUpload.Parts = append(in.MultipartUpload.Parts, types.CompletedPart{PartNumber: aws.Int32(int32(p.Number)), ETag: aws.String(`"` + p.ETag + `"`)})
	}
	done, err := b.beginWrite(ctx, key)
	if err != nil {
		return info, err
	}
	var mayComplete bool
	defer func() { done(mayComplete) }()
	if n := len(c.Parts); n > 0 && c.Parts[n-1].Number != n {
		if err := b.store.existingPrivate().putBytes(ctx, gapsFolder+id, nil); err != nil {
			return info, err
		}
	}
	out, err := b.client.CompleteMultipartUpload(ctx, in)
	if err != nil {
		mayComplete = isUnanswered(err)
		return info, b.translateWrite(ctx, key, in.IfMatch, err)
	}
	info.ETag, info.Version = unquote(out.ETag), b.version(out.VersionId)
	return info, nil
}

// Abort implements backend.Bucket.
func (b *Bucket) Abort(ctx context.Context, u store.Upload) error {
	key, id, err := b.target(ctx, u)
	if err != nil {
		return err
	}
	if _, err = b.client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &b.at.Bucket, Key: key, UploadId: id}); err != nil && !isNotFound(err) {
		return b.translate(err)
	}
	return b.forget(ctx, u.ID)
}

// forget removes an upload's manifest and the checksums of its parts.
func (b *Bucket) forget(ctx context.Context, id string) error {
	private := b.store.existingPrivate()
	if err := private.delete(ctx, backend.Deletion{Ref: backend.Ref{Key: b.manifestKey(id)}}).Err; err != nil {
		return err
	}
	return private.removeIf(ctx, partsFolder+id+"/", func(store.Info) bool { return true })
}
