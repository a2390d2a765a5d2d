package s3

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
)

func TestStore(t *testing.T) {
	deliverytest.Store(t, func(t *testing.T) (destination.Store, deliverytest.Place) {
		b := deliverytest.NewBucket(t)
		return New(b.Client(), "bucket", ""), b
	})
}

func TestServerWithoutConditions(t *testing.T) {
	deliverytest.Store(t, func(t *testing.T) (destination.Store, deliverytest.Place) {
		b := deliverytest.NewBucket(t)
		b.Unconditional = true
		return New(b.Client(), "bucket", ""), b
	})
}

// Objects appear once, whichever answer is lost.
func TestLostAnswers(t *testing.T) {
	for _, size := range []int{1000, 3 * partBytes} {
		b := deliverytest.NewBucket(t)
		s := New(b.Client(), "bucket", "")
		o, content := deliverytest.Content("once", size)
		failed := 0
		var left atomic.Int64 // requests until the one whose answer is lost
		b.Fail = func(*http.Request) int {
			if left.Add(-1) == 0 {
				return http.StatusOK
			}
			return 0
		}
		for lost := int64(1); ; lost++ {
			left.Store(lost)
			if err := s.Put(t.Context(), o); err != nil {
				failed++
			}
			if left.Load() > 0 {
				break
			}
		}
		if failed == 0 || b.Writes("once") != 1 || string(b.Objects(t)["once"]) != string(content) {
			t.Errorf("%d bytes: %d puts failed, the object appeared %d times", size, failed, b.Writes("once"))
		}
	}
}

// What was refused may come under another name, and nothing else may.
func TestErrors(t *testing.T) {
	b := deliverytest.NewBucket(t)
	o, _ := deliverytest.Content("object", 10)
	var refused *destination.Error
	for _, status := range []int{301, 403, 404, 409, 429, 500, 503} {
		b.Fail = func(*http.Request) int { return status }
		if err := New(b.Client(), "bucket", "").Put(t.Context(), o); err == nil || !strings.Contains(err.Error(), "s3://bucket/object") {
			t.Errorf("answer %d: %v", status, err)
		} else if definite := status == 301 || status == 403 || status == 404; errors.As(err, &refused) != definite {
			t.Errorf("answer %d is a refusal: %v", status, !definite)
		}
	}
	b.Fail = nil
	if err := New(b.Client(), "other", "").Put(t.Context(), o); !errors.As(err, &refused) {
		t.Errorf("a bucket that is not there: %v", err)
	}
	b.Fail = func(r *http.Request) int { // the upload is not there when it is to be completed
		if id := r.URL.Query().Get("uploadId"); id != "" && r.Method == http.MethodPost {
			if _, err := b.Client().AbortMultipartUpload(t.Context(), &s3.AbortMultipartUploadInput{
				Bucket: aws.String("bucket"), Key: aws.String("large"), UploadId: &id,
			}); err != nil {
				t.Error(err)
			}
		}
		return 0
	}
	large, _ := deliverytest.Content("large", 2*partBytes)
	if err := New(b.Client(), "bucket", "").Put(t.Context(), large); err == nil || errors.As(err, &refused) {
		t.Errorf("an upload that may have been completed: %v", err)
	}
}

func TestEncryption(t *testing.T) {
	b := deliverytest.NewBucket(t)
	s := New(b.Client(), "bucket", "arn:aws:kms:us-east-1:000000000000:key/k")
	for name, size := range map[string]int{"small": 10, "large": 2 * partBytes} {
		o, _ := deliverytest.Content(name, size)
		if err := s.Put(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		h := b.Header(name)
		if h.Get("X-Amz-Server-Side-Encryption") != "aws:kms" || !strings.HasSuffix(h.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"), "key/k") {
			t.Errorf("%s object was sent with %v", name, h)
		}
	}
}

func TestTerms(t *testing.T) {
	b := deliverytest.NewBucket(t)
	s := destination.On(New(b.Client(), "bucket", ""), destination.Terms{Class: "GLACIER_IR", Owner: "111111111111"})
	for name, size := range map[string]int{"small": 10, "large": 2 * partBytes} {
		o, _ := deliverytest.Content(name, size)
		if err := s.Put(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		if h := b.Header(name); h.Get("X-Amz-Storage-Class") != "GLACIER_IR" || h.Get("X-Amz-Expected-Bucket-Owner") != "111111111111" {
			t.Errorf("%s object was sent with %v", name, h)
		}
	}
}

func TestGet(t *testing.T) {
	s := New(deliverytest.NewBucket(t).Client(), "bucket", "")
	deliverytest.Get(t, s)
}

func TestArchive(t *testing.T) {
	deliverytest.Archive(t, New(deliverytest.NewBucket(t).Client(), "bucket", ""))
}

// Google's S3-compatible API returns the error of an existing object for settings that forbid the upload.
func TestOtherFailedPreconditions(t *testing.T) {
	for message, exists := range map[string]bool{
		"At least one of the pre-conditions you specified did not hold":         true,
		"Request violates constraint 'constraints/gcp.restrictNonCmekServices'": false,
		"The operation requires that Uniform Bucket Level Access be enabled.":   false,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusPreconditionFailed)
			fmt.Fprintf(w, "<Error><Code>PreconditionFailed</Code><Message>%s</Message></Error>", message)
		}))
		client := s3.New(s3.Options{BaseEndpoint: &server.URL, Region: "auto", UsePathStyle: true, Credentials: aws.AnonymousCredentials{}})
		o, _ := deliverytest.Content("object", 10)
		if err := New(client, "bucket", "").Put(t.Context(), o); (err == nil) != exists {
			t.Errorf("%s: got %v", message, err)
		}
		server.Close()
	}
}
