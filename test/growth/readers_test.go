//go:build faults && linux

package growth

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// installed is where test/clients/install.sh puts the clients.
const installed = "../../bin/clients"

// requireClients skips the test unless the third-party clients are installed and can reach only loopback.
// In CI it fails the test instead.
func requireClients(t *testing.T) {
	stop := t.Skipf
	if os.Getenv("CI") != "" {
		stop = t.Fatalf
	}
	if _, err := os.Stat(installed + "/kcl-v3/classes"); err != nil {
		stop(`the Kinesis Client Library is missing; run "make growth": %v`, err)
	}
	interfaces, err := net.Interfaces()
	check(t, err)
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 && i.Flags&net.FlagLoopback == 0 {
			stop(`third-party clients run only under .ci/isolated; run "make growth"`)
		}
	}
}

// reader is a workload in another process, which reads a stream of lines and prints the events that
// test/clients/kcl/workers.py describes. It must get each shard's records exactly once and in order.
type reader struct {
	*processes.Process
	client *client.Client
	stream string
}

func (s *scenario) startBoto3(stream, mode string) reader {
	python := processes.Program{Binary: installed + "/python/bin/python", Env: s.awsEnv}
	return reader{python.Spawn(s.t, "testdata/read.py", s.nodes[0].URL(), stream, mode), s.client, stream}
}

func (s *scenario) startKCL(stream string) reader {
	// The worker stops when its input ends, which a pipe that it also holds open for writing never does.
	pipe := filepath.Join(s.t.TempDir(), "input")
	check(s.t, syscall.Mkfifo(pipe, 0o600))
	java := processes.Program{Wrapper: []string{"sh", "-c", `exec "$@" <>"$0"`, pipe}, Binary: "java", Env: s.awsEnv}
	worker := java.Spawn(s.t, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m",
		"-cp", installed+"/kcl-v3/classes:"+installed+"/kcl-v3/jars/*", "Main", s.nodes[1].URL(), stream, "worker", "FANOUT")
	return reader{worker, s.client, stream}
}

// received returns the records so far, by shard.
func (r reader) received() map[string][]string {
	shardOf, records := map[string]string{}, map[string][]string{}
	for line := range strings.Lines(r.Log()) {
		switch words := strings.SplitN(line, " ", 4); {
		case len(words) == 4 && words[0] == "start":
			shardOf[words[1]] = words[2]
		case len(words) == 3 && words[0] == "record":
			shard := shardOf[words[1]]
			records[shard] = append(records[shard], words[2])
		}
	}
	return records
}

// compare reads the stream, waits until the process has got as far, and compares the two. Unless the
// stream is complete, the process may be ahead.
func (r reader) compare(ctx context.Context, complete bool) error {
	shards, err := r.client.ListShards(ctx, r.stream, client.ShardFilter{})
	for _, shard := range shards {
		var got, want []string
		for record, err := range r.client.ReadShard(ctx, r.stream, shard.ID, client.Horizon()) {
			if err != nil {
				return err
			}
			want = append(want, string(record.Data))
		}
		timedOut := testenv.Poll(ctx, func() error {
			if got = r.received()[shard.ID]; len(got) < len(want) && r.Running() {
				return errors.New("the reader is behind")
			}
			return nil
		})
		if !complete {
			got = got[:min(len(got), len(want))]
		}
		if err := errors.Join(timedOut, workload.Equal(shard.ID, got, want)); err != nil {
			return err
		}
	}
	return err
}

func (r reader) AwaitProgress(ctx context.Context) error { return r.compare(ctx, false) }

// Drain does nothing, because another workload puts the records.
func (r reader) Drain(context.Context) error { return nil }

func (r reader) Check(ctx context.Context) error { return r.compare(ctx, true) }

func (r reader) String() string {
	count := 0
	for _, records := range r.received() {
		count += len(records)
	}
	return fmt.Sprint(count, " records")
}
