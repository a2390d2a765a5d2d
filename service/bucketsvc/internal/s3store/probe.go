package s3store

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	// A verdict is kept for a while, because a store can be upgraded or reconfigured under a running node.
	// A negative one may also stem from a temporary failure.
	keepHonored    = time.Hour
	keepNotHonored = time.Minute
	probeTimeout   = time.Minute
)

// feature is something that a store may lack.
type feature struct {
	name    string
	without string // the consequence for users
	// try is given an existing object in the private area, and may change it. It reports whether the
	// store honors the feature, or returns an error if that could not be found out.
	try func(ctx context.Context, b *Bucket, key *string) (bool, error)
}

type verdict struct {
	honored bool
	until   time.Time
}

var (
	anyETag, wrongETag = aws.String("*"), aws.String(`"00000000000000000000000000000000"`)

	conditionalPut = &feature{"conditional uploads", "PutObject and CopyObject reject If-Match and If-None-Match", func(ctx context.Context, b *Bucket, key *string) (bool, error) {
		_, absent := b.client.PutObject(ctx, &s3.PutObjectInput{Bucket: &b.at.Bucket, Key: key, IfNoneMatch: anyETag})
		_, matching := b.client.PutObject(ctx, &s3.PutObjectInput{Bucket: &b.at.Bucket, Key: key, IfMatch: wrongETag})
		return b.failedConditions(absent, matching)
	}}
	conditionalComplete = &feature{"conditional multipart uploads", "CompleteMultipartUpload rejects If-Match and If-None-Match", func(ctx context.Context, b *Bucket, key *string) (bool, error) {
		return b.failedConditions(b.tryCompletion(ctx, key, nil, anyETag), b.tryCompletion(ctx, key, wrongETag, nil))
	}}
	conditionalDelete = &feature{"conditional deletions", "DeleteObject rejects If-Match, and expiry can delete an object that is being replaced", func(ctx context.Context, b *Bucket, key *string) (bool, error) {
		_, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.at.Bucket, Key: key, IfMatch: wrongETag})
		return b.failedConditions(err)
	}}
)

// failedConditions reports whether all requests have failed their condition.
func (b *Bucket) failedConditions(errs ...error) (bool, error) {
	for _, err := range errs {
		if err = b.translate(err); errors.Is(err, store.ErrPrecondition) {
			continue
		} else if errors.Is(err, backend.ErrUnsupported) || stream.CodeOf(err) == stream.CodeInvalidArgument {
			err = nil
		}
		return false, err
	}
	return true, nil
}

func (b *Bucket) tryCompletion(ctx context.Context, key, ifMatch, ifNoneMatch *string) error {
	bucket, number := &b.at.Bucket, aws.Int32(1)
	u, err := b.client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: key})
	if err != nil {
		return err
	}
	part, err := b.client.UploadPart(ctx, &s3.UploadPartInput{Bucket: bucket, Key: key, UploadId: u.UploadId, PartNumber: number, Body: strings.NewReader("x")})
	if err == nil {
		_, err = b.client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
			Bucket: bucket, Key: key, UploadId: u.UploadId, IfMatch: ifMatch, IfNoneMatch: ifNoneMatch,
			MultipartUpload: &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: number, ETag: part.ETag}}},
		})
	}
	if err != nil {
		_, _ = b.client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: bucket, Key: key, UploadId: u.UploadId}) // at worst, a part of one byte remains
	}
	return err
}

func encryption(algorithm, kmsKey string) *feature {
	name := strings.TrimSpace("encryption with " + algorithm + " " + kmsKey)
	return &feature{name, "asking for it needs --accept-unkept bucket-encryption", func(ctx context.Context, b *Bucket, key *string) (bool, error) {
		_, err := b.client.PutObject(ctx, &s3.PutObjectInput{
			Bucket: &b.at.Bucket, Key: key, Body: strings.NewReader("x"), ServerSideEncryption: types.ServerSideEncryption(algorithm), SSEKMSKeyId: optional(kmsKey),
		})
		// The store has just accepted a plain object, so a status 500 is SeaweedFS's way to say that it has no KMS.
		if status := statusOf(err); status == http.StatusInternalServerError || status != 0 && !isUnavailable(err) {
			return false, nil
		} else if err != nil {
			return false, b.translate(err)
		}
		// If its volume servers use TLS, SeaweedFS 4.18 stores encrypted objects but cannot return ranges of them.
		out, err := b.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &b.at.Bucket, Key: key, Range: aws.String("bytes=0-0")})
		if err != nil {
			return false, b.translate(err)
		}
		defer out.Body.Close()
		body, err := io.ReadAll(io.LimitReader(out.Body, 2))
		return err == nil && string(body) == "x" && string(out.ServerSideEncryption) == algorithm, nil
	}}
}

// require returns backend.ErrUnsupported unless the store honors f.
func (s *Store) require(ctx context.Context, f *feature) error {
	honored, err := s.honors(ctx, f)
	if err == nil && !honored {
		return s.unsupported(f.name)
	}
	return err
}

// honors returns a recent verdict on f, or probes it.
func (s *Store) honors(ctx context.Context, f *feature) (bool, error) {
	if v, ok := s.probes.Get(f.name); ok && time.Now().Before(v.until) {
		return v.honored, nil
	}
	honored, err, _ := s.probing.Do(f.name, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout) // other callers wait too
		defer cancel()
		return s.probe(ctx, f)
	})
	return honored.(bool), err
}

func (s *Store) probe(ctx context.Context, f *feature) (honored bool, err error) {
	b, err := s.private(ctx)
	if err != nil {
		return false, err
	}
	key := probesFolder + rand.Text()
	if err := b.putBytes(ctx, key, []byte("x")); err != nil {
		return false, s.privateError(err)
	}
	defer b.delete(ctx, backend.Deletion{Ref: backend.Ref{Key: key}}) // Sweep tries again
	if honored, err = f.try(ctx, b, aws.String(b.at.Prefix+key)); err == nil {
		keep := keepNotHonored
		if honored {
			keep = keepHonored
		}
		s.probes.Put(f.name, verdict{honored, time.Now().Add(keep)})
	}
	return honored, err
}

// Finding says whether the store has a feature.
type Finding struct {
	Name    string
	Lacking string // the consequence for users, or "" if the store has it
}

// Survey probes all features anew. After an error it returns those that it has probed. It mentions a KMS only
// if the store has one, because few do.
func (s *Store) Survey(ctx context.Context) (all []Finding, _ error) {
	kms := encryption("aws:kms", "")
	features := []*feature{
		conditionalPut, conditionalComplete, conditionalDelete, encryption("AES256", ""), kms,
		{"listings in byte order", `a listing of several pages can skip keys, and misleads "aws s3 sync --delete"`, tryOrder},
	}
	if s.RealBuckets() {
		features = append(features, &feature{"versioning", "enabling it needs --accept-unkept bucket-versioning", tryVersioning})
	}
	for _, f := range features {
		supported, err := s.probe(ctx, f)
		if err != nil {
			return all, err
		}
		if supported {
			all = append(all, Finding{Name: f.name})
		} else if f != kms {
			all = append(all, Finding{f.name, f.without})
		}
	}
	if s.isOldSeaweedFS() {
		all = append(all, Finding{"the fixes in SeaweedFS 4.53", oldSeaweedFSRisk})
	}
	return all, nil
}

// tryOrder lists a file and a folder whose order depends on whether the folder's slash counts.
func tryOrder(ctx context.Context, b *Bucket, key *string) (bool, error) {
	base := strings.TrimPrefix(*key, b.at.Prefix) + "-"
	defer func() { _ = b.removeIf(ctx, base, func(store.Info) bool { return true }) }() // Sweep tries again
	if err := cmp.Or(b.putBytes(ctx, base+"a/b", nil), b.putBytes(ctx, base+"a.b", nil)); err != nil {
		return false, err
	}
	page, err := b.List(ctx, store.Query{Prefix: base, Limit: 1})
	return len(page.Objects) == 1 && page.Objects[0].Key == base+"a.b", err
}

// tryVersioning needs a bucket of its own, because versioning cannot be turned off again.
func tryVersioning(ctx context.Context, private *Bucket, _ *string) (bool, error) {
	b := private.store.Bucket(private.name + "-" + strings.ToLower(rand.Text()[:8]))
	if err := b.Create(ctx); err != nil {
		return false, fmt.Errorf("create a bucket to try versioning: %w", err)
	}
	var versions []backend.Deletion
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
		defer cancel()
		b.Delete(ctx, versions...)
		_ = b.Remove(ctx) // at worst, a bucket with two bytes remains
	}()
	if enabled, err := b.SetVersioning(ctx, "Enabled"); !enabled {
		return false, err
	}
	for _, content := range []string{"1", "2"} {
		info, err := b.Put(ctx, "probe", bytesBody([]byte(content)), store.Attributes{}, store.Condition{})
		if err != nil {
			return false, err
		}
		versions = append(versions, backend.Deletion{Ref: backend.Ref{Key: info.Key, Version: info.Version}})
	}
	first, err := b.getBytes(ctx, versions[0].Ref)
	return string(first) == "1", err
}
