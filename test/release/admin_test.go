//go:build release

package release

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// adminRoutes are the released routes of the admin address.
var adminRoutes = []string{
	"/", "/healthz", "/readyz", "/metrics",
	"/debug/pprof/", "/debug/pprof/heap", "/debug/pprof/symbol", "/debug/pprof/profile?seconds=1", "/debug/pprof/trace?seconds=0.01",
}

// TestAdminAPI gives a node of each binary the same work, and compares their routes
// and metrics. It does not see a metric that only a failure or a peer creates.
func TestAdminAPI(t *testing.T) { forEachRelease(t, testAdminAPI) }

func testAdminAPI(t *testing.T, r release) {
	describe := func(p processes.Program) document {
		n := newNode(t, newSiteWith(t, r, p), "server", "--bootstrap-expect", "1", "--pprof")
		n.start(p)
		data, s := newDataset("metrics"), n.connect(n.createAdminKey())
		data.populate(s, r)
		data.observe(s)
		data.checkKeys(s)
		if r.hasServices() {
			// In every version, these gauges come from the tables' background pass, which runs every 1 to 15 seconds.
			testenv.Eventually(t, "the node reports the tables' destinations", func() bool {
				_, text, err := get("http://" + n.Admin + "/metrics")
				return err == nil && strings.Contains(text, "runnel_table_destination_failing{")
			})
		}
		if r == lastRelease {
			n.waitForListedMetrics()
		}
		api := describeAdminAPI(t, "http://"+n.Admin)
		n.Stop()
		return api
	}
	released := listOf(t, r, "admin.json", func() document { return describe(r.program(t)) })
	for _, route := range adminRoutes {
		if status := released["status of "+route]; status != "200" {
			t.Errorf("the release responds to %s with status %v", route, status)
		}
	}
	diffDocuments(released, describe(currentProgram(t))).wantNone(t)
}

// waitForListedMetrics keeps the result from depending on the machine's speed, because some metrics
// appear only after a service's next background pass.
func (n *node) waitForListedMetrics() {
	n.t.Helper()
	if *writeLists {
		time.Sleep(30 * time.Second) // No list says yet what to wait for.
		return
	}
	listed := decode[document](n.t, readList(n.t, "admin.json"))
	testenv.EventuallyNoError(n.t, "the node exports the release's metrics", func() error {
		_, text, err := get("http://" + n.Admin + "/metrics")
		for key := range listed {
			if name, ok := strings.CutPrefix(key, "type of "); ok && !strings.Contains(text, "# TYPE "+name+" ") {
				err = errors.Join(err, fmt.Errorf("%s is missing", name))
			}
		}
		return err
	})
}

// describeAdminAPI returns the status of each route, and the type and label names
// of each of Runnel's own metrics.
func describeAdminAPI(t *testing.T, url string) document {
	t.Helper()
	api := document{}
	for _, route := range adminRoutes {
		status, _, err := get(url + route)
		check(t, err)
		api["status of "+route] = strconv.Itoa(status)
	}
	_, text, err := get(url + "/metrics")
	check(t, err)
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text))
	check(t, err)
	for name, family := range families {
		if !strings.HasPrefix(name, "runnel_") {
			continue
		}
		api["type of "+name] = family.GetType().String()
		for _, metric := range family.GetMetric() {
			for _, label := range metric.GetLabel() {
				api["label "+label.GetName()+" of "+name] = "present"
			}
		}
	}
	if len(api) == len(adminRoutes) {
		t.Fatalf("%s/metrics has none of Runnel's metrics", url)
	}
	return api
}

func TestAdminAPIFindsPlantedBreaks(t *testing.T) {
	t.Parallel()
	const old = "# TYPE runnel_puts_total counter\nrunnel_puts_total{stream=\"a\"} 1\n"
	describe := func(t *testing.T, metrics string, missing ...string) document {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if slices.Contains(missing, r.URL.Path) {
				w.WriteHeader(http.StatusNotFound)
			}
			_, _ = io.WriteString(w, metrics)
		}))
		defer server.Close()
		return describeAdminAPI(t, server.URL)
	}
	for _, c := range []struct{ name, from, to, missing, want string }{
		{"other values", `"a"} 1`, `"b"} 2`, "", ""},
		{"metric renamed", "puts", "writes", "", "type of runnel_puts_total: missing"},
		{"type changed", "counter", "gauge", "", "changed from COUNTER to GAUGE"},
		{"label renamed", "stream", "name", "", "label stream of runnel_puts_total: missing"},
		{"route removed", "", "", "/healthz", "status of /healthz: changed from 200 to 404"},
	} {
		t.Run(c.name, func(t *testing.T) {
			diffDocuments(describe(t, old), describe(t, strings.ReplaceAll(old, c.from, c.to), c.missing)).want(t, c.want)
		})
	}
}
