package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// patience is for a cluster, and for a Prometheus that has seen it for a while.
const patience = 2 * time.Minute

// TestEveryGraphHasData asks a real Prometheus, which watches a cluster at work, everything
// that the dashboards ask.
func TestEveryGraphHasData(t *testing.T) {
	testenv.IntegrationOnly(t)
	prometheus, err := exec.LookPath("prometheus")
	if err != nil {
		testenv.Missing(t, "Prometheus", "apt-get install prometheus")
	}
	dir := t.TempDir()
	runnel := processes.Runnel(t)
	dev := processes.StartDev(t, runnel, "--nodes", "3", "--quotas", "on", "--function-uploads", "--log-level", "error")
	nodes := dev.Announced()
	failing := filepath.Join(dir, "refused.json")
	if err := os.WriteFile(failing, []byte(refused), 0o600); err != nil {
		t.Fatal(err)
	}
	handler := filepath.Join(dir, "audit.py")
	if err := os.WriteFile(handler, []byte("def handler(event, context):\n    pass\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"stream", "create", "orders", "--shards", "2"},
		{"delivery", "create", "archive", "--from", "orders", "--to", "lake/orders/", "--buffer-for", "1s"},
		{"delivery", "create", "clicks", "--to", "lake/clicks/", "--buffer-for", "1s"},
		{"delivery", "create", "refused", "--from", "orders", "--destination", failing},
		{"app", "create", "filter", "--source", "orders", "--column", "n INTEGER", "--sql", "SELECT STREAM n FROM orders", "--start"},
		{"function", "deploy", "audit", handler, "--stream", "orders"},
		{"stream", "create", "audits"},
		{"put", "audits", handler, "--random-key"},
		{"stream", "create", "jobs", "--mode", "on-demand"},
		{"queue", "create", "billing", "--stream", "jobs"},
	} {
		dev.CLI().MustRun(t, args...)
	}
	other := certified(t, runnel, dir)
	other.CLI().MustRun(t, "mirror", "create", "standby", "--from", dev.GRPC, "--stream", "audits")
	admins := []string{nodes[0].Admin, nodes[1].Admin, nodes[2].Admin, other.Admin}
	source := watch(t, prometheus, dir, admins)
	work(t, nodes[1])

	// Each record is put by a call of its own, and is on three nodes.
	const once = `(` + recordsPut + ` and on (stream) runnel_shard_leads{stream="orders"}) / ignoring (stream) sum by () (rate(aws_kinesis_put_record_success_total{stream_name="orders"}[1m])) < 1.5 > 0.5`
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := testenv.Poll(ctx, func() error { return source.shows(once) }); err != nil {
		t.Fatalf("the records of a stream are not counted once: %v", err)
	}
	for _, b := range boards {
		for _, r := range b.rows {
			for _, g := range r.graphs {
				for _, l := range g.lines {
					if err := testenv.Poll(ctx, func() error { return source.shows(l.expr) }); err != nil {
						t.Errorf("%s, %s, %s: %v: %s", b.title, r.title, g.title, err, l.expr)
					}
				}
			}
		}
	}
	documented(ctx, t, admins)
}

// certified runs a node of its own that has a certificate and tiered storage, and may mirror the cluster.
func certified(t *testing.T, runnel processes.Program, dir string) *processes.Node {
	t.Helper()
	certs := filepath.Join(dir, "certs")
	runnel.MustRun(t, "cert", "cluster", "one", "--cert-dir", certs)
	return processes.StartDev(t, runnel, "--tier-to", filepath.Join(dir, "tier"), "--quotas", "on", "--log-level", "error",
		"--http-tls-cert", filepath.Join(certs, "server-one.crt"), "--http-tls-key", filepath.Join(certs, "server-one.key"), "--delivery-local")
}

// server is the address of a Prometheus.
type server string

// watch runs a Prometheus that scrapes the nodes.
func watch(t *testing.T, prometheus, dir string, admins []string) server {
	t.Helper()
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(dir, "prometheus.yml")
	text := fmt.Sprintf("global: {scrape_interval: 1s}\nscrape_configs:\n  - job_name: runnel\n    static_configs: [{targets: [%s]}]\n", strings.Join(admins, ", "))
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	processes.Program{Binary: prometheus}.Spawn(t, "--config.file", config, "--storage.tsdb.path", filepath.Join(dir, "series"),
		"--web.listen-address", addr, "--log.level", "error")
	return server(addr)
}

// shows is nil if a graph of the expression has something to draw.
func (s server) shows(expr string) error {
	asking := http.Client{Timeout: 10 * time.Second}
	resp, err := asking.Get("http://" + string(s) + "/api/v1/query?query=" + url.QueryEscape(expr))
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	var answer struct {
		Error string
		Data  struct{ Result []struct{ Value [2]any } }
	}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		return err
	}
	if answer.Error != "" {
		return errors.New(answer.Error)
	}
	for _, r := range answer.Data.Result {
		if text, _ := r.Value[1].(string); text != "NaN" {
			if _, err := strconv.ParseFloat(text, 64); err == nil {
				return nil
			}
		}
	}
	return errors.New("no data")
}
