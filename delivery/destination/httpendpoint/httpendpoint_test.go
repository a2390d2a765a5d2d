package httpendpoint

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/secrets"
)

// endpoint is a server that holds its clients to the specification.
type endpoint struct {
	t     *testing.T
	want  definition.HTTP
	limit int64 // the largest body that it accepts; 0 for any

	mu      sync.Mutex
	mood    deliverytest.Mood
	arrived []string
	sizes   []int64                                // of all bodies
	seen    map[string]bool                        // requests that were taken
	answer  func(w http.ResponseWriter, id string) // in place of the right one; may be nil
}

func (e *endpoint) Arrived(*testing.T) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.arrived
}

func (e *endpoint) Set(m deliverytest.Mood) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mood = m
}

type request struct {
	ID        string `json:"requestId"`
	Timestamp int64  `json:"timestamp"`
	Records   []struct {
		Data []byte `json:"data"`
	} `json:"records"`
}

func (e *endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	in := e.read(r)
	e.mu.Lock()
	e.sizes = append(e.sizes, r.ContentLength)
	if e.limit > 0 && r.ContentLength > e.limit {
		e.mu.Unlock()
		http.Error(w, "too large", http.StatusRequestEntityTooLarge)
		return
	}
	mood, answer := e.mood, e.answer
	if mood == deliverytest.Well || mood == deliverytest.Lost {
		for i := range in.Records {
			if !e.seen[in.ID] {
				e.arrived = append(e.arrived, string(in.Records[i].Data))
			}
		}
		e.seen[in.ID] = true
	}
	e.mu.Unlock()
	switch {
	case mood == deliverytest.Hangs:
		<-r.Context().Done()
	case mood != deliverytest.Well:
		http.Error(w, "no", http.StatusServiceUnavailable)
	case answer != nil:
		answer(w, in.ID)
	default:
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"requestId":%q,"timestamp":%d}`, in.ID, time.Now().UnixMilli())
	}
}

func (e *endpoint) read(r *http.Request) (in request) {
	var body io.Reader = r.Body
	if e.want.Gzip {
		z, err := gzip.NewReader(r.Body)
		if err != nil || r.Header.Get("Content-Encoding") != "gzip" {
			e.t.Errorf("encoding %q: %v", r.Header.Get("Content-Encoding"), err)
			return in
		}
		body = z
	}
	if err := json.NewDecoder(body).Decode(&in); err != nil {
		e.t.Error(err)
	}
	for name, want := range map[string]string{
		"Content-Type": "application/json", "X-Amz-Firehose-Protocol-Version": "1.0", "X-Amz-Firehose-Request-Id": in.ID,
		"X-Amz-Firehose-Source-Arn": "arn", "X-Amz-Firehose-Access-Key": string(e.want.AccessKey),
		"X-Amz-Firehose-Common-Attributes": `{"commonAttributes":{"env":"test"}}`,
	} {
		if got := r.Header.Get(name); got != want {
			e.t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	if len(in.ID) != 36 || in.Timestamp == 0 || len(in.Records) == 0 || r.Method != http.MethodPost {
		e.t.Errorf("%s with id %q, time %d, %d records", r.Method, in.ID, in.Timestamp, len(in.Records))
	}
	return in
}

func open(t *testing.T, zipped bool) (*Destination, *endpoint) {
	e := &endpoint{t: t, seen: map[string]bool{}, want: definition.HTTP{AccessKey: "key", Gzip: zipped, Attributes: []definition.Attribute{{Name: "env", Value: "test"}}}}
	s := httptest.NewServer(e)
	t.Cleanup(s.Close)
	e.want.URL = s.URL + "/in?x=1"
	d, err := New(&e.want, "arn", s.Client(), nil)
	if err != nil {
		t.Fatal(err)
	}
	return d, e
}

func TestDestination(t *testing.T) {
	for _, zipped := range []bool{false, true} {
		t.Run(fmt.Sprint("gzip ", zipped), func(t *testing.T) {
			deliverytest.Destination(t, deliverytest.Traits{Once: true}, func(t *testing.T) (destination.Destination, deliverytest.Sink) {
				return open(t, zipped)
			})
		})
	}
}

func TestStoredKey(t *testing.T) {
	dir := t.TempDir()
	kept, err := secrets.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	d, e := open(t, false)
	d.secrets, d.to.Kept = kept, definition.StoredSecret{Enabled: true, ARN: "arn:aws:secretsmanager:us-east-1:000000000000:secret:logs-AbCdEf"}
	if failed, err := d.Deliver(t.Context(), deliverytest.Batch([]string{"1"})); err != nil || len(failed) != 1 || !failed[0].Again {
		t.Errorf("without its file: %+v, %v", failed, err)
	}
	if err := os.WriteFile(filepath.Join(dir, "logs"), []byte(`{"api_key":"key"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	to := *d.to // the server expects what it was opened with
	to.AccessKey, d.to = "", &to
	if failed, err := d.Deliver(t.Context(), deliverytest.Batch([]string{"1"})); err != nil || len(failed) != 0 {
		t.Errorf("%+v, %v", failed, err)
	}
	if got := e.Arrived(t); len(got) != 1 {
		t.Errorf("arrived: %q", got)
	}
}

// Only an answer that the specification knows says that records have arrived.
func TestAnswers(t *testing.T) {
	plain := func(status int, media, text string) func(http.ResponseWriter, string) {
		return func(w http.ResponseWriter, id string) {
			w.Header().Set("Content-Type", media)
			w.WriteHeader(status)
			fmt.Fprint(w, strings.ReplaceAll(text, "ID", id))
		}
	}
	const right = `{"requestId":"ID","timestamp":1}`
	for name, c := range map[string]struct {
		answer func(http.ResponseWriter, string)
		code   string
		again  bool
	}{
		"another id":   {plain(200, "application/json", `{"requestId":"x","timestamp":1}`), codeAnswer, true},
		"no timestamp": {plain(200, "application/json", `{"requestId":"ID"}`), codeAnswer, true},
		"text":         {plain(200, "text/plain", right), codeAnswer, true},
		"created":      {plain(201, "application/json", right), codeRefused, true},
		"throttled":    {plain(429, "application/json", right), codeRefused, true},
		"too large":    {plain(413, "application/json", right), codeRefused, false},
		"long error":   {plain(500, "text/html", strings.Repeat("x", maxAnswerBytes)), codeRefused, true},
		"long id":      {plain(200, "application/json", `{"requestId":"`+strings.Repeat("x", 100_000)+`"}`), codeAnswer, true},
		"long":         {plain(200, "application/json", right+strings.Repeat(" ", maxAnswerBytes)), codeTooLarge, true},
	} {
		d, e := open(t, false)
		e.answer = c.answer
		failed, err := d.Deliver(t.Context(), deliverytest.Batch(deliverytest.Records(0, 2)))
		if err != nil || len(failed) != 2 || failed[1].Code != c.code || failed[1].Again != c.again || len(failed[1].Message) > 2*maxQuotedBytes {
			t.Errorf("%s: %v, %.500s", name, err, fmt.Sprint(failed))
		}
	}
}

func TestSizeBoundsEncodedBody(t *testing.T) {
	for _, size := range []int{120, 1000, 340_000} {
		d, e := open(t, false)
		d.to.BufferMiB = 1
		texts := slices.Repeat([]string{strings.Repeat("x", size)}, 1<<20/size)
		failed, err := d.Deliver(t.Context(), deliverytest.Batch(texts))
		if err != nil || len(failed) > 0 || len(e.Arrived(t)) != len(texts) || len(e.sizes) != 2 || slices.Max(e.sizes) > 1<<20 {
			t.Errorf("records of %d bytes: %v, %d failed, bodies of %d bytes", size, err, len(failed), e.sizes)
		}
	}
}

// Only a record that is too large by itself fails.
func TestSplitOn413(t *testing.T) {
	d, e := open(t, false)
	d.to.BufferMiB, e.limit = 1, 500
	texts := deliverytest.Records(0, 50)
	texts[20] = strings.Repeat("x", 900_000) // encoded, it also exceeds SizeInMBs
	failed, err := d.Deliver(t.Context(), deliverytest.Batch(texts))
	if err != nil || len(failed) != 1 || failed[0].Again || failed[0].Record.Sequence.Position != 21 {
		t.Errorf("%v, %d failed", err, len(failed))
	}
	if got := e.Arrived(t); !slices.Equal(got, slices.Delete(texts, 20, 21)) {
		t.Errorf("arrived: %q", got)
	}
}
