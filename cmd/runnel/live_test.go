package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/streamcmd"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// running is a `runnel dev` in this process.
type running struct {
	dir   string
	addr  string        // of gRPC
	admin string        // of the first node, once it is ready
	aws   string        // URL of the first node's AWS port, once it is ready
	ready <-chan string // gets it when the node is ready, "" if that never was
	stop  func() outcome
}

// startDev runs `runnel dev` on free ports until it is ready, and makes it the
// endpoint of all other commands.
func startDev(t *testing.T, dir string, args ...string) *running {
	t.Helper()
	n := startNodeCommand(t, dir, append([]string{"dev"}, args...)...)
	setenv(t, "RUNNEL_ENDPOINT", n.addr)
	return n
}

// startNodeCommand runs a command that serves, on free ports, until it is ready.
func startNodeCommand(t *testing.T, dir string, args ...string) *running {
	t.Helper()
	n := runNodeCommand(t, dir, args...)
	if n.addr = <-n.ready; n.addr == "" {
		o := n.stop()
		t.Fatalf("%s did not get ready: code %d\n%s%s", args[0], o.code, o.out, o.err)
	}
	return n
}

// runNodeCommand runs a command that serves, on free ports.
func runNodeCommand(t *testing.T, dir string, args ...string) *running {
	t.Helper()
	ctx, cancel := context.WithCancelCause(context.Background())
	r, w := io.Pipe()
	errs := &locked{}
	ended := make(chan int, 1)
	go func() {
		args := append(args, "--data-dir", dir, "--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--admin", "127.0.0.1:0")
		code := runIn(ctx, t, args, cli.Stdio{In: strings.NewReader(""), Out: w, Err: errs})
		w.Close()
		ended <- code
	}()
	ready, all := make(chan string, 1), make(chan string, 1)
	n := &running{dir: dir, ready: ready}
	go func() {
		addr, out := untilReady(r)
		n.admin, n.aws = adminOf(out), regexp.MustCompile(`https?://\S+`).FindString(out)
		ready <- addr
		b, _ := io.ReadAll(r)
		all <- out + string(b)
	}()
	n.stop = sync.OnceValue(func() outcome {
		cancel(errors.New("test is over"))
		o := outcome{code: <-ended}
		o.out, o.err = <-all, errs.String()
		return o
	})
	t.Cleanup(func() { n.stop() })
	return n
}

// adminOf finds the address in what a node that runs alone tells; "" of others.
func adminOf(out string) string {
	_, rest, _ := strings.Cut(out, "  admin ")
	addr, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(rest), "http://"), " ")
	return addr
}

// untilReady reads the addresses. addr is that of gRPC, "" if the output ended first.
func untilReady(r io.Reader) (addr, out string) {
	br := bufio.NewReader(r)
	for {
		line, err := br.ReadString('\n')
		out += line
		switch f := strings.Fields(line); {
		case len(f) > 1 && f[0] == "gRPC":
			addr = f[1]
		case len(f) > 2 && addr == "" && strings.HasPrefix(f[1], "http://"):
			addr = f[2] // the first node of several
		}
		if strings.HasPrefix(line, "ready") {
			return addr, out
		}
		if err != nil {
			return "", out
		}
	}
}

type locked struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *locked) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *locked) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// must runs a command that has to succeed and returns its standard output.
func must(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	o := call(t, stdin, args...)
	if o.code != cli.ExitOK {
		t.Fatalf("runnel %s: code %d\n%s%s", strings.Join(args, " "), o.code, o.out, o.err)
	}
	return o.out
}

func lines(n int) (text string, all []string) {
	for i := range n {
		all = append(all, fmt.Sprintf("line %d", i))
	}
	return strings.Join(all, "\n") + "\n", all
}

func TestALife(t *testing.T) {
	t.Parallel()
	dev := startDev(t, filepath.Join(t.TempDir(), "data"), "--quotas", "off")
	must(t, "", "stream", "create", "orders", "--shards", "2")
	text, all := lines(1000)
	if out := must(t, text, "put", "orders", "--random-key"); !strings.Contains(out, "1,000 records into orders") {
		t.Errorf("summary of put:\n%s", out)
	}
	if out := must(t, "", "stream", "reshard", "orders", "--shards", "4"); !strings.Contains(out, "from 2 open shards to 4, ACTIVE") {
		t.Errorf("reshard says %q", out)
	}
	must(t, "last\n", "put", "orders", "-", "--partition-key", "k")
	got := strings.Split(strings.TrimSuffix(must(t, "", "tail", "orders", "--no-follow"), "\n"), "\n")
	slices.Sort(got)
	want := append(all, "last")
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%d records came back of %d", len(got), len(want))
	}
	var view streamcmd.StreamView
	if err := json.Unmarshal([]byte(must(t, "", "stream", "describe", "orders", "--output", "json")), &view); err != nil {
		t.Fatal(err)
	}
	if view.OpenShards != 4 || len(view.Shards) != 6 || view.Shards[5].Parent == "" || view.Shards[0].State != "closed" {
		t.Errorf("described as %+v", view)
	}

	if o := call(t, "", "inspect", dev.dir); o.code != cli.ExitLocked {
		t.Errorf("inspect of a running node: %+v", o)
	}
	second := call(t, "", "dev", "--data-dir", dev.dir, "--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--admin", "127.0.0.1:0")
	if second.code != cli.ExitLocked || !strings.Contains(second.err, "is in use by another process") {
		t.Errorf("a second node: %+v", second)
	}
	if o := dev.stop(); o.code != cli.ExitOK || strings.Count(o.out, "ready") != 1 || !strings.Contains(o.out, "stopped") {
		t.Errorf("stop: %+v", o)
	}

	out := must(t, "", "inspect", dev.dir)
	if !strings.Contains(out, "1,001 records") || !strings.Contains(out, "no corruption found") {
		t.Errorf("inspect:\n%s", out)
	}
	startDev(t, dev.dir)
	if got := strings.Count(must(t, "", "tail", "orders", "--no-follow"), "\n"); got != 1001 {
		t.Errorf("%d records after a restart", got)
	}
	must(t, "", "stream", "delete", "orders")
	if o := call(t, "", "stream", "describe", "orders"); o.code != cli.ExitNotFound {
		t.Errorf("describe of a deleted stream: %+v", o)
	}
}

func TestPutAndTail(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--quotas", "off")
	must(t, "", "stream", "create", "s")

	// The order of one key, and JSON out.
	text, all := lines(3000)
	must(t, text, "put", "s", "--partition-key", "k")
	if got := must(t, "", "tail", "s", "--from", "horizon", "--no-follow"); got != text {
		t.Errorf("%d of %d bytes came back, or in another order", len(got), len(text))
	}
	var records []remote.RecordView
	dec := json.NewDecoder(strings.NewReader(must(t, "", "tail", "s", "--no-follow", "--output", "json", "--limit", "2")))
	for {
		var v remote.RecordView
		if err := dec.Decode(&v); err != nil {
			break
		}
		records = append(records, v)
	}
	if len(records) != 2 || *records[1].Data != all[1] || records[1].PartitionKey != "k" {
		t.Fatalf("as JSON: %+v", records)
	}

	// From a sequence number; and of the wrong shard.
	if got := must(t, "", "tail", "s", "--no-follow", "--from", records[1].Sequence, "--limit", "1"); got != all[1]+"\n" {
		t.Errorf("from a sequence number: %q", got)
	}
	if o := call(t, "", "tail", "s", "--from", records[1].Sequence, "--shard", "shardId-000000000009"); o.code != cli.ExitUsage {
		t.Errorf("a number of another shard: %+v", o)
	}
	if got := must(t, "", "tail", "s", "--no-follow", "--from", "1h", "--limit", "1"); got != all[0]+"\n" {
		t.Errorf("from an hour ago: %q", got)
	}

	// Keys from fields, and lines that cannot be sent.
	o := call(t, "{\"id\": 7}\n{\"no\": 1}\n", "put", "s", "--key-field", "$.id")
	if o.code != cli.ExitPartial || !strings.Contains(o.err, `line 2: $.id: the record has no member "id"`) ||
		!strings.Contains(o.err, "Every line up to 1 is stored") {
		t.Errorf("a line without a key: %+v", o)
	}
	long := strings.Repeat("x", stream.DefaultMaxRecordBytes)
	o = call(t, "a\n"+long+"\nb\n", "put", "s", "--partition-key", "k", "--skip-bad", "--output", "json")
	var sum streamcmd.PutView
	if err := json.Unmarshal([]byte(o.out), &sum); err != nil || o.code != cli.ExitOK || sum.Records != 2 || sum.Skipped != 1 ||
		!strings.Contains(o.err, "skipped: line 2") {
		t.Errorf("a long line, skipped: %v, code %d, %q", err, o.code, o.err)
	}
	if o := call(t, "x\n", "put", "nothing", "--random-key"); o.code != cli.ExitNotFound {
		t.Errorf("put into nothing: %+v", o)
	}
}

func TestStreamCommandsTwice(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--quotas", "off", "--shard-limit", "5")
	if out := must(t, "", "stream", "list"); !strings.Contains(out, "There are no streams") {
		t.Errorf("empty list: %q", out)
	}
	must(t, "", "stream", "create", "s", "--shards", "2", "--retention", "48h")
	if o := call(t, "", "stream", "create", "s"); o.code != cli.ExitInUse || !strings.Contains(o.err, "--if-not-exists") {
		t.Errorf("create twice: %+v", o)
	}
	if out := must(t, "", "stream", "create", "s", "--if-not-exists"); !strings.Contains(out, "already exists: ACTIVE, 2 shards, retention 48 hours") {
		t.Errorf("create if it does not exist: %q", out)
	}
	if out := must(t, "", "stream", "reshard", "s", "--shards", "2"); !strings.Contains(out, "already has 2 open shards") {
		t.Errorf("reshard to the same: %q", out)
	}
	if o := call(t, "", "stream", "create", "large", "--shards", "6"); o.code != cli.ExitFailed || o.err == "" {
		t.Errorf("over the shard limit: %+v", o)
	}
	if out := must(t, "", "stream", "list"); !strings.Contains(out, "s     ACTIVE") {
		t.Errorf("list:\n%s", out)
	}
	must(t, "", "stream", "delete", "s")
	must(t, "", "stream", "delete", "s", "--if-exists")
	if o := call(t, "", "stream", "delete", "s"); o.code != cli.ExitNotFound {
		t.Errorf("delete twice: %+v", o)
	}
}

func TestTailFollowsChildren(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--quotas", "off")
	must(t, "", "stream", "create", "s")
	must(t, "one\n", "put", "s", "--partition-key", "k")
	ctx, cancel := context.WithCancelCause(t.Context())
	r, w := io.Pipe()
	errs := &locked{}
	ended := make(chan int, 1)
	go func() {
		code := runIn(ctx, t, []string{"tail", "s", "--from", "horizon"}, cli.Stdio{In: strings.NewReader(""), Out: w, Err: errs})
		w.Close()
		ended <- code
	}()
	br := bufio.NewReader(r)
	next := func(want string) {
		t.Helper()
		if got, err := br.ReadString('\n'); got != want+"\n" {
			t.Errorf("tail shows %q, %v; want %q", got, err, want)
		}
	}
	next("one")
	must(t, "", "stream", "reshard", "s", "--shards", "2")
	must(t, "two\n", "put", "s", "--partition-key", "k")
	next("two")
	must(t, "", "stream", "reshard", "s", "--shards", "1")
	must(t, "three\n", "put", "s", "--partition-key", "k")
	next("three")
	cancel(&cli.Interrupted{Signal: os.Interrupt})
	if code := <-ended; code != cli.ExitInterrupted {
		t.Errorf("tail ended with code %d: %s", code, errs)
	}
}

// Who interrupts a put is told up to where everything is stored.
func TestPutInterrupted(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--quotas", "off")
	must(t, "", "stream", "create", "s")
	ctx, cancel := context.WithCancelCause(t.Context())
	in, w := io.Pipe()
	out, errs := &locked{}, &locked{}
	ended := make(chan int, 1)
	go func() {
		ended <- runIn(ctx, t, []string{"put", "s", "--partition-key", "k"}, cli.Stdio{In: in, Out: out, Err: errs})
	}()
	if _, err := io.WriteString(w, "one\ntwo\n"); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "both lines are stored", func() bool { return strings.Count(must(t, "", "tail", "s", "--no-follow"), "\n") >= 2 })
	cancel(&cli.Interrupted{Signal: os.Interrupt})
	w.Close()
	if code := <-ended; code != cli.ExitInterrupted || !strings.Contains(errs.String(), "Every line up to 2 is stored") {
		t.Errorf("put ended with code %d: %s", code, errs)
	}
}
