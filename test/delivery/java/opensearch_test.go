//go:build faults

package java

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/search"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// searchServer is one of OpenSearch.
type searchServer struct {
	*relay
	direct string
}

func startSearch(t *testing.T) *searchServer {
	transport, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	_, transportPort, _ := net.SplitHostPort(transport)
	s, home := &searchServer{relay: newRelay(t)}, t.TempDir()
	s.direct = deliverytest.Program(t, "java", "a JDK", func(port string) []string {
		return with(t, "opensearch", absolute(t, "opensearch/Server.java"),
			"path.home="+home, "node.name=test", "discovery.type=single-node", "network.host=127.0.0.1", "http.port="+port, "transport.port="+transportPort,
			"cluster.routing.allocation.disk.threshold_enabled=false", "monitor.fs.health.enabled=false", "http.max_content_length=1mb")
	})
	go s.serve(s.direct)
	eventually(t, func(ctx context.Context) error {
		return s.ask(ctx, http.MethodGet, "_cluster/health?wait_for_status=green", "", nil)
	})
	return s
}

func (s *searchServer) ask(ctx context.Context, method, path, body string, into any) error {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+s.direct+"/"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	switch {
	case err != nil:
		return err
	case answer.StatusCode != http.StatusOK:
		return fmt.Errorf("%s %s: %s: %s", method, path, answer.Status, text)
	case into == nil:
		return nil
	}
	return json.Unmarshal(text, into)
}

func (s *searchServer) must(t *testing.T, method, path, body string, into any) {
	t.Helper()
	if err := s.ask(patient(t), method, path, body, into); err != nil {
		t.Fatal(err)
	}
}

// index is one, or several by a pattern.
type index struct {
	*searchServer
	name string
}

func (s *searchServer) index(t *testing.T) *index {
	to := &index{s, strings.ToLower(rand.Text())}
	s.must(t, http.MethodPut, to.name, `{"mappings": {"properties": {"n": {"type": "long"}, "text": {"type": "text"}}}}`, nil)
	return to
}

// Arrived are the documents as they were sent, by their numbers.
func (to *index) Arrived(t *testing.T) (all []string) {
	var found struct {
		Hits struct {
			Hits []struct {
				Source json.RawMessage `json:"_source"`
			}
		}
	}
	to.must(t, http.MethodPost, to.name+"/_refresh", "", nil)
	to.must(t, http.MethodPost, to.name+"/_search?allow_partial_search_results=false", `{"size": 10000, "sort": "n"}`, &found)
	for _, hit := range found.Hits.Hits {
		all = append(all, string(hit.Source))
	}
	return all
}

func (to *index) open(t *testing.T, s definition.Search) *search.Destination {
	s.Service, s.URL, s.Index = definition.OpenSearch, "http://"+to.Addr().String(), to.name
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}} // the relay cuts those that are kept
	d, err := search.New(&s, "arn", client, nil)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestOpenSearch(t *testing.T) {
	t.Parallel()
	s := startSearch(t)
	for name, c := range map[string]struct {
		noIDs  bool
		poison string
	}{
		"ids":    {false, `{"n":"no number"}`},
		"no ids": {true, `{"text":{"a":1}}`},
	} {
		t.Run(name, func(t *testing.T) {
			deliverytest.Destination(t, deliverytest.Traits{Once: !c.noIDs, Poison: c.poison}, func(t *testing.T) (destination.Destination, deliverytest.Sink) {
				s.Set(deliverytest.Well)
				to := s.index(t)
				return to.open(t, definition.Search{NoIDs: c.noIDs}), to
			})
		})
	}
	s.Set(deliverytest.Well)
	t.Run("rotation", s.rotation)
	t.Run("odd documents", s.oddDocuments)
	t.Run("hindrances", s.hindrances)
	t.Run("data stream", s.dataStream)
	t.Run("alias without write index", s.aliasWithoutWriteIndex)
	t.Run("too large", s.tooLarge)
}

func (s *searchServer) rotation(t *testing.T) {
	to, texts := &index{s, "clicks"}, deliverytest.Records(0, 5)
	for rotation, name := range map[string]string{
		definition.HourlyRotation: "clicks-2023-11-14-22", definition.DailyRotation: "clicks-2023-11-14",
		definition.WeeklyRotation: "clicks-2023-w46", definition.MonthlyRotation: "clicks-2023-11",
	} {
		mustTake(t, to.open(t, definition.Search{Rotation: rotation}), texts)
		mustHave(t, &index{s, name}, texts)
	}
}

// What is JSON and no document fails alone, and for good.
func (s *searchServer) oddDocuments(t *testing.T) {
	for _, odd := range []string{
		`{"a":1,"a":2}`, `{"_id":"mine"}`, `{"":1}`, `{".":1}`, `{"n":1e400}`, `{"text":{"a":1}}`, `{"a":[1,{"b":2}]}`,
		strings.Repeat(`{"a":`, 2000) + "1" + strings.Repeat("}", 2000),
	} {
		to, good := s.index(t), deliverytest.Records(5, 2)
		failed, err := to.open(t, definition.Search{}).Deliver(patient(t), deliverytest.Batch([]string{good[0], odd, good[1]}))
		if err != nil || len(failed) != 1 || failed[0].Again || failed[0].Code != "400" {
			t.Errorf("%.50s: %v, %+v", odd, err, failed)
		}
		mustHave(t, to, good)
	}
}

// What an operator does to an index for a while is not the fault of records: they come again.
func (s *searchServer) hindrances(t *testing.T) {
	type call struct{ method, path, body string }
	block := func(name string, on bool) call {
		return call{http.MethodPut, "/_settings", fmt.Sprintf(`{"index.blocks.%s": %v}`, name, on)}
	}
	for name, c := range map[string]struct{ begin, end call }{
		"read only": {block("write", true), block("write", false)},
		"no pipeline": {
			call{http.MethodPut, "/_settings", `{"index.default_pipeline": "missing"}`}, call{http.MethodPut, "/_settings", `{"index.default_pipeline": null}`},
		},
		"closed": {call{http.MethodPost, "/_close", ""}, call{http.MethodPost, "/_open?wait_for_active_shards=1", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			to, texts := s.index(t), deliverytest.Records(0, 3)
			d := to.open(t, definition.Search{})
			s.must(t, c.begin.method, to.name+c.begin.path, c.begin.body, nil)
			failed, err := d.Deliver(patient(t), deliverytest.Batch(texts))
			if err != nil || len(failed) != len(texts) || !failed[0].Again || !failed[0].Refused {
				t.Errorf("%v, %+v", err, failed)
			}
			s.must(t, c.end.method, to.name+c.end.path, c.end.body, nil)
			mustTake(t, d, texts)
			mustHave(t, to, texts)
		})
	}
}

func (s *searchServer) dataStream(t *testing.T) {
	s.must(t, http.MethodPut, "_index_template/logs", `{"index_patterns": ["logs-*"], "data_stream": {}}`, nil)
	texts := []string{`{"n":1,"@timestamp":"2026-03-04T05:06:07Z"}`, `{"n":2,"@timestamp":"2026-03-04T05:06:08Z"}`}
	to := &index{s, "logs-ids"}
	for range 2 { // the second time, as after a restart, the documents exist
		mustTake(t, to.open(t, definition.Search{}), texts)
	}
	failed, err := to.open(t, definition.Search{}).Deliver(patient(t), deliverytest.Batch([]string{`{"n":3}`}))
	if err != nil || len(failed) != 1 || failed[0].Again || !strings.Contains(failed[0].Message, "@timestamp") {
		t.Errorf("a document without a timestamp: %v, %+v", err, failed)
	}
	mustHave(t, to, texts)

	to = &index{s, "logs-no-ids"}
	mustTake(t, to.open(t, definition.Search{NoIDs: true}), texts)
	mustHave(t, to, texts)
}

func (s *searchServer) aliasWithoutWriteIndex(t *testing.T) {
	to, texts := s.index(t), deliverytest.Records(0, 3)
	d := (&index{s, "current"}).open(t, definition.Search{})
	s.must(t, http.MethodPut, to.name+"/_alias/current", `{"is_write_index": false}`, nil)
	failed, err := d.Deliver(patient(t), deliverytest.Batch(texts))
	if err != nil || len(failed) != len(texts) || !failed[0].Again {
		t.Errorf("%v, %+v", err, failed)
	}
	s.must(t, http.MethodPut, to.name+"/_alias/current", `{"is_write_index": true}`, nil)
	mustTake(t, d, texts)
	mustHave(t, to, texts)
}

// A request over http.max_content_length is split.
func (s *searchServer) tooLarge(t *testing.T) {
	to := s.index(t)
	var texts []string
	for n := range 4 {
		texts = append(texts, fmt.Sprintf(`{"n":%d,"text":"%s"}`, n, strings.Repeat(" ", 300_000)))
	}
	d, err := search.New(&definition.Search{URL: "http://" + s.direct, Index: to.name}, "arn", &http.Client{Transport: &http.Transport{}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	mustTake(t, d, texts)
	mustHave(t, to, texts)
}
