//go:build faults && linux

package video

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/test/internal/videoclient"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const (
	containerMiB = 512
	// prompt is shorter than the time after which a node drops a stalled peer, so that others cannot
	// succeed by waiting for that.
	prompt = 15 * time.Second
)

// TestLargeFragmentsAndStalledPeers asks one node of three for many times its memory. As in
// test/services, the nodes get a container's heap limit, and their peaks must stay within the container's.
func TestLargeFragmentsAndStalledPeers(t *testing.T) {
	nodes := processes.StartCluster(t, processes.Runnel(t, fmt.Sprintf("GOMEMLIMIT=%dMiB", containerMiB*4/5)), 3)
	puts := workload.StartStream(t, nodes, "ledger", 4)
	camera := workload.StartVideo(t, nodes, workload.Camera{Stream: "door", FragmentBytes: 300_000, Pause: 500 * time.Millisecond})
	largest := mkvtest.Fragment(time.Now().UnixMilli(), 100, 499_900)
	var streams []videoclient.Stream
	for i := range 100 {
		streams = append(streams, create(t, nodes[0], fmt.Sprint("large-", i)))
	}
	read := func(ctx context.Context, s videoclient.Stream) error {
		stored, err := s.ReadAll(ctx)
		if err == nil && (len(stored) != 1 || stored[0].Checksum != videoclient.Checksum(largest)) {
			err = fmt.Errorf("%s has the fragments %v", s.Name, stored)
		}
		return err
	}
	// Each phase starts its clients, and checks the others' progress while they are still connected.
	phase := func(name string, clients int, client func(ctx context.Context, i int) error) {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			must(t, together(clients, func(i int) error { return client(ctx, i) }))
			workload.Must(t, prompt, puts.AwaitProgress)
			workload.Must(t, prompt, camera.AwaitProgress)
			workload.Must(t, prompt, func(ctx context.Context) error { return read(ctx, streams[0]) })
			peak := peakMiB(t, nodes)
			if t.Logf("at most %.0f MiB resident", peak); peak >= containerMiB {
				t.Error("a node would have been killed")
			}
			must(t, puts.TakeFailure())
		})
	}

	const large = 12
	phase("uploads", large, func(ctx context.Context, i int) error {
		up, err := streams[i].Upload(ctx)
		if err != nil {
			return err
		}
		return up.Put(largest)
	})
	phase("readers", large, func(ctx context.Context, i int) error { return read(ctx, streams[i]) })
	phase("stalled uploads", len(streams), func(ctx context.Context, i int) error {
		up, err := streams[i].Upload(ctx)
		if err == nil {
			_, err = up.Write(largest[:spanningBytes])
		}
		return err
	})
	stall := func(name string, clients int, path string, request func() videoclient.Members) {
		var accepted atomic.Int64
		phase(name, clients, func(ctx context.Context, i int) error {
			_, err := streams[1+i%(large-1)].Open(ctx, path, request()) // Nobody reads the body.
			if err == nil {
				accepted.Add(1)
			} else if strings.Contains(err.Error(), "LimitExceededException") {
				return nil
			}
			return err
		})
		if t.Logf("%d of %d %s were accepted", accepted.Load(), clients, name); accepted.Load() == 0 {
			t.Fail()
		}
	}
	stall("stalled readers", 100, "/getMedia", func() videoclient.Members {
		return videoclient.Members{"StartSelector": videoclient.Members{"StartSelectorType": "EARLIEST"}}
	})
	stall("stalled clips", large, "/getClip", func() videoclient.Members {
		now := float64(time.Now().Unix())
		return videoclient.Members{"ClipFragmentSelector": videoclient.Range(videoclient.ServerTime, now-3600, now)}
	})

	workload.Must(t, timeout, func(ctx context.Context) error {
		return errors.Join(puts.Drain(ctx), camera.Drain(ctx), puts.Check(ctx), camera.Check(ctx))
	})
}
