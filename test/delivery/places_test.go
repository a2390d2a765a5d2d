//go:build faults

package delivery

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/parquet-go/parquet-go"

	"github.com/runnel-io/runnel/delivery/destination/s3"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// place is where buckets are.
type place interface {
	each(do func(name string) error) error
	read(name string) ([]byte, error)
}

// directory is a place whose buckets are directories.
type directory string

func (d directory) read(name string) ([]byte, error) { return os.ReadFile(path.Join(string(d), name)) }

func (d directory) each(do func(name string) error) error {
	return fs.WalkDir(os.DirFS(string(d)), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil:
			return err
		case name == ".unfinished":
			return fs.SkipDir
		case e.IsDir():
			return nil
		}
		return do(name)
	})
}

// server is a place in a server of S3.
type server struct{ client *awss3.Client }

var bucketNames = []string{"plain", "rows", "aside"}

func (s server) each(do func(name string) error) error {
	for _, bucket := range bucketNames {
		for name, err := range s3.New(s.client, bucket, "").List(context.Background(), "", "") {
			if err != nil {
				return err
			}
			if err := do(bucket + "/" + name); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s server) read(name string) ([]byte, error) {
	bucket, name, _ := strings.Cut(name, "/")
	in, err := s3.New(s.client, bucket, "").Open(context.Background(), name)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(in)
	return content, errors.Join(err, in.Close())
}

// objects are those that can be seen in the buckets, with the records that they hold.
type objects struct {
	in place

	mu     sync.Mutex
	byName map[string][32]byte        // what they held when they were seen first
	places map[string]map[string]bool // the objects that have a record, by its id
	failed map[string]bool            // records that are set aside
	listed map[string]bool            // objects that a manifest names
}

func newObjects(in place) *objects {
	return &objects{in: in, byName: map[string][32]byte{}, places: map[string]map[string]bool{}, failed: map[string]bool{}, listed: map[string]bool{}}
}

// watch reads every object as soon as it is there: it must be whole.
func (o *objects) watch(ctx context.Context) error {
	for {
		if err := o.look(); err != nil {
			return err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return o.unchanged()
		}
	}
}

// look reads the objects that are new.
func (o *objects) look() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.in.each(func(name string) error {
		if _, known := o.byName[name]; known {
			return nil
		}
		content, err := o.in.read(name)
		if err != nil {
			return err
		}
		o.byName[name] = sha256.Sum256(content)
		if err := o.read(name, content); err != nil {
			return fmt.Errorf("%s is not whole: %w", name, err)
		}
		return nil
	})
}

// unchanged compares the objects with what they were at first.
func (o *objects) unchanged() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.in.each(func(name string) error {
		content, err := o.in.read(name)
		if first, known := o.byName[name]; err == nil && known && first != sha256.Sum256(content) && !strings.Contains(name, "-failed/") {
			return fmt.Errorf("%s has changed", name) // an object of errors has times, which change when it comes again
		}
		return err
	})
}

type row struct {
	ID string `json:"id" parquet:"id,optional"`
}

func (o *objects) read(name string, content []byte) error {
	if strings.HasPrefix(name, manifests) {
		return o.readManifest(content)
	}
	if strings.Contains(name, "-failed/") {
		for r, err := range setaside.Read(bytes.NewReader(content)) {
			if err != nil {
				return err
			}
			id := string(r.Data)
			if !strings.HasPrefix(id, "bad-") {
				var is row
				if err := json.Unmarshal(r.Data, &is); err != nil {
					return err
				}
				id = is.ID
			}
			o.failed[id] = true
		}
		return nil
	}
	var rows []row
	var err error
	if strings.HasSuffix(name, ".parquet") {
		rows, err = parquet.Read[row](bytes.NewReader(content), int64(len(content)))
	} else {
		rows, err = unpacked(content)
	}
	for _, r := range rows {
		if o.places[r.ID] == nil {
			o.places[r.ID] = map[string]bool{}
		}
		if o.places[r.ID][name] {
			return fmt.Errorf("record %s is there twice", r.ID)
		}
		o.places[r.ID][name] = true
	}
	return err
}

func unpacked(content []byte) (rows []row, err error) {
	z, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	for documents := json.NewDecoder(z); ; {
		var r row
		err := documents.Decode(&r)
		if errors.Is(err, io.EOF) {
			return rows, z.Close()
		}
		if err != nil {
			return rows, err
		}
		rows = append(rows, r)
	}
}

func (o *objects) has(delivery, id string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.failed[id] || delivery != "http" && len(o.places[id]) > 0
}

// repeated tells of records that are in several objects.
func (o *objects) repeated() (all []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for id, in := range o.places {
		if len(in) > 1 && len(all) < 10 {
			all = append(all, fmt.Sprintf("record %s is in %d objects: %v", id, len(in), in))
		}
	}
	return all
}

// endpoint takes what Firehose sends, and is busy now and then.
type endpoint struct {
	server   *httptest.Server
	random   *rand.Rand
	requests atomic.Int64

	mu  sync.Mutex
	got map[string]bool
}

func newEndpoint(t *testing.T) *endpoint {
	e := &endpoint{random: testenv.Rand(t), got: map[string]bool{}}
	e.server = httptest.NewServer(e)
	t.Cleanup(e.server.Close)
	return e
}

func (e *endpoint) has(id string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.got[id]
}

// ServeHTTP implements http.Handler.
func (e *endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var batch struct {
		RequestID string `json:"requestId"`
		Records   []struct {
			Data []byte `json:"data"`
		} `json:"records"`
	}
	if err := json.NewDecoder(r.Body).Decode(&batch); err != nil { // its sender was killed
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	e.requests.Add(1)
	if e.random.IntN(20) == 0 {
		http.Error(w, "busy", http.StatusServiceUnavailable)
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, record := range batch.Records {
		var is row
		if err := json.Unmarshal(record.Data, &is); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		e.got[is.ID] = true
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"requestId":%q,"timestamp":%d}`, batch.RequestID, time.Now().UnixMilli())
}
