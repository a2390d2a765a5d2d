package workload

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Delivery delivers a stream to a directory. The objects must hold each record of the stream exactly
// once, and must not change once they are visible.
type Delivery struct {
	Dir string // of the objects

	rounds  Rounds
	clients *clients
	seen    objects
	changed error
}

// StartDelivery creates a stream and a delivery stream of that name, and starts the load. buckets is
// the nodes' --delivery-to.
func StartDelivery(t testing.TB, nodes processes.Cluster, name, buckets string, opts ...client.Option) *Delivery {
	t.Helper()
	c := Connect(t, nodes.Endpoint(), opts...)
	CreateStream(t, c, name, client.StreamSpec{Shards: 3})
	// Without a buffer interval, an object is nearly always on its way when a node is killed.
	Create(t, "the delivery stream", func() error {
		return c.CreateDelivery(t.Context(), name, name, client.Bucket{Name: name, BufferMiB: 1})
	})
	AwaitDelivery(t, c, name)
	d := &Delivery{Dir: filepath.Join(buckets, name), rounds: Rounds{Client: c, Stream: name}, seen: objects{}}
	d.clients = d.rounds.start(t)
	return d
}

// AwaitDelivery waits until a delivery stream is active.
func AwaitDelivery(t testing.TB, c *client.Client, name string) {
	t.Helper()
	testenv.EventuallyNoError(t, name+" is active", func() error {
		d, err := c.DescribeDelivery(t.Context(), name)
		if err == nil && d.Status != "ACTIVE" {
			return fmt.Errorf("it is %s", d.Status)
		}
		return err
	})
}

// AwaitProgress waits until all of a new round is delivered.
func (d *Delivery) AwaitProgress(ctx context.Context) error {
	round := d.rounds.fresh()
	return testenv.Poll(ctx, func() error {
		lines, err := d.look()
		return errors.Join(err, hasRound(lines, round))
	})
}

// Drain waits until the objects equal the stream. It returns the difference if ctx ends first.
func (d *Delivery) Drain(ctx context.Context) error {
	d.clients.stop()
	return testenv.Poll(ctx, func() error { return d.Check(ctx) })
}

// Check implements Workload.
func (d *Delivery) Check(ctx context.Context) error {
	stored, err := Records(ctx, d.rounds.Client, d.rounds.Stream)
	if err != nil {
		return err
	}
	lines, err := d.look()
	for round := 0; round < d.rounds.Done() && err == nil; round++ {
		err = hasRound(lines, round)
	}
	return errors.Join(err, d.changed, Equal("the delivered objects", lines, sorted(stored)))
}

// look returns the sorted lines of all objects, and notes if an object has changed or disappeared.
func (d *Delivery) look() ([]string, error) {
	now, err := readObjects(d.Dir)
	if err != nil {
		return nil, err
	}
	for name, content := range d.seen {
		if now[name] != content {
			d.changed = fmt.Errorf("object %s has changed from %q to %q", name, content, now[name])
		}
	}
	d.seen = now
	return now.sortedLines(), nil
}

func hasRound(sortedLines []string, round int) error {
	for key := range Keys {
		if _, found := slices.BinarySearch(sortedLines, roundLine(key, round)); !found {
			return fmt.Errorf("record %q is not delivered", roundLine(key, round))
		}
	}
	return nil
}

func (d *Delivery) String() string {
	return fmt.Sprintf("%d records in %d objects", len(d.seen.sortedLines()), len(d.seen))
}

// objects maps the names of files to their contents.
type objects map[string]string

func readObjects(dir string) (objects, error) {
	all := objects{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		all[path] = string(content)
		return err
	})
	return all, err
}

func (o objects) sortedLines() (lines []string) {
	for _, content := range o {
		lines = slices.AppendSeq(lines, strings.Lines(content))
	}
	slices.Sort(lines)
	return lines
}
