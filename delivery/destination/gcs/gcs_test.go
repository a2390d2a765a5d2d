package gcs

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// bucket is one that tests look into by the API.
type bucket struct {
	*Store
	mu      sync.Mutex
	uploads map[string]bool // that are under way
}

// sent watches resumable uploads, which the server does not list.
func (b *bucket) sent(r *http.Request, answer *http.Response) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case r.URL.Query().Get("uploadType") == "resumable" && r.Method == http.MethodPost && answer.StatusCode == http.StatusOK:
		b.uploads[answer.Header.Get("Location")] = true
	case b.uploads[r.URL.String()] && (r.Method == http.MethodDelete || answer.StatusCode < 300):
		delete(b.uploads, r.URL.String())
	}
}

func (b *bucket) Leftovers(*testing.T) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.uploads)
}

func (b *bucket) Objects(t *testing.T) map[string][]byte { return deliverytest.ObjectsOf(t, b.Store) }

// opener makes buckets of a server.
func opener(t *testing.T) func(t *testing.T) (*bucket, *deliverytest.Network) {
	testenv.IntegrationOnly(t)
	testenv.Slow(t) // the server takes minutes to compile, so CI does not install it
	at := deliverytest.Google(t)
	return func(t *testing.T) (*bucket, *deliverytest.Network) {
		name := "b" + strings.ToLower(strings.NewReplacer("/", "-", "_", "-").Replace(t.Name()))
		answer, err := http.Post(at+"/storage/v1/b?project=test", "application/json", strings.NewReader(`{"name":"`+name+`"}`))
		if err != nil || answer.StatusCode != http.StatusOK || answer.Body.Close() != nil {
			t.Fatalf("make a bucket: %v, %v", err, answer)
		}
		b := &bucket{uploads: map[string]bool{}}
		network := &deliverytest.Network{Sent: b.sent}
		b.Store = New(&http.Client{Transport: network}, at, name)
		return b, network
	}
}

func TestGoogleServer(t *testing.T) {
	open := opener(t) // one server for all, as it takes its time to start
	t.Run("store", func(t *testing.T) {
		deliverytest.Store(t, func(t *testing.T) (destination.Store, deliverytest.Place) {
			b, _ := open(t)
			return b, b
		})
	})
	for name, try := range map[string]func(t *testing.T, b *bucket, n *deliverytest.Network){
		"archive": func(t *testing.T, b *bucket, _ *deliverytest.Network) { deliverytest.Archive(t, b) },
		"browser": func(t *testing.T, b *bucket, _ *deliverytest.Network) { deliverytest.Browser(t, b) },
		"get":     func(t *testing.T, b *bucket, _ *deliverytest.Network) { deliverytest.Get(t, b) },
		"lost answers": func(t *testing.T, b *bucket, n *deliverytest.Network) {
			b.maxAttempts = 1 // the suite needs puts that fail
			deliverytest.LostAnswers(t, n, b, b)
		},
		"no bucket": noBucket,
	} {
		t.Run(name, func(t *testing.T) {
			b, n := open(t)
			try(t, b, n)
		})
	}
}

func TestErrors(t *testing.T) {
	network := &deliverytest.Network{}
	s := New(&http.Client{Transport: network}, Google, "bucket")
	s.firstPause = 0
	deliverytest.Refusals(t, network, s)
}

// The records of an object that is there are read to the end: only then is it known which of them are
// to be set aside.
func TestObjectThatIsThere(t *testing.T) {
	for refused := 1; refused <= 4; refused++ { // the request that hears of it
		requests, deleted := 0, false
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			var first, last int
			switch requests++; {
			case r.Method == http.MethodDelete:
				deleted = true
			case requests >= refused:
				w.WriteHeader(http.StatusPreconditionFailed)
			case r.Method == http.MethodPost:
				w.Header().Set("Location", "http://"+r.Host+"/session")
			default:
				_, _ = fmt.Sscanf(r.Header.Get("Content-Range"), "bytes %d-%d/", &first, &last)
				w.Header().Set("Range", fmt.Sprintf("bytes=0-%d", last))
				w.WriteHeader(http.StatusPermanentRedirect)
			}
		}))
		o, _ := deliverytest.Content("object", 3*partBytes)
		write, whole := o.Write, false
		o.Write = func(w io.Writer) error {
			err := write(w)
			whole = err == nil
			return err
		}
		if err := New(server.Client(), server.URL, "bucket").Put(t.Context(), o); err != nil || !whole || requests > refused+1 || deleted != (refused > 1) {
			t.Errorf("refused by request %d of %d: %v, all is read: %v, the upload is forgotten: %v", refused, requests, err, whole, deleted)
		}
		server.Close()
	}
}

func noBucket(t *testing.T, b *bucket, _ *deliverytest.Network) {
	b.bucket = "other"
	o, _ := deliverytest.Content("object", 10)
	var refused *destination.Error
	if err := b.Put(t.Context(), o); !errors.As(err, &refused) {
		t.Errorf("a bucket that is not there: %v", err)
	}
}
