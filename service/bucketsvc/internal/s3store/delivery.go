package s3store

import (
	"context"
	"iter"
	"strings"

	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/s3"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// ForDelivery returns a bucket as delivery and queries use it. Each request fails unless check succeeds.
func (s *Store) ForDelivery(name, kmsKey string, check func(context.Context) error) destination.Store {
	client := awss3.New(s.background.Options(), func(o *awss3.Options) {
		o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
			return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("CheckServed", func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (out middleware.InitializeOutput, m middleware.Metadata, err error) {
				if err := check(ctx); err != nil {
					return out, m, err
				}
				escapeNewKey(in.Parameters)
				return next.HandleInitialize(ctx, in)
			}), middleware.Before)
		})
	})
	at := s.folder(name)
	objects := s3.New(client, at.Bucket, kmsKey)
	if at.Prefix == "" {
		return objects
	}
	return destination.Under(objects, strings.TrimSuffix(at.Prefix, "/"))
}

// Browser gives objects, a result of ForDelivery for b, the listing of b, which is complete in every store.
func (b *Bucket) Browser(objects destination.Browser) destination.Browser { return browser{objects, b} }

type browser struct {
	destination.Browser
	bucket *Bucket
}

func (b browser) Entries(ctx context.Context, prefix string, shallow bool) iter.Seq2[destination.Entry, error] {
	return func(yield func(destination.Entry, error) bool) {
		q, background := store.Query{Prefix: prefix}, *b.bucket
		if background.client = b.bucket.store.background; shallow {
			q.Delimiter = "/"
		}
		for o, err := range background.entries(ctx, q) {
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
