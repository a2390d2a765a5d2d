package s3store

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/s3"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// ForDelivery returns a bucket as delivery uses it. Each request fails unless check succeeds.
func (s *Store) ForDelivery(name, kmsKey string, check func(context.Context) error) destination.Store {
	return s.checked(name, kmsKey, func(ctx context.Context, parameters any) error {
		escapeNewKey(parameters)
		return check(ctx)
	})
}

// ForQueries is ForDelivery for a caller that must find what it has written under the same key. It rejects
// a key that cannot be served, also in a listing.
func (s *Store) ForQueries(name string, check func(context.Context) error) destination.Browser {
	objects, _ := destination.AsBrowser(s.checked(name, "", func(ctx context.Context, _ any) error { return check(ctx) })) // S3 always is one
	return browser{objects, &Bucket{store: s, client: s.background, name: name, at: s.folder(name), strict: true}}
}

// checked returns a bucket that calls before with the input of each request.
func (s *Store) checked(name, kmsKey string, before func(ctx context.Context, parameters any) error) destination.Store {
	b := &Bucket{store: s, client: s.background, name: name, at: s.folder(name)}
	client := awss3.New(s.background.Options(), func(o *awss3.Options) {
		o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
			return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("CheckServed", func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (out middleware.InitializeOutput, m middleware.Metadata, err error) {
				if err := before(ctx, in.Parameters); err != nil {
					return out, m, err
				}
				if key := newKey(in.Parameters); key != nil {
					var done func(bool)
					if done, err = b.beginWrite(ctx, strings.TrimPrefix(*key, b.at.Prefix)); err != nil {
						return out, m, err
					}
					defer func() { done(err != nil && hasUnansweredAttempt(m)) }()
				}
				return next.HandleInitialize(ctx, in)
			}), middleware.Before)
		})
	})
	objects := s3.New(client, b.at.Bucket, kmsKey)
	if b.at.Prefix == "" {
		return objects
	}
	return destination.Under(objects, strings.TrimSuffix(b.at.Prefix, "/"))
}

// hasUnansweredAttempt reports whether the store failed to respond to any of the SDK's attempts at a request.
func hasUnansweredAttempt(m middleware.Metadata) bool {
	attempts, _ := retry.GetAttemptResults(m)
	return slices.ContainsFunc(attempts.Results, func(a retry.AttemptResult) bool { return isUnanswered(a.Err) })
}

// newKey returns the key of a request that begins or completes an object, or nil.
func newKey(parameters any) *string {
	switch in := parameters.(type) {
	case *awss3.PutObjectInput:
		return in.Key
	case *awss3.CreateMultipartUploadInput:
		return in.Key
	case *awss3.CompleteMultipartUploadInput:
		return in.Key
	}
	return nil
}

// browser replaces the listing of package s3, which can be incomplete in SeaweedFS.
type browser struct {
	destination.Browser
	bucket *Bucket
}

func (b browser) Entries(ctx context.Context, prefix string, shallow bool) iter.Seq2[destination.Entry, error] {
	return func(yield func(destination.Entry, error) bool) {
		q := store.Query{Prefix: prefix}
		if shallow {
			q.Delimiter = "/"
		}
		for o, err := range b.bucket.entries(ctx, q) {
			if !yield(destination.Entry{Name: o.Key, Size: o.Size, Modified: o.Modified}, err) {
				return
			}
		}
	}
}

// keyEscapes replaces what checkPath rejects, with the escapes that Hive decodes in partition values.
var keyEscapes = strings.NewReplacer(`\`, "%5C", "\uFFFE", "%EF%BF%BE", "\uFFFF", "%EF%BF%BF", "/.uploads/", "/%2Euploads/", ".versions/", "%2Eversions/")

// escapeNewKey makes the key of a write acceptable. Delivery takes parts of keys from records, and a rejected
// key would hold up all later records. Escaping an escaped key changes nothing.
func escapeNewKey(parameters any) {
	escape := func(key *string) *string {
		escaped := keyEscapes.Replace(keyEscapes.Replace("/" + *key + "/")) // adjacent folders share a slash
		escaped = escaped[1 : len(escaped)-1]
		return &escaped
	}
	switch in := parameters.(type) {
	case *awss3.PutObjectInput:
		in.Key = escape(in.Key)
	case *awss3.CreateMultipartUploadInput:
		in.Key = escape(in.Key)
	case *awss3.UploadPartInput:
		in.Key = escape(in.Key)
	case *awss3.CompleteMultipartUploadInput:
		in.Key = escape(in.Key)
	case *awss3.AbortMultipartUploadInput:
		in.Key = escape(in.Key)
	}
}
