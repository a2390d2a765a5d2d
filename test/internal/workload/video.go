package workload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/videoclient"
)

// cameraTimeout is how long a camera waits for PERSISTED before it tries the next node.
const cameraTimeout = 8 * time.Second

// Camera describes the load of a video stream.
type Camera struct {
	Stream        string
	FirstNode     int
	FragmentBytes int
	Pause         time.Duration // near the end of each fragment, so that faults find one partly stored
	// Forgetful cameras drop the unacknowledged fragments of a broken upload. Others send them again.
	Forgetful bool
}

// Video uploads fragments and follows them through every node. Each PERSISTED fragment must be stored
// under its number. No fragment may be repeated, reordered or changed, or vanish once it was read.
type Video struct {
	camera   Camera
	nodes    []videoclient.Stream
	clients  *clients
	startMs  int64
	uploads  atomic.Int64 // that have ended
	draining atomic.Bool

	mu        sync.Mutex
	sent      []videoclient.Fragment // with a number once it is persisted
	persisted int                    // the index after the latest persisted fragment
	followed  [][]videoclient.Fragment
	lastError error // of an upload
	finished  bool
}

// StartVideo creates a video stream and starts its load.
func StartVideo(t testing.TB, nodes processes.Cluster, camera Camera) *Video {
	t.Helper()
	v := &Video{camera: camera, startMs: time.Now().Add(-24 * time.Hour).UnixMilli(), followed: make([][]videoclient.Fragment, len(nodes))}
	for _, url := range nodes.URLs() {
		v.nodes = append(v.nodes, videoclient.Stream{URL: url, Name: camera.Stream})
	}
	Create(t, "video stream "+camera.Stream, func() error { return v.nodes[0].Create(t.Context()) })
	v.clients = newClients(t)
	v.clients.run(v.record)
	for node := range nodes {
		after := ""
		v.clients.repeat(func(ctx context.Context) time.Duration {
			after = v.follow(ctx, node, after)
			return 100 * time.Millisecond
		})
	}
	return v
}

// Node returns the index of the node that the camera uploads to.
func (v *Video) Node() int { return (v.camera.FirstNode + int(v.uploads.Load())) % len(v.nodes) }

// record uploads to one node after the other, until an upload ends with all its fragments persisted.
func (v *Video) record(ctx context.Context) {
	for first := 0; !v.finished && ctx.Err() == nil; retry.Sleep(ctx, 50*time.Millisecond) {
		err := v.upload(ctx, first)
		v.uploads.Add(1)
		v.mu.Lock()
		v.lastError, v.finished = err, errors.Is(err, io.EOF) && v.draining.Load() && v.persisted == len(v.sent)
		if first = v.persisted; v.camera.Forgetful {
			first = len(v.sent)
		}
		v.mu.Unlock()
	}
}

func (v *Video) upload(ctx context.Context, first int) error {
	var sender sync.WaitGroup
	defer sender.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watchdog := time.AfterFunc(cameraTimeout, cancel)
	defer watchdog.Stop()
	up, err := v.nodes[v.Node()].Upload(ctx)
	if err != nil {
		return err
	}
	sender.Go(func() { v.send(ctx, up, first) })
	for {
		ack, err := up.Persisted()
		if err != nil {
			return err
		}
		watchdog.Reset(cameraTimeout)
		i := int(ack.FragmentTimecode-v.startMs) / 1000
		v.mu.Lock()
		v.sent[i].Number, v.persisted = ack.FragmentNumber, i+1
		v.mu.Unlock()
	}
}

func (v *Video) send(ctx context.Context, up *videoclient.Upload, first int) {
	defer up.Close()
	const frames = 5
	for i, last := first, false; !last; i++ {
		cluster := mkvtest.Fragment(v.startMs+int64(i)*1000, frames, v.camera.FragmentBytes/frames)
		v.mu.Lock()
		if i == len(v.sent) {
			v.sent, last = append(v.sent, videoclient.Fragment{Checksum: videoclient.Checksum(cluster)}), v.draining.Load()
		}
		v.mu.Unlock()
		cut := len(cluster) * 9 / 10
		_, _ = up.Write(cluster[:cut]) // The next write fails too.
		retry.Sleep(ctx, v.camera.Pause)
		if _, err := up.Write(cluster[cut:]); err != nil {
			return
		}
	}
}

// follow reads until the response breaks, and returns the number to resume after.
func (v *Video) follow(ctx context.Context, node int, after string) string {
	media, err := v.nodes[node].Follow(ctx, after)
	if err != nil {
		return after
	}
	defer media.Close()
	for {
		f, err := media.Next()
		if err != nil {
			return after
		}
		v.mu.Lock()
		v.followed[node], after = append(v.followed[node], f), f.Number
		v.mu.Unlock()
	}
}

// AwaitProgress waits until a new fragment is persisted.
func (v *Video) AwaitProgress(ctx context.Context) error {
	v.mu.Lock()
	want := len(v.sent) + 1
	v.mu.Unlock()
	return v.await(ctx, func() error { return atLeast("persisted fragments", v.persisted, want) })
}

// Drain ends the upload, and waits until every follower has its last fragment.
func (v *Video) Drain(ctx context.Context) error {
	v.draining.Store(true)
	defer v.clients.stop()
	return v.await(ctx, func() error {
		if !v.finished {
			return errors.New("the upload has not ended")
		}
		for node, read := range v.followed {
			if !slices.Contains(read, v.sent[len(v.sent)-1]) {
				return fmt.Errorf("the follower on node %d has %d fragments, but not the last of %d", node, len(read), len(v.sent))
			}
		}
		return nil
	})
}

func (v *Video) await(ctx context.Context, check func() error) error {
	return testenv.Poll(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		if err := check(); err != nil {
			return fmt.Errorf("%s: %w (the last upload ended with: %v)", v.camera.Stream, err, v.lastError)
		}
		return nil
	})
}

// Check lists and reads the whole stream through each node.
func (v *Video) Check(ctx context.Context) error {
	for i, node := range v.nodes {
		stored, err := node.ReadAll(ctx)
		if err != nil {
			return err
		}
		if err := v.compare(stored); err != nil {
			return fmt.Errorf("%v: %w", node, err)
		}
		if !slices.Equal(stored, v.followed[i]) {
			return fmt.Errorf("%v: the %d fragments that were followed are not the %d that are stored", node, len(v.followed[i]), len(stored))
		}
	}
	return nil
}

func (v *Video) compare(stored []videoclient.Fragment) error {
	for i, want := range v.sent {
		optional := v.camera.Forgetful && want.Number == ""
		switch {
		case len(stored) > 0 && (stored[0] == want || optional && stored[0].Checksum == want.Checksum):
			stored = stored[1:]
		case !optional:
			return fmt.Errorf("fragment %d of %d is %v, want %v", i, len(v.sent), stored[:min(1, len(stored))], want)
		}
	}
	if len(stored) > 0 {
		return fmt.Errorf("fragment %s follows the camera's last", stored[0].Number)
	}
	return nil
}

func (v *Video) String() string {
	return fmt.Sprintf("%d fragments sent in %d uploads, %d stored", len(v.sent), v.uploads.Load(), len(v.followed[0]))
}
