package deliverytest

import (
	"bytes"
	"crypto/md5"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// The credentials that a Bucket knows.
const (
	BucketKey    = "AKIDEXAMPLE"
	BucketSecret = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"
)

// Bucket is as much of S3 as delivery uses, held strictly to its protocol.
type Bucket struct {
	// Fail, if set, is asked before each request is served: an answer of 300 or more is sent
	// in its place. One below 300 but not 0 has the request served and its answer lost.
	Fail func(r *http.Request) (status int)
	// Unconditional tells that If-None-Match is refused with 501, as old servers do.
	Unconditional bool

	server  *httptest.Server
	mu      sync.Mutex
	objects map[string][]byte
	headers map[string]http.Header
	writes  map[string]int // how often each object appeared
	uploads map[string]*multipart
	made    int
}

type multipart struct {
	key    string
	header http.Header
	parts  map[int][]byte
}

// NewBucket serves a bucket called "bucket" until the test ends.
func NewBucket(t *testing.T) *Bucket {
	t.Helper()
	b := &Bucket{objects: map[string][]byte{}, headers: map[string]http.Header{}, writes: map[string]int{}, uploads: map[string]*multipart{}}
	b.server = httptest.NewServer(b)
	t.Cleanup(b.server.Close)
	return b
}

// URL is the endpoint of the server.
func (b *Bucket) URL() string { return b.server.URL }

// Client is a client that tries every request once.
func (b *Bucket) Client() *s3.Client { return ClientOf(b.server.URL) }

// ClientOf is a client of a server that knows the key of a Bucket. It tries every request once.
func ClientOf(url string) *s3.Client {
	return s3.New(s3.Options{
		Region: "us-east-1", BaseEndpoint: aws.String(url), UsePathStyle: true, Retryer: aws.NopRetryer{},
		Credentials:                credentials.NewStaticCredentialsProvider(BucketKey, BucketSecret, ""),
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
	})
}

// Objects implements Place.
func (b *Bucket) Objects(*testing.T) map[string][]byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.objects)
}

// Leftovers implements Place: uploads that were neither completed nor aborted.
func (b *Bucket) Leftovers(*testing.T) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.uploads)
}

// Header is what an object was sent with.
func (b *Bucket) Header(key string) http.Header {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.headers[key]
}

// Writes is how often an object appeared or was written over.
func (b *Bucket) Writes(key string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.writes[key]
}

// ServeHTTP implements http.Handler.
func (b *Bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // cut off
	}
	lose := false
	if b.Fail != nil {
		if status := b.Fail(r); status >= 300 {
			refuse(w, status, "Planned")
			return
		} else if status != 0 {
			lose = true
		}
	}
	if problem := unsigned(r, body); problem != "" {
		refuse(w, http.StatusForbidden, problem)
		return
	}
	answer := httptest.NewRecorder()
	b.mu.Lock()
	b.serve(answer, r, body)
	b.mu.Unlock()
	if lose {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
	_, _ = w.Write(answer.Body.Bytes()) // the client may have gone
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, code)
}

func (b *Bucket) serve(w http.ResponseWriter, r *http.Request, body []byte) {
	key, ok := strings.CutPrefix(r.URL.Path, "/bucket/")
	q := r.URL.Query()
	switch {
	case q.Get("list-type") == "2" && (r.URL.Path == "/bucket" || r.URL.Path == "/bucket/"):
		b.list(w, q.Get("prefix"), max(q.Get("start-after"), q.Get("continuation-token")))
	case !ok || key == "":
		refuse(w, http.StatusNotFound, "NoSuchBucket")
	case b.Unconditional && r.Header.Get("If-None-Match") != "":
		refuse(w, http.StatusNotImplemented, "NotImplemented")
	case r.Method == http.MethodPost && q.Has("uploads"):
		b.made++
		id := strconv.Itoa(b.made)
		b.uploads[id] = &multipart{key: key, header: r.Header, parts: map[int][]byte{}}
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", id)
	case q.Has("uploadId"):
		b.multipart(w, r, key, body)
	case r.Method == http.MethodPut:
		b.put(w, r, key, r.Header, body)
	case r.Method == http.MethodDelete:
		delete(b.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodGet:
		content, there := b.objects[key]
		if !there {
			refuse(w, http.StatusNotFound, "NoSuchKey")
			return
		}
		_, _ = w.Write(content) // into memory
	default:
		refuse(w, http.StatusMethodNotAllowed, "MethodNotAllowed")
	}
}

// list has two names on a page, so that there are pages.
func (b *Bucket) list(w http.ResponseWriter, prefix, after string) {
	type object struct{ Key string }
	page := struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		Contents              []object
		IsTruncated           bool
		NextContinuationToken string `xml:",omitempty"`
	}{}
	for _, key := range slices.Sorted(maps.Keys(b.objects)) {
		if !strings.HasPrefix(key, prefix) || key <= after {
			continue
		}
		if len(page.Contents) == 2 {
			page.IsTruncated, page.NextContinuationToken = true, page.Contents[1].Key
			break
		}
		page.Contents = append(page.Contents, object{key})
	}
	_ = xml.NewEncoder(w).Encode(page) // into memory
}

func (b *Bucket) put(w http.ResponseWriter, r *http.Request, key string, header http.Header, body []byte) bool {
	if _, there := b.objects[key]; there && r.Header.Get("If-None-Match") == "*" {
		refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
		return false
	}
	b.objects[key], b.headers[key] = body, header
	b.writes[key]++
	w.Header().Set("ETag", etag(body))
	return true
}

func etag(b []byte) string { return fmt.Sprintf("%q", fmt.Sprintf("%x", md5.Sum(b))) }

func (b *Bucket) multipart(w http.ResponseWriter, r *http.Request, key string, body []byte) {
	id := r.URL.Query().Get("uploadId")
	m := b.uploads[id]
	switch {
	case m == nil || m.key != key:
		refuse(w, http.StatusNotFound, "NoSuchUpload")
	case r.Method == http.MethodPut:
		number, err := strconv.Atoi(r.URL.Query().Get("partNumber"))
		if err != nil || number < 1 || number > 10_000 {
			refuse(w, http.StatusBadRequest, "InvalidArgument")
			return
		}
		m.parts[number] = body
		w.Header().Set("ETag", etag(body))
	case r.Method == http.MethodDelete:
		delete(b.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPost:
		whole, problem := m.complete(body)
		if problem != "" {
			refuse(w, http.StatusBadRequest, problem)
			return
		}
		if b.put(w, r, key, m.header, whole) {
			delete(b.uploads, id)
			fmt.Fprint(w, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")
		}
	}
}

// complete puts the parts together as the request names them.
func (m *multipart) complete(request []byte) (whole []byte, problem string) {
	var named struct {
		Part []struct {
			PartNumber int
			ETag       string
		}
	}
	if err := xml.NewDecoder(bytes.NewReader(request)).Decode(&named); err != nil || len(named.Part) == 0 {
		return nil, "MalformedXML"
	}
	const least = 5 << 20
	for i, p := range named.Part {
		part, ok := m.parts[p.PartNumber]
		switch {
		case !ok || etag(part) != p.ETag:
			return nil, "InvalidPart"
		case i > 0 && p.PartNumber <= named.Part[i-1].PartNumber:
			return nil, "InvalidPartOrder"
		case i < len(named.Part)-1 && len(part) < least:
			return nil, "EntityTooSmall"
		}
	}
	for _, p := range named.Part {
		whole = slices.Concat(whole, m.parts[p.PartNumber])
	}
	return whole, ""
}
