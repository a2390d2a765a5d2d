//go:build faults

package tier

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const bucket, prefix = "history", "runnel/"

// store is a bucket in SeaweedFS. Nodes reach it through a proxy that can drop their connections.
type store struct {
	location string
	direct   *s3.Client
	down     atomic.Bool
	onPut    atomic.Pointer[func()] // runs before the response to a PUT is passed on

	// A deposed leader's upload can finish after its successor has deleted the name. The cluster
	// deletes such a late object again an hour later, which this test cannot wait for.
	deleted, late sync.Map // sets of names
}

func startStore(t *testing.T) *store {
	endpoint := deliverytest.SeaweedFS(t)
	s := &store{direct: deliverytest.ClientOf(endpoint)}
	testenv.Within(t, timeout, "SeaweedFS stores objects", func() error {
		_, _ = s.direct.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new(bucket)}) // an earlier attempt may have
		_, err := s.direct.PutObject(t.Context(), &s3.PutObjectInput{Bucket: new(bucket), Key: new("ready"), Body: strings.NewReader("x")})
		return err
	})
	target, err := url.Parse(endpoint)
	check(t, err)
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.ErrorLog = log.New(io.Discard, "", 0)
	forward.ModifyResponse = func(r *http.Response) error {
		if f := s.onPut.Load(); f != nil && r.Request.Method == http.MethodPut {
			(*f)()
		}
		return nil
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.down.Load() {
			panic(http.ErrAbortHandler)
		}
		name := strings.TrimPrefix(r.URL.Path, "/"+bucket+"/"+prefix)
		if r.Method == http.MethodDelete {
			s.deleted.Store(name, true)
		} else if r.Method == http.MethodPut || r.Method == http.MethodPost {
			defer func() {
				if _, deleted := s.deleted.Load(name); deleted {
					s.late.Store(name, true)
				}
			}()
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	s.location = "s3://" + bucket + "/" + prefix + "?region=us-east-1&endpoint=" + proxy.URL
	return s
}

// holdUploads withholds the responses to uploads until release is called or the test ends.
func (s *store) holdUploads(t *testing.T) (stored func() bool, release func()) {
	ctx, release := context.WithCancel(t.Context())
	var seen atomic.Bool
	s.onPut.Store(new(func() {
		seen.Store(true)
		<-ctx.Done()
	}))
	return seen.Load, release
}

// objects returns the sizes of a cluster's objects by name, except late ones.
func (s *store) objects(t *testing.T, cluster string) map[string]int64 {
	t.Helper()
	sizes := map[string]int64{}
	pages := s3.NewListObjectsV2Paginator(s.direct, &s3.ListObjectsV2Input{Bucket: new(bucket), Prefix: new(prefix + cluster + "/")})
	for pages.HasMorePages() {
		page, err := pages.NextPage(t.Context())
		check(t, err)
		for _, o := range page.Contents {
			name := strings.TrimPrefix(*o.Key, prefix)
			if _, late := s.late.Load(name); !late {
				sizes[name] = *o.Size
			}
		}
	}
	return sizes
}

// get returns nil if the object does not exist.
func (s *store) get(t *testing.T, name string) []byte {
	t.Helper()
	out, err := s.direct.GetObject(t.Context(), &s3.GetObjectInput{Bucket: new(bucket), Key: new(prefix + name)})
	if _, gone := errors.AsType[*types.NoSuchKey](err); gone {
		return nil
	}
	check(t, err)
	defer out.Body.Close()
	data, err := io.ReadAll(out.Body)
	check(t, err)
	return data
}

// set replaces an object, or removes it if data is nil.
func (s *store) set(t *testing.T, name string, data []byte) {
	t.Helper()
	var err error
	if data == nil {
		_, err = s.direct.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: new(bucket), Key: new(prefix + name)})
	} else {
		_, err = s.direct.PutObject(t.Context(), &s3.PutObjectInput{Bucket: new(bucket), Key: new(prefix + name), Body: bytes.NewReader(data)})
	}
	check(t, err)
}
