package scrape_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/scrape"
)

const text = `# TYPE go_goroutines gauge
go_goroutines 7
# TYPE runnel_shard_in_records_total counter
runnel_shard_in_records_total{shard="shardId-000000000000",stream="a"} 12
runnel_shard_in_records_total{shard="shardId-000000000001",stream="a"} 3
# TYPE runnel_store_spare_bytes gauge
runnel_store_spare_bytes 1e+09
# TYPE runnel_log_sync_seconds histogram
runnel_log_sync_seconds_bucket{le="0.01"} 3
runnel_log_sync_seconds_bucket{le="+Inf"} 4
runnel_log_sync_seconds_sum 0.2
runnel_log_sync_seconds_count 4
`

func TestAll(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/metrics" {
			http.NotFound(w, r)
			return
		}
		_, _ = w.Write([]byte(text))
	}))
	defer node.Close()
	gone := httptest.NewServer(http.NotFoundHandler())
	defer gone.Close()
	got := scrape.All(t.Context(), time.Minute, []string{node.Listener.Addr().String(), "", gone.Listener.Addr().String()})
	http.DefaultClient.CloseIdleConnections()

	m := got[0].Metrics
	if got[0].Err != nil || len(m) != 3 {
		t.Fatalf("got %+v", got[0])
	}
	if in := m["runnel_shard_in_records_total"]; len(in) != 2 || in[0].Value+in[1].Value != 15 || in[0].Labels["stream"] != "a" {
		t.Errorf("counters: %+v", in)
	}
	if v, ok := m.Value("runnel_store_spare_bytes"); !ok || v != 1e9 {
		t.Errorf("gauge: %v, %v", v, ok)
	}
	if v, ok := m.Mean("runnel_log_sync_seconds"); !ok || v != 0.05 {
		t.Errorf("mean: %v, %v", v, ok)
	}
	if _, ok := m.Mean("runnel_nothing"); ok {
		t.Error("a metric that is not there has a mean")
	}
	if got[1].Err == nil || got[2].Err == nil {
		t.Errorf("nodes without metrics: %v, %v", got[1].Err, got[2].Err)
	}
}

func TestParseNonsense(t *testing.T) {
	if _, err := scrape.Parse(strings.NewReader("<html>")); err == nil {
		t.Error("a web page is read as metrics")
	}
}
