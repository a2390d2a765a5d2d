//go:build integration

package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// bundledNode is a node that runs in this process, from a bundle that is installed below prefix.
type bundledNode struct {
	prefix, conf string
	stop         func()
}

func startBundle(t *testing.T, f clusterFolder, host string) bundledNode {
	t.Helper()
	n := bundledNode{prefix: t.TempDir()}
	n.conf = filepath.Join(n.prefix, "etc/runnel/runnel.conf")
	wantSuccess(t, f.install(t, host, n.prefix))
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		log := &locked{}
		if code := runIn(ctx, t, []string{"server", "--config", n.conf}, cli.Stdio{Out: log, Err: log}); code != cli.ExitOK {
			t.Errorf("%s exited with code %d:\n%s", host, code, log)
		}
	})
	n.stop = func() { cancel(); running.Wait() }
	t.Cleanup(n.stop)
	return n
}

func awaitOutput(t *testing.T, want string, args ...string) {
	t.Helper()
	testenv.EventuallyNoError(t, want, func() error {
		if o := call(t, "", args...); !strings.Contains(o.out+o.err, want) {
			return fmt.Errorf("%+v", o)
		}
		return nil
	})
}

// applicationFlags creates an application's environment, and returns the flags that stand for it.
func applicationFlags(t *testing.T, args ...string) []string {
	t.Helper()
	var v map[string]string
	noError(t, json.Unmarshal([]byte(must(t, "", append([]string{"env", "create", "shop", "--syntax", "json"}, args...)...)), &v))
	key, err := json.Marshal(remote.Key{ID: v["AWS_ACCESS_KEY_ID"], Secret: v["AWS_SECRET_ACCESS_KEY"]})
	noError(t, err)
	return []string{
		"--config", os.DevNull, "--key", newFile(t, "key.json", string(key)), "--endpoint", v["RUNNEL_ENDPOINT"], "--tls-ca", v["RUNNEL_TLS_CA"], "--region", v["RUNNEL_REGION"],
	}
}

func TestClusterFromBundles(t *testing.T) {
	t.Parallel()
	hosts := []string{"127.0.0.2", "127.0.0.3", "127.0.0.4"}
	l, err := net.Listen("tcp", hosts[0]+":0")
	if err != nil {
		testenv.Missing(t, "the loopback addresses 127.0.0.2 to 127.0.0.4", "add them as aliases of the loopback interface")
	}
	noError(t, l.Close())
	addrs, err := freeport.Addrs(4)
	noError(t, err)
	args, ports := []string{"--set", "groups-per-node=1", "--set", "region=eu-west-1"}, map[string]string{}
	for i, name := range []string{"http", "grpc", "admin", "peer"} {
		ports[name] = addrs[i][strings.LastIndexByte(addrs[i], ':'):]
		args = append(args, "--set", name+"="+ports[name])
	}
	f := initFolder(t, append(args, hosts...)...)
	setenv(t, "RUNNEL_CONFIG", f.path("runnel.conf"))

	nodes := []bundledNode{startBundle(t, f, hosts[0])}
	awaitOutput(t, "waiting for 3 nodes to bootstrap the cluster", "health", "--config", nodes[0].conf) // "cluster install" looks for this text
	nodes = append(nodes, startBundle(t, f, hosts[1]), startBundle(t, f, hosts[2]))
	awaitOutput(t, "the cluster requires --auth strict", "cluster", "strict-auth")
	if _, err := os.Stat(f.path("operator.json")); err == nil {
		t.Error("an operator call created an access key")
	}
	mustRun(t, "stream create orders", "stream create secrets", "put orders --random-key")
	wantText(t, must(t, "", "doctor", "--look", "cluster", "--config", nodes[1].conf), "0 failures")
	must(t, "", "backup", t.TempDir(), "--config", nodes[2].conf)
	wantFailure(t, call(t, "", "key", "list", "--config", os.DevNull, "--endpoint", hosts[0]+ports["grpc"], "--tls-ca", f.path("ca.crt")), cli.ExitFailed, "access key")

	for rights, allowed := range map[string]string{
		"":                                "put orders,put secrets,tail orders,tail secrets",
		"--rights deploy":                 "put orders,put secrets,tail orders,tail secrets",
		"--rights produce":                "put orders,put secrets",
		"--streams orders":                "put orders,tail orders",
		"--streams ord* --rights consume": "tail orders",
	} {
		flags := applicationFlags(t, strings.Fields(rights)...)
		for command, rest := range map[string]string{
			"put orders": "--random-key", "put secrets": "--random-key", "tail orders": "--no-follow", "tail secrets": "--no-follow", "key list": "",
		} {
			if o := call(t, "x\n", append(strings.Fields(command+" "+rest), flags...)...); (o.code == cli.ExitOK) != strings.Contains(allowed, command) {
				t.Errorf("with %q, %s: %+v", rights, command, o)
			}
		}
	}
	keys := must(t, "", "key", "list")
	for _, bad := range []string{"--streams=", "--rights=root", "--rights=all --streams=a", "--rights=produce --policy=p", "--out=main.go", "--out=/nowhere/at/all"} {
		if o := call(t, "", append([]string{"env", "create", "bad"}, strings.Fields(bad)...)...); o.code == cli.ExitOK || must(t, "", "key", "list") != keys {
			t.Errorf("%s was accepted or left a key: %+v", bad, o)
		}
	}

	var saved remote.Key
	noError(t, json.Unmarshal([]byte(contentsOf(t, f.path("operator.json"))), &saved))
	must(t, "", "key", "delete", saved.ID)
	awaitOutput(t, "Delete the file", "stream", "list")
	noError(t, os.Remove(f.path("operator.json")))

	// A renewal reaches a running node.
	wantSuccess(t, f.update(t))
	wantSuccess(t, f.install(t, hosts[0], nodes[0].prefix))
	secure, err := (&remote.Remote{Config: config.Client{CA: f.path("ca.crt")}}).TLS()
	noError(t, err)
	conn, err := tls.Dial("tcp", hosts[0]+ports["http"], secure)
	noError(t, err)
	renewed, err := tls.X509KeyPair(f.bundle(t, hosts[0]).Files["server.crt"], f.bundle(t, hosts[0]).Files["server.key"])
	noError(t, err, conn.Close())
	if !conn.ConnectionState().PeerCertificates[0].Equal(renewed.Leaf) {
		t.Error("the node still serves its old certificate")
	}

	// An empty machine with a founder's bundle joins.
	records := must(t, "", "tail", "orders", "--no-follow")
	nodes[1].stop()
	nodes[1] = startBundle(t, f, hosts[1])
	awaitOutput(t, "ready\n", "health", "--config", nodes[1].conf)
	must(t, "", "cluster", "replace", hosts[1]+ports["peer"])
	if got := must(t, "", "tail", "orders", "--no-follow", "--endpoint", hosts[1]+ports["grpc"]); len(got) != len(records) || got == "" {
		t.Errorf("the replacement has the records %q, want %q", got, records)
	}
}
