package search

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
)

// server takes _bulk, and holds its clients to the documentation.
type server struct {
	t   *testing.T
	to  definition.Search
	max int64 // bytes that a request may have; 0 for any

	mu      sync.Mutex
	mood    deliverytest.Mood
	names   []string // of documents, with that of the index
	stored  map[string]string
	refuses map[string]string // the item for a document, in place of the right one
}

func (s *server) Arrived(*testing.T) (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range s.names {
		all = append(all, s.stored[name])
	}
	return all
}

func (s *server) Set(m deliverytest.Mood) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mood = m
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	user, password, _ := r.BasicAuth()
	if r.Method != http.MethodPost || r.URL.Path != "/search/_bulk" || r.Header.Get("Content-Type") != "application/x-ndjson" ||
		user != s.to.User || password != string(s.to.Password) {
		s.t.Errorf("%s %s of %q with %q", r.Method, r.URL, user, r.Header.Get("Content-Type"))
	}
	if s.max > 0 && r.ContentLength > s.max {
		http.Error(w, "too large", http.StatusRequestEntityTooLarge)
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil || len(body) == 0 || body[len(body)-1] != '\n' {
		s.t.Errorf("a body of %d bytes that does not end with a line feed: %v", len(body), err)
	}
	s.mu.Lock()
	mood := s.mood
	var items []string
	if mood == deliverytest.Well || mood == deliverytest.Lost {
		items = s.store(string(body))
	}
	s.mu.Unlock()
	switch mood {
	case deliverytest.Hangs:
		<-r.Context().Done()
	case deliverytest.Well:
		fmt.Fprintf(w, `{"took":1,"errors":true,"items":[%s]}`, strings.Join(items, ","))
	default:
		http.Error(w, "no", http.StatusServiceUnavailable)
	}
}

func (s *server) store(body string) (items []string) {
	lines := bufio.NewScanner(strings.NewReader(body))
	lines.Buffer(nil, len(body)+1)
	for lines.Scan() {
		var action struct {
			Index struct {
				Index string  `json:"_index"`
				Type  *string `json:"_type"`
				ID    *string `json:"_id"`
			} `json:"index"`
		}
		d := json.NewDecoder(strings.NewReader(lines.Text()))
		d.DisallowUnknownFields()
		to := &action.Index
		if err := d.Decode(&action); err != nil || to.Index == "" || (to.Type != nil) != (s.to.Type != "") || (to.ID == nil) != s.to.NoIDs || !lines.Scan() {
			s.t.Errorf("action %s: %v", lines.Text(), err)
			return items
		}
		text := lines.Text()
		if item := s.refuses[text]; item != "" {
			items = append(items, item)
			continue
		}
		var content struct {
			Text *string `json:"text"`
		}
		if err := json.Unmarshal([]byte(text), &content); err != nil {
			items = append(items, `{"index":{"status":400,"error":{"type":"mapper_parsing_exception","reason":"failed to parse"}}}`)
			continue
		}
		name := fmt.Sprint(to.Index, "/", len(s.names))
		if to.ID != nil {
			name = to.Index + "/" + *to.ID
		}
		if _, ok := s.stored[name]; !ok {
			s.names = append(s.names, name)
		}
		s.stored[name] = text
		items = append(items, `{"index":{"status":201,"result":"created"}}`)
	}
	return items
}

func open(t *testing.T, to definition.Search) (*Destination, *server) {
	s := &server{t: t, to: to, stored: map[string]string{}, refuses: map[string]string{}}
	at := httptest.NewServer(s)
	t.Cleanup(at.Close)
	s.to.URL = at.URL + "/search/"
	d, err := New(&s.to, "arn", at.Client(), nil)
	if err != nil {
		t.Fatal(err)
	}
	return d, s
}

func TestDestination(t *testing.T) {
	for name, c := range map[string]struct {
		to     definition.Search
		poison string
		max    int64
	}{
		"no object":   {definition.Search{Index: "i", Rotation: definition.DailyRotation, User: "u", Password: "p"}, `[1]`, 0},
		"bad content": {definition.Search{Index: "i", Type: "t"}, `{"text":7}`, 0},
		"small":       {definition.Search{Index: "i"}, `{"text":7}`, 2000},
		"no ids":      {definition.Search{Index: "i", NoIDs: true}, `{"a":1} {"b":2}`, 0},
	} {
		t.Run(name, func(t *testing.T) {
			deliverytest.Destination(t, deliverytest.Traits{Once: !c.to.NoIDs, Poison: c.poison}, func(t *testing.T) (destination.Destination, deliverytest.Sink) {
				d, s := open(t, c.to)
				s.max = c.max
				return d, s
			})
		})
	}
}

// What a server says of one document decides what becomes of it, and of no other.
func TestItems(t *testing.T) {
	const full = `{"type":"cluster_block_exception","reason":"index [i] blocked by: [FORBIDDEN/12/index read-only]"}`
	for name, c := range map[string]struct {
		item, code string
		again      bool
	}{
		"busy":             {`{"index":{"status":429,"error":{"type":"es_rejected_execution_exception","reason":"full"}}}`, "429", true},
		"shard away":       {`{"index":{"status":503,"error":{"type":"unavailable_shards_exception"}}}`, "503", true},
		"disk full":        {`{"index":{"status":403,"error":` + full + `}}`, "403", true},
		"closed":           {`{"index":{"status":400,"error":{"type":"index_closed_exception","reason":"closed"}}}`, "400", true},
		"no write index":   {`{"index":{"status":400,"error":{"type":"illegal_argument_exception","reason":"no write index is defined for alias [i]."}}}`, "400", true},
		"no pipeline":      {`{"index":{"status":400,"error":{"type":"illegal_argument_exception","reason":"pipeline with id [p] does not exist"}}}`, "400", true},
		"quoted value":     {`{"index":{"status":400,"error":{"type":"mapper_parsing_exception","reason":"value: 'maximum shards open'"}}}`, "400", false},
		"long error":       {`{"index":{"status":400,"error":"` + strings.Repeat("x", 100_000) + `"}}`, "400", false},
		"mapping":          {`{"index":{"status":400,"error":{"type":"mapper_parsing_exception"}}}`, "400", false},
		"text, as of old":  {`{"index":{"status":400,"error":"MapperParsingException[failed to parse]"}}`, "400", false},
		"without an error": {`{"create":{"status":409}}`, "409", false},
		"nothing":          {`{}`, "0", true},
		"no status":        {`{"index":{}}`, "0", true},
	} {
		d, s := open(t, definition.Search{Index: "i", Service: definition.OpenSearch})
		texts := deliverytest.Records(0, 3)
		s.refuses[texts[1]] = c.item
		failed, err := d.Deliver(t.Context(), deliverytest.Batch(texts))
		if err != nil || len(failed) != 1 || failed[0].Record.Sequence.Position != 2 || failed[0].Again != c.again || failed[0].Message == "" || len(failed[0].Message) > maxReasonBytes {
			t.Errorf("%s: %v, %.500s", name, err, fmt.Sprint(failed))
			continue
		}
		if id, _ := failed[0].Details["esDocumentId"].(string); c.code != "0" && failed[0].Code != c.code || !strings.HasSuffix(id, failed[0].Record.String()) || failed[0].Details["esIndexName"] != "i" {
			t.Errorf("%s: %+v", name, failed[0])
		}
	}
}

// One document that is larger than a server takes does not keep others from it, nor come again.
func TestTooLargeDocument(t *testing.T) {
	d, s := open(t, definition.Search{Index: "i"})
	s.max = 1000
	texts := deliverytest.Records(0, 9)
	texts[4] = `{"text":"` + strings.Repeat("x", 1000) + `"}`
	failed, err := d.Deliver(t.Context(), deliverytest.Batch(texts))
	if err != nil || len(failed) != 1 || failed[0].Again || failed[0].Code != "413" || len(s.Arrived(t)) != 8 {
		t.Errorf("%v, %+v, %d arrived", err, failed, len(s.Arrived(t)))
	}
}

func TestAnswersThatSayNothing(t *testing.T) {
	for _, text := range []string{``, `{}`, `{"items":[{"index":{"status":201}}]}`, `<html>`, `{"items":[`} {
		at := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }))
		d, err := New(&definition.Search{URL: at.URL, Index: "i"}, "arn", at.Client(), nil)
		if err != nil {
			t.Fatal(err)
		}
		failed, err := d.Deliver(t.Context(), deliverytest.Batch(deliverytest.Records(0, 2)))
		if err != nil || len(failed) != 2 || !failed[0].Again || !failed[1].Again {
			t.Errorf("%q: %v, %+v", text, err, failed)
		}
		at.Close()
	}
}

// Some versions reject the action index on a data stream for each item, and some for the request.
func TestDataStream(t *testing.T) {
	const cause = `{"type":"illegal_argument_exception","reason":"only write ops with an op_type of create are allowed in data streams"}`
	for status, rejection := range map[int]string{
		200: `{"items":[{"index":{"status":400,"error":` + cause + `}},{"index":{"status":400,"error":` + cause + `}}]}`,
		400: `{"error":` + cause + `,"status":400}`,
	} {
		rejected := 0
		at := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); strings.Count(string(body), `{"create":`) == 2 {
				fmt.Fprint(w, `{"items":[{"create":{"status":201}},{"create":{"status":409}}]}`)
				return
			}
			rejected++
			http.Error(w, rejection, status)
		}))
		d, err := New(&definition.Search{URL: at.URL, Index: "i"}, "arn", at.Client(), nil)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if failed, err := d.Deliver(t.Context(), deliverytest.Batch(deliverytest.Records(0, 2))); err != nil || len(failed) > 0 {
				t.Errorf("status %d: %v, %+v", status, err, failed)
			}
		}
		if at.Close(); rejected != 1 {
			t.Errorf("status %d: %d requests were rejected, want only the first", status, rejected)
		}
	}
}

func TestResponseDoesNotExpand(t *testing.T) {
	text := `{"items":[{}` + strings.Repeat(",{}", 1<<20) + `]}`
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := readResults(strings.NewReader(text), 2, false)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; err == nil || used > 6*uint64(len(text)) {
		t.Errorf("a response of %d bytes takes %d: %v", len(text), used, err)
	}
}

func TestLines(t *testing.T) {
	for text, want := range map[string]string{
		`{"a":1}`: `{"a":1}`, " {\"a\":\r\n 1}\n": `{"a":   1}`, "{}": "{}",
		"": "", "7": "", "[{}]": "", "{}{}": "", `{"a"}`: "", "{\"a\":\"\xff\"}": "", "{\"a\":\"\n\"}": "",
	} {
		if got := line([]byte(text)); string(got) != want || (got == nil) != (want == "") {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestRotation(t *testing.T) {
	for rotation, want := range map[string]string{
		"": "", definition.HourlyRotation: "-2016-02-25-13", definition.DailyRotation: "-2016-02-25", definition.MonthlyRotation: "-2016-02",
	} {
		if got := rotated(rotation, time.Date(2016, 2, 25, 13, 0, 0, 0, time.UTC)); got != want {
			t.Errorf("%s: %q, want %q", rotation, got, want)
		}
	}
	for day, want := range map[string]string{
		"2020-08-15": "-2020-w33", "2020-08-16": "-2020-w34", "2022-01-01": "-2022-w01", "2022-01-02": "-2022-w02", "2024-12-29": "-2025-w01", "2022-12-31": "-2022-w53",
	} {
		at, err := time.Parse(time.DateOnly, day)
		if got := rotated(definition.WeeklyRotation, at); err != nil || got != want {
			t.Errorf("%s: %q, want %q", day, got, want)
		}
	}
}
