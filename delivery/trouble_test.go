package delivery

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
	"weak"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/httpendpoint"
	"github.com/runnel-io/runnel/delivery/destination/objects"
	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// trouble is what is wrong with a destination.
type trouble string

const (
	noTrouble   trouble = ""
	unreachable trouble = "down"
	throttling  trouble = "429"
	erring      trouble = "500"
	hanging     trouble = "hangs"
	crawling    trouble = "slow"
	breakingOff trouble = "half-written"
	losing      trouble = "lost answers"
)

// troubled is a place that has a trouble for a time. It is a bucket, and an HTTP endpoint that
// knows a request which comes again by its id.
type troubled struct {
	*shelf
	trouble trouble
	until   time.Time
}

// take stores an object, or does not. status is that of an answer; 0 if there is none.
func (p *troubled) take(ctx context.Context, o destination.Object) (status int, err error) {
	now := p.trouble
	if !time.Now().Before(p.until) {
		now = noTrouble
	}
	switch now {
	case unreachable:
		return 0, &net.OpError{Op: "dial", Err: errors.New("connection refused")}
	case throttling:
		return http.StatusTooManyRequests, nil
	case erring:
		return http.StatusInternalServerError, nil
	case hanging:
		<-ctx.Done()
		return 0, ctx.Err()
	case crawling:
		select {
		case <-time.After(45 * time.Second):
		case <-ctx.Done():
		}
	case breakingOff:
		return 0, errors.Join(o.Write(&shortWriter{room: 3000}), io.ErrUnexpectedEOF)
	case losing:
		return 0, errors.Join(p.shelf.Put(ctx, o), io.ErrUnexpectedEOF)
	}
	return http.StatusOK, p.shelf.Put(ctx, o)
}

type shortWriter struct{ room int }

func (w *shortWriter) Write(b []byte) (int, error) {
	n := min(len(b), w.room)
	if w.room -= n; n < len(b) {
		return n, io.ErrClosedPipe
	}
	return n, nil
}

func (p *troubled) Put(ctx context.Context, o destination.Object) error {
	status, err := p.take(ctx, o)
	if err == nil && status != http.StatusOK {
		err = errors.New(http.StatusText(status))
	}
	return err
}

func (p *troubled) RoundTrip(r *http.Request) (*http.Response, error) {
	var in struct {
		RequestID string
		Records   []struct{ Data []byte }
	}
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		return nil, err
	}
	status, err := p.take(r.Context(), destination.Object{Name: in.RequestID, Write: func(w io.Writer) error {
		for _, record := range in.Records {
			if _, err := w.Write(record.Data); err != nil {
				return err
			}
		}
		return nil
	}})
	var body io.Reader = strings.NewReader(fmt.Sprintf(`{"requestId":%q,"timestamp":1}`, in.RequestID))
	switch {
	case p.trouble == breakingOff && err != nil: // the answer begins well
		status, body = http.StatusOK, io.MultiReader(io.LimitReader(body, 20), iotest.ErrReader(err))
	case err != nil:
		return nil, err
	}
	return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(body)}, nil
}

// watched is a Source that knows how much of what it has given is still in memory.
type watched struct {
	Source

	mu    sync.Mutex
	given []weak.Pointer[[lineBytes]byte]
}

// lineBytes is the size of each of its records.
const lineBytes = 1 << 10

func (w *watched) Subscribe(ctx context.Context, name, shard string, from client.From) (Reader, error) {
	r, err := w.Source.Subscribe(ctx, name, shard, from)
	return watchedReader{r, w}, err
}

type watchedReader struct {
	Reader
	of *watched
}

func (r watchedReader) Next(ctx context.Context) ([]Record, bool, error) {
	records, ended, err := r.Reader.Next(ctx)
	r.of.mu.Lock()
	defer r.of.mu.Unlock()
	for i := range records {
		data := new([lineBytes]byte)
		copy(data[:], records[i].Data)
		records[i].Data, r.of.given = data[:], append(r.of.given, weak.Make(data))
	}
	return records, ended, err
}

// held is how many bytes of records anybody has.
func (w *watched) held() int {
	synctest.Wait()
	runtime.GC()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.given = slices.DeleteFunc(w.given, func(p weak.Pointer[[lineBytes]byte]) bool { return p.Value() == nil })
	return len(w.given) * lineBytes
}

// firstStays is a shelf for objects that differ when they come again, by their number of attempts.
type firstStays struct{ *shelf }

func (s firstStays) Put(ctx context.Context, o destination.Object) error {
	s.mu.Lock()
	_, there := s.objects[o.Name]
	s.mu.Unlock()
	if there {
		return nil
	}
	return s.shelf.Put(ctx, o)
}

// routeOf runs an engine with one delivery stream, whose route sets records aside on a shelf.
func routeOf(t *testing.T, c Source, memory int64, route func(*objectname.Namer) (*Route, error)) (e *Engine, aside *shelf, stop func()) {
	aside = newShelf(t)
	of := &fixed{streams: []Stream{orders(10)}, changed: make(chan struct{})}
	e, stop = run(Config{Streams: of, Source: c, Memory: memory, Open: func(s *Stream, version int, d *definition.Definition) (*Route, error) {
		names, err := d.S3.Namer(s.Name, version)
		if err != nil {
			return nil, err
		}
		r, err := route(names)
		if err == nil {
			r.Aside = setaside.New(firstStays{aside}, names)
		}
		return r, err
	}})
	return e, aside, stop
}

func (p *troubled) asBucket(names *objectname.Namer) (*Route, error) {
	return &Route{To: objects.New(p, names, objects.Plain("")), Retry: Forever}, nil
}

func (p *troubled) asEndpoint(retry time.Duration) func(*objectname.Namer) (*Route, error) {
	return func(*objectname.Namer) (*Route, error) {
		to, err := httpendpoint.New(&definition.HTTP{URL: "http://endpoint.test"}, "arn", &http.Client{Transport: p}, nil)
		return &Route{To: to, Kind: httpendpoint.Kind, Retry: retry}, err
	}
}

func (s *shelf) lines() (all []string) {
	for _, content := range s.contents() {
		all = slices.AppendSeq(all, strings.Lines(content))
	}
	return all
}

// anHour puts records for an hour, many times what the engine may hold, and waits until they are delivered.
func anHour(t *testing.T, route func(*objectname.Namer) (*Route, error)) (put []string, aside *shelf) {
	const shards, memory = 4, 256 << 10
	c := newMemoryCluster(t, shards)
	source := &watched{Source: c}
	e, aside, stop := routeOf(t, source, memory, route)
	defer stop()
	bounded := func() {
		if held := source.held(); held > memory {
			t.Errorf("after %d records %d bytes of them are in memory, of %d that may", len(put), held, memory)
		}
	}
	for n := range 1800 {
		put = append(put, fmt.Sprintf("%-*d\n", lineBytes-1, n))
		c.put(n%shards, put[n])
		time.Sleep(2 * time.Second)
		if n%600 == 590 {
			bounded()
		}
	}
	if st := e.Status()[0]; st.Records >= uint64(len(put))*3/4 {
		t.Errorf("the trouble is none: %d of %d records have arrived", st.Records, len(put))
	}
	time.Sleep(5 * time.Minute)
	bounded()
	if !c.delivered() {
		t.Error("records wait five minutes after the trouble")
	}
	return put, aside
}

// sameRecords compares them whatever their order. One that is there twice counts twice.
func sameRecords(t *testing.T, where string, got, want []string) {
	t.Helper()
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if slices.Equal(got, want) {
		return
	}
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	t.Errorf("%s are %d records, want %d; the first that differ: %.80q, want %.80q", where, len(got), len(want), got[i:min(i+1, len(got))], want[i:min(i+1, len(want))])
}

// Whatever is wrong with a destination for an hour, it has every record once afterwards, and
// they have waited in their stream, not in memory.
func TestAnHourOfTrouble(t *testing.T) {
	testenv.IntegrationOnly(t)
	for _, wrong := range []trouble{unreachable, throttling, erring, hanging, crawling, breakingOff, losing} {
		for _, kind := range []string{"bucket", "endpoint"} {
			t.Run(kind+" "+string(wrong), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					p := &troubled{newShelf(t), wrong, time.Now().Add(time.Hour)}
					route := p.asBucket
					if kind == "endpoint" {
						route = p.asEndpoint(2 * time.Hour)
					}
					put, aside := anHour(t, route)
					sameRecords(t, "at the destination", p.lines(), put)
					sameRecords(t, "set aside", aside.told(t, ""), nil)
				})
			})
		}
	}
}

// errorRecord is a line of what is set aside.
type errorRecord struct {
	RawData                         []byte
	ErrorCode, ErrorMessage         string
	LastErrorCode, LastErrorMessage string
}

// errorRecords are those below a prefix.
func (s *shelf) errorRecords(t *testing.T, prefix string) (all []errorRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, content := range s.objects {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		for line := range bytes.Lines([]byte(content)) {
			var r errorRecord
			if err := json.Unmarshal(line, &r); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			all = append(all, r)
		}
	}
	return all
}

// When the trouble outlasts the time to retry, each record is at the destination or set aside
// with the reason, and none is both.
func TestTroubleOutlastsRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &troubled{newShelf(t), erring, time.Now().Add(time.Hour)}
		put, aside := anHour(t, p.asEndpoint(5*time.Minute))
		all := p.lines()
		if len(all) == 0 || len(all) == len(put) {
			t.Errorf("%d of %d records have arrived", len(all), len(put))
		}
		for _, r := range aside.errorRecords(t, httpendpoint.Kind) {
			all = append(all, string(r.RawData))
			if r.ErrorCode != "HttpEndpoint.DestinationException" || !strings.Contains(r.ErrorMessage, "500") {
				t.Fatalf("set aside for %s: %s", r.ErrorCode, r.ErrorMessage)
			}
		}
		sameRecords(t, "at the destination or set aside", all, put)
	})
}
