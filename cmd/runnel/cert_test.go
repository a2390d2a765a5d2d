package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

func TestCertCluster(t *testing.T) {
	t.Parallel()
	setenv(t, "RUNNEL_CERT_DIR", filepath.Join(t.TempDir(), "certs"))
	if o := call(t, "", "cert", "cluster"); o.code != cli.ExitUsage || !strings.Contains(o.err, "specify the node names") {
		t.Errorf("without names: %+v", o)
	}
	const node = "server-10.0.0.1.crt  expires in 364 days"
	if out := must(t, "", "cert", "cluster", "10.0.0.1", "two"); strings.Count(out, "made") != 6 || !strings.Contains(out, node) {
		t.Errorf("at first:\n%s", out)
	}
	if out := must(t, "", "cert", "cluster", "10.0.0.1", "two", "three", "--hosts", "localhost"); strings.Count(out, "kept") != 6 || strings.Count(out, "made") != 2 {
		t.Errorf("with a third:\n%s", out)
	}
	apart := t.TempDir()
	for _, done := range []string{"made", "kept"} {
		if out := must(t, "", "cert", "cluster", "four", "--out", apart); strings.Count(out, done+"  "+apart) != 2 {
			t.Errorf("in another directory:\n%s", out)
		}
	}
	if keys, err := filepath.Glob(filepath.Join(apart, "*ca.key")); err != nil || len(keys) != 0 {
		t.Errorf("nodes are given %v, %v", keys, err)
	}
}

// TestThreeNodesWithTLS founds the cluster of docs/operations/deploy.md, with its commands: three
// nodes that trust each other by certificates, and want keys from who uses them.
func TestThreeNodesWithTLS(t *testing.T) {
	testenv.IntegrationOnly(t) // in real time, over real sockets
	certs := filepath.Join(t.TempDir(), "certs")
	setenv(t, "RUNNEL_CERT_DIR", certs)
	file := func(name string) string { return filepath.Join(certs, name) }
	must(t, "", "cert", "cluster", "10.0.0.1", "10.0.0.2", "10.0.0.3")
	peers := []string{testnet.Addr(t), testnet.Addr(t), testnet.Addr(t)}
	var nodes []*running
	for i, name := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} {
		nodes = append(nodes, runNodeCommand(t, t.TempDir(), "server", "--auth", "strict", "--quotas", "off", "--log-level", "error",
			"--peer", peers[i], "--join", strings.Join(peers, ","), "--bootstrap-expect", "3",
			"--peer-ca", file("node-ca.crt"), "--peer-cert", file("node-"+name+".crt"), "--peer-key", file("node-"+name+".key"),
			"--grpc-tls-cert", file("server-"+name+".crt"), "--grpc-tls-key", file("server-"+name+".key"), "--grpc-tls-client-ca", file("ca.crt"),
			"--http-tls-cert", file("server-"+name+".crt"), "--http-tls-key", file("server-"+name+".key")))
	}
	for _, n := range nodes {
		if n.addr = <-n.ready; n.addr == "" {
			t.Fatalf("a node did not get ready: %+v", n.stop())
		}
	}
	must(t, "", "cert", "client", "ann")
	setenv(t, "RUNNEL_ENDPOINT", nodes[0].addr)
	if o := call(t, "", "stream", "list"); o.code == cli.ExitOK {
		t.Error("a client without TLS is served")
	}
	setenv(t, "RUNNEL_TLS_CA", file("ca.crt"))
	must(t, "", "cluster", "status", "--tls-cert", file("client-ann.crt"), "--tls-key", file("client-ann.key"))
	if o := call(t, "", "stream", "create", "orders"); o.code != cli.ExitFailed || !strings.Contains(o.err, "not signed") {
		t.Errorf("without a key: %+v", o)
	}

	made := must(t, "", "key", "create", "--user", "billing", "--output", "json")
	key := file("billing.json")
	if err := os.WriteFile(key, []byte(made), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, "", "stream", "create", "orders", "--shards", "3", "--key", key)
	var v remote.Key
	if err := json.Unmarshal([]byte(made), &v); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_ACCESS_KEY_ID", v.ID)
	t.Setenv("AWS_SECRET_ACCESS_KEY", v.Secret)
	text, _ := lines(100)
	must(t, text, "put", "orders", "--random-key")
	setenv(t, "RUNNEL_ENDPOINT", nodes[2].addr)
	if got := must(t, "", "tail", "orders", "--no-follow"); strings.Count(got, "\n") != 100 {
		t.Errorf("%d lines of 100", strings.Count(got, "\n"))
	}
	must(t, "", "bench", "verify", "--duration", "200ms", "--rate", "200") // loads speak TLS and sign, too
}

func TestCertFiles(t *testing.T) {
	t.Parallel()
	setenv(t, "RUNNEL_CERT_DIR", t.TempDir())
	if o := call(t, "", "cert", "server", "one"); o.code != cli.ExitUsage || !strings.Contains(o.err, "runnel cert ca") {
		t.Errorf("without authorities: %+v", o)
	}
	must(t, "", "cert", "ca")
	must(t, "", "cert", "server", "one", "--days", "20", "--hosts", "one.example.com")
	for _, args := range [][]string{{"cert", "ca"}, {"cert", "server", "one"}} {
		if o := call(t, "", args...); o.code != cli.ExitInUse {
			t.Errorf("%v writes over what is there: %+v", args, o)
		}
	}
	renewed := t.TempDir()
	must(t, "", "cert", "server", "one", "--out", renewed)
	if o := call(t, "", "cert", "node", "../one"); o.code == cli.ExitOK {
		t.Error("a name leads out of the directory")
	}
	var views []local.CertView
	if err := json.Unmarshal([]byte(must(t, "", "cert", "show", "--output", "json")), &views); err != nil || len(views) != 3 {
		t.Fatalf("%v %v", views, err)
	}
	one := views[2]
	if one.Name != "one" || one.DaysLeft != 19 || one.Issuer != "Runnel servers and operators" || strings.Join(one.Hosts, " ") != "localhost one.example.com 127.0.0.1 ::1" {
		t.Errorf("%+v", one)
	}
	if out := must(t, "", "cert", "show", filepath.Join(renewed, "server-one.crt")); !strings.Contains(out, "364 days") {
		t.Errorf("show says\n%s", out)
	}
}
