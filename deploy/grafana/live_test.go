package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/freeport"
	"github.com/runnel-io/runnel/internal/testenv"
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
	runnel, err := testenv.Binary(dir)
	if err != nil {
		t.Fatal(err)
	}
	nodes := threeNodes(t, runnel, filepath.Join(dir, "data"))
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
		{"stream", "create", "jobs", "--mode", "on-demand"},
		{"queue", "create", "billing", "--stream", "jobs"},
	} {
		args = append(args, "--endpoint", nodes[0].grpc, "--config", os.DevNull)
		if out, err := exec.CommandContext(t.Context(), runnel, args...).CombinedOutput(); err != nil {
			t.Fatalf("runnel %v: %v\n%s", args, err, out)
		}
	}
	admins := []string{nodes[0].admin, nodes[1].admin, nodes[2].admin, certified(t, runnel, dir)}
	source := watch(t, prometheus, dir, admins)
	work(t, nodes[1])

	// Each record is put by a call of its own, and is on three nodes.
	const once = `(` + recordsPut + ` and on (stream) runnel_shard_leads{stream="orders"}) / ignoring (stream) sum by () (rate(runnel_aws_requests_total{operation="PutRecord"}[1m])) < 1.5 > 0.5`
	deadline := time.Now().Add(patience)
	for err := source.shows(once); err != nil; err = source.shows(once) {
		if time.Now().After(deadline) {
			t.Fatalf("the records of a stream are not counted once: %v", err)
		}
		time.Sleep(200 * time.Millisecond)
	}
	for _, b := range boards {
		for _, r := range b.rows {
			for _, g := range r.graphs {
				for _, l := range g.lines {
					for err := source.shows(l.expr); err != nil; err = source.shows(l.expr) {
						if time.Now().After(deadline) {
							t.Errorf("%s, %s, %s: %v: %s", b.title, r.title, g.title, err, l.expr)
							break
						}
						time.Sleep(200 * time.Millisecond)
					}
				}
			}
		}
	}
	documented(t, admins, deadline)
}

type addresses struct{ aws, grpc, admin string }

var nodeLine = regexp.MustCompile(`(http://\S+) +(\S+) +http://(\S+)`)

// threeNodes runs three nodes until the test ends.
func threeNodes(t *testing.T, runnel, data string) (nodes []addresses) {
	t.Helper()
	out := start(t, exec.Command(runnel, "dev", "--nodes", "3", "--data-dir", data, "--config", os.DevNull, "--function-uploads",
		"--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--log-level", "error"))
	lines := bufio.NewScanner(out)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "ready") {
		if f := nodeLine.FindStringSubmatch(lines.Text()); f != nil {
			nodes = append(nodes, addresses{f[1], f[2], f[3]})
		}
	}
	if len(nodes) != 3 {
		t.Fatalf("there are %d nodes", len(nodes))
	}
	return nodes
}

// certified runs a node of its own that has a certificate and tiered storage, and tells its admin address.
func certified(t *testing.T, runnel, dir string) string {
	t.Helper()
	certs := filepath.Join(dir, "certs")
	if out, err := exec.CommandContext(t.Context(), runnel, "cert", "cluster", "one", "--cert-dir", certs, "--config", os.DevNull).CombinedOutput(); err != nil {
		t.Fatalf("make certificates: %v\n%s", err, out)
	}
	out := start(t, exec.Command(runnel, "dev", "--data-dir", filepath.Join(dir, "certified"), "--config", os.DevNull, "--tier-to", filepath.Join(dir, "tier"),
		"--http-tls-cert", filepath.Join(certs, "server-one.crt"), "--http-tls-key", filepath.Join(certs, "server-one.key"),
		"--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--log-level", "error"))
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if f := strings.Fields(lines.Text()); len(f) > 1 && f[0] == "admin" {
			return strings.TrimPrefix(f[1], "http://")
		}
	}
	t.Fatal("a node with a certificate does not start")
	return ""
}

// start runs a process until the test ends. Its standard output is the reader.
func start(t *testing.T, cmd *exec.Cmd) io.Reader {
	t.Helper()
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended
		_ = cmd.Wait()
	})
	return out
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
	start(t, exec.Command(prometheus, "--config.file", config, "--storage.tsdb.path", filepath.Join(dir, "series"),
		"--web.listen-address", addr, "--log.level", "error"))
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
