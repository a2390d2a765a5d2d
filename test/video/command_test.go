//go:build faults && linux

package video

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/videoclient"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// command is a workload that pipes fragments into one `runnel video put`. The command must outlast
// every fault, and store each fragment once.
type command struct {
	nodes     []videoclient.Stream
	process   *processes.Process
	stop      context.CancelFunc
	fed       chan struct{} // closed at the end of the input
	checksums []string      // may be read after fed
	begun     atomic.Int64  // fragments
}

func startCommand(t *testing.T, nodes processes.Cluster, name string) *command {
	ctx, stop := context.WithCancel(t.Context())
	c := &command{stop: stop, fed: make(chan struct{})}
	for _, n := range nodes {
		c.nodes = append(c.nodes, create(t, n, name))
	}
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	cli := nodes.CLI()
	cli.Wrapper = []string{"sh", "-c", `exec "$@" <"$0"`, pipe}
	c.process = cli.Spawn(t, "video", "put", name)
	input, err := os.OpenFile(pipe, os.O_WRONLY, 0)
	must(t, err)
	go c.feed(ctx, input)
	t.Cleanup(func() {
		_ = input.Close() // interrupts a write
		<-c.fed
	})
	return c
}

func (c *command) feed(ctx context.Context, input *os.File) {
	defer close(c.fed)
	defer input.Close()
	const frames = 25
	_, err := input.Write(mkvtest.Header(mkvtest.H264))
	for i := int64(0); err == nil && ctx.Err() == nil; i++ {
		c.begun.Add(1)
		size := 10_000
		if i%3 == 0 {
			size = spanningBytes
		}
		cluster := mkvtest.Fragment(i*1000, frames, size/frames)
		c.checksums = append(c.checksums, fmt.Sprint(videoclient.Checksum(cluster)))
		_, err = input.Write(cluster)
		retry.Sleep(ctx, 500*time.Millisecond)
	}
}

// AwaitProgress waits until any node lists a new fragment.
func (c *command) AwaitProgress(ctx context.Context) error {
	want, turn := int(c.begun.Load())+1, 0
	err := testenv.Poll(ctx, func() error {
		brief, cancel := context.WithTimeout(ctx, time.Second) // The node may be frozen.
		defer cancel()
		turn++
		listed, err := c.nodes[turn%len(c.nodes)].List(brief, videoclient.ServerTime)
		if len(listed) < want && c.process.Running() {
			return errors.Join(err, fmt.Errorf("%s has %d of %d fragments", c.nodes[0].Name, len(listed), want))
		}
		return nil
	})
	if !c.process.Running() {
		return fmt.Errorf("the command has exited:\n%s", c.process.LogTail())
	}
	return err
}

func (c *command) Drain(ctx context.Context) error {
	c.stop()
	select {
	case <-ctx.Done():
		return errors.New("the command did not exit at the end of its input")
	case <-c.process.Exited():
	}
	<-c.fed
	if code := c.process.Wait(); code != 0 {
		return fmt.Errorf("the command exited with code %d:\n%s", code, c.process.LogTail())
	}
	return nil
}

func (c *command) Check(ctx context.Context) error {
	for _, node := range c.nodes {
		stored, err := node.ReadAll(ctx)
		if err != nil {
			return err
		}
		var got []string
		for _, f := range stored {
			got = append(got, fmt.Sprint(f.Checksum))
		}
		if err := workload.Equal(fmt.Sprint(node), got, c.checksums); err != nil {
			return err
		}
	}
	return nil
}

func (c *command) String() string {
	return fmt.Sprintf("%d fragments piped in; the command said:\n%s", len(c.checksums), c.process.LogTail())
}
