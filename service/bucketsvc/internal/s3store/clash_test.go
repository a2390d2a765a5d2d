package s3store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

func respond(status int, body string) (*http.Response, error) {
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// emptyStore returns a store that shows no objects, and passes uploads of the key "a" to put.
func emptyStore(put clientFunc) *Store {
	s := &Store{cfg: Config{Logger: slog.New(slog.DiscardHandler)}}
	s.client = s3.New(s3.Options{
		Region: "us-east-1", BaseEndpoint: aws.String("http://store"), UsePathStyle: true, Retryer: aws.NopRetryer{},
		Credentials:                credentials.NewStaticCredentialsProvider("id", "secret", ""),
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		HTTPClient: clientFunc(func(r *http.Request) (*http.Response, error) {
			switch {
			case r.Method == http.MethodHead:
				return respond(http.StatusNotFound, "")
			case r.Method == http.MethodGet:
				return respond(http.StatusOK, "<ListBucketResult/>")
			case r.URL.Path == "/bucket/a":
				return put(r)
			}
			return respond(http.StatusOK, "")
		}),
	}, func(o *s3.Options) { o.APIOptions = append(o.APIOptions, s.explainFailures) })
	s.background = s3.New(s.client.Options(), func(o *s3.Options) { o.Retryer = retry.NewStandard() })
	return s
}

func putZeros(ctx context.Context, s *Store, key string, size int) error {
	body := store.Body{Reader: bytes.NewReader(make([]byte, size)), Size: int64(size)}
	_, err := s.Bucket("bucket").Put(ctx, key, body, store.Attributes{}, store.Condition{})
	return err
}

func delivered(ctx context.Context, s *Store) error {
	objects := s.ForDelivery("bucket", "", func(context.Context) error { return nil })
	return objects.Put(ctx, destination.Object{Name: "a", Write: func(io.Writer) error { return nil }})
}

func TestUnansweredWriteExcludesClashingKeys(t *testing.T) {
	small := func(ctx context.Context, s *Store) error { return putZeros(ctx, s, "a", 1) }
	large := func(ctx context.Context, s *Store) error { return putZeros(ctx, s, "a", 2*smallBody) }
	const whole, none = 1 << 20, 0
	for name, c := range map[string]struct {
		write    func(context.Context, *Store) error
		received int64 // bytes of the body
		status   int
		want     error
	}{
		"small upload":         {small, whole, none, store.ErrClash},
		"large upload":         {large, whole, none, store.ErrClash},
		"delivery":             {delivered, whole, none, store.ErrClash},
		"timeout of a proxy":   {large, whole, http.StatusGatewayTimeout, store.ErrClash},
		"incomplete upload":    {large, smallBody, none, nil},
		"rejected upload":      {large, whole, http.StatusForbidden, nil},
		"rejected delivery":    {delivered, whole, http.StatusForbidden, nil},
		"failure in the store": {small, whole, http.StatusInternalServerError, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := emptyStore(func(r *http.Request) (*http.Response, error) {
				if r.Body != nil {
					_, _ = io.CopyN(io.Discard, r.Body, c.received)
				}
				if c.status != none {
					return respond(c.status, "")
				}
				<-r.Context().Done()
				return nil, r.Context().Err()
			})
			var log strings.Builder
			s.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			impatient, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if c.write(impatient, s) == nil {
				t.Fatalf("%s succeeded", name)
			}
			if warned := strings.Contains(log.String(), "bucket=bucket key=a "); warned != (c.want != nil) {
				t.Errorf("%s: the log is %q", name, &log)
			}
			for _, wait := range []time.Duration{0, unansweredWriteTime - time.Second} {
				time.Sleep(wait)
				if err := putZeros(t.Context(), s, "a/b", 1); !errors.Is(err, c.want) {
					t.Errorf("%s: after %v, the clashing upload got %v, want %v", name, wait, err, c.want)
				}
			}
			time.Sleep(time.Second)
			if err := putZeros(t.Context(), s, "a/b", 1); err != nil {
				t.Errorf("%s: a later upload got %v", name, err)
			}
		})
	}
}

func TestRetryDoesNotHideAnUnansweredWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		statuses := []int{http.StatusGatewayTimeout, http.StatusForbidden}
		s := emptyStore(func(*http.Request) (*http.Response, error) {
			status := statuses[0]
			statuses = statuses[1:]
			return respond(status, "")
		})
		if err := delivered(t.Context(), s); err == nil || len(statuses) > 0 {
			t.Fatalf("error %v, with %d responses unused", err, len(statuses))
		}
		if err := putZeros(t.Context(), s, "a/b", 1); !errors.Is(err, store.ErrClash) {
			t.Errorf("the clashing upload got %v", err)
		}
	})
}
