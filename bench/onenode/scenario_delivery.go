package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
	"github.com/runnel-io/runnel/bench/onenode/internal/results"
	"github.com/runnel-io/runnel/client"
)

const (
	idleDeliveries     = 1000
	goalIdleDeliveries = 100 << 20
	goalAtOnce         = time.Second
	goalClassic        = 61 * time.Second

	deliveryEvery = 50 * time.Millisecond // a record is put into each
)

// runDelivery looks at delivery streams that have little to do: what a thousand cost that get
// nothing, and how long records take to the object that holds them.
func runDelivery(ctx context.Context, b *bench) error {
	err := b.with(ctx, "delivery", func(n *node) error {
		c, err := n.connect(connections)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		if err := b.objectDelays(ctx, c); err != nil {
			return err
		}
		if err := b.idleDeliveries(ctx, n, c); err != nil {
			return err
		}
		return b.firstDelays(ctx, c)
	})
	return errors.Join(err, b.remove("delivery"))
}

func idleName(i int) string { return fmt.Sprintf("idle-%04d", i) }

// idleDeliveries makes delivery streams that get nothing, and looks what they cost.
func (b *bench) idleDeliveries(ctx context.Context, n *node, c *client.Client) error {
	for i := range idleDeliveries {
		if err := c.CreateDelivery(ctx, idleName(i), "", client.Bucket{Name: "idle", BufferMiB: 5, BufferFor: 5 * time.Minute}); err != nil {
			return err
		}
	}
	if err := host.Pause(ctx, 30*time.Second); err != nil {
		return err
	}
	n.memory.Phase()
	before, err := n.ownTime()
	if err != nil {
		return err
	}
	span := max(b.seconds(idleSeconds), 10*time.Second)
	if err := host.Pause(ctx, span); err != nil {
		return err
	}
	after, err := n.ownTime()
	if err != nil {
		return err
	}
	b.report.Below("delivery", "resident memory with 1,000 idle delivery streams", goalIdleDeliveries, float64(n.memory.Phase()), mebibytes)
	b.report.Note("delivery", "CPU use with 1,000 idle delivery streams, share of one core", fmt.Sprintf("%.1f %%", 100*(after-before).Seconds()/span.Seconds()))
	return nil
}

// firstDelays puts one record into each of some delivery streams that have been idle.
func (b *bench) firstDelays(ctx context.Context, c *client.Client) error {
	const woken = 200
	to := client.Bucket{Name: "woken", BufferMiB: 1}
	for i := range woken {
		if err := c.UpdateDelivery(ctx, idleName(i), 1, to); err != nil {
			return err
		}
	}
	waits, err := watchObjects(ctx, c, idleName, filepath.Join(b.dataDir("delivery"), "delivery", to.Name), woken*deliveryEvery)
	b.report.Below("delivery", "put-to-object latency, unbuffered, first record of an idle delivery stream, p99", goalAtOnce.Seconds(), waits.At(0.99).Seconds(), seconds)
	b.report.Note("delivery", fmt.Sprintf("put-to-object latency, median of %d", waits.Len()), took(waits.At(0.5)))
	return err
}

// buffers are two delivery streams: one without a buffer, one with the hints that are usual.
var buffers = []struct {
	to    client.Bucket
	lasts float64 // seconds
	what  string
	goal  time.Duration
	share float64 // of the records
}{
	{client.Bucket{Name: "at-once", BufferMiB: 1}, 30, "put-to-object latency, unbuffered, p99", goalAtOnce, 0.99},
	{client.Bucket{Name: "classic", BufferMiB: 1, BufferFor: time.Minute}, 65, "put-to-object latency, 60 s or 1 MiB buffer, max", goalClassic, 1},
}

// objectDelays puts a record at a time into each.
func (b *bench) objectDelays(ctx context.Context, c *client.Client) error {
	waits := make([]results.Delays, len(buffers))
	var all errgroup.Group
	for i, d := range buffers {
		all.Go(func() (err error) {
			if err := createDelivery(ctx, c, d.to); err != nil {
				return err
			}
			name := func(int) string { return d.to.Name }
			waits[i], err = watchObjects(ctx, c, name, filepath.Join(b.dataDir("delivery"), "delivery", d.to.Name), b.seconds(d.lasts))
			return err
		})
	}
	err := all.Wait()
	for i, d := range buffers {
		b.report.Below("delivery", d.what, d.goal.Seconds(), waits[i].At(d.share).Seconds(), seconds)
		b.report.Note("delivery", fmt.Sprintf("put-to-object latency, median of %d", waits[i].Len()), took(waits[i].At(0.5)))
	}
	return err
}

func createDelivery(ctx context.Context, c *client.Client, to client.Bucket) error {
	if err := c.CreateDelivery(ctx, to.Name, "", to); err != nil {
		return err
	}
	for {
		d, err := c.DescribeDelivery(ctx, to.Name)
		if err != nil || d.Status == "ACTIVE" {
			return err
		}
		if err := host.Pause(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// watchObjects puts records that say when they were put, and tells how long each took to its object.
func watchObjects(ctx context.Context, c *client.Client, name func(record int) string, dir string, lasts time.Duration) (waits results.Delays, err error) {
	var putting errgroup.Group
	count := int(lasts / deliveryEvery)
	putting.Go(func() error {
		for i := range count {
			if _, err := c.PutDelivery(ctx, name(i), [][]byte{fmt.Appendln(nil, time.Now().UnixNano())}); err != nil {
				return err
			}
			if err := host.Pause(ctx, deliveryEvery); err != nil {
				return err
			}
		}
		return nil
	})
	seen := map[string]bool{}
	for begun := time.Now(); waits.Len() < count; {
		if time.Since(begun) > lasts+2*time.Minute {
			return waits, errors.Join(fmt.Errorf("only %d of %d records were delivered", waits.Len(), count), putting.Wait())
		}
		if err := eachNew(dir, seen, func(content []byte) error {
			now := time.Now()
			for _, line := range bytes.Fields(content) {
				at, err := strconv.ParseInt(string(line), 10, 64)
				if err != nil {
					return err
				}
				waits.Add(now.Sub(time.Unix(0, at)))
			}
			return nil
		}); err != nil {
			return waits, errors.Join(err, putting.Wait())
		}
		if err := host.Pause(ctx, 5*time.Millisecond); err != nil {
			return waits, err
		}
	}
	return waits, putting.Wait()
}

// eachNew reads the files below dir that were not there before.
func eachNew(dir string, seen map[string]bool, do func(content []byte) error) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || e.IsDir() || seen[path] {
			return err
		}
		seen[path] = true
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return do(content)
	})
}
