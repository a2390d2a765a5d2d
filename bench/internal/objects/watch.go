// Package objects watches a bucket for the objects of a delivery stream, and reads them.
package objects

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// listEvery is the pause between two listings. An object counts as present when a listing shows
	// it, so latencies are too high by up to this time and that of one listing.
	listEvery = 20 * time.Millisecond
	// maxExisting bounds the objects that are there at the start, because every listing has them.
	maxExisting = 5000
	// tidyAbove is the length of a listing at which a Watcher that may remove objects begins to.
	// Removing them earlier would add work to the store that is being measured.
	tidyAbove = 200
	// failureTimeout is how long the bucket may fail before the watch does. Nodes may be restarting.
	failureTimeout = 2 * time.Minute
	retryEvery     = 250 * time.Millisecond

	readers       = 4
	queuedObjects = 1 << 16
)

// Object is an object of the delivery stream.
type Object struct {
	Seen        time.Time // when a listing first had it
	StoredBytes int
	Content     []byte // decompressed
}

// Watcher finds the new objects of one delivery stream.
type Watcher struct {
	bucket        destination.Archive
	prefix, after string // of the listings
	namePrefix    string // of the last element of the objects' names
	format        pack.Format
	tidy          bool
	known         map[string]bool
}

// listing holds the objects that one listing had for the first time.
type listing struct {
	at    time.Time
	names []string
	long  bool // it had more than tidyAbove objects in all
}

// NewWatcher returns a watcher that ignores the objects that exist now. With tidy, it may remove
// objects that it has read, which keeps listings fast in a long run.
func NewWatcher(ctx context.Context, bucket destination.Archive, d client.Delivery, tidy bool) (*Watcher, error) {
	w := &Watcher{bucket: bucket, namePrefix: path.Base(d.Name) + "-", format: pack.Format(d.Bucket.Compression), tidy: tidy, known: map[string]bool{}}
	var hasExpression bool
	w.prefix, _, hasExpression = strings.Cut(d.Bucket.Prefix, "!{")
	if zone, err := time.LoadLocation(d.Bucket.TimeZone); err == nil && !hasExpression {
		// The names continue with the hour, so older ones need no listing. The margin is for buffered
		// records, the nodes' clocks and daylight saving time.
		w.after = w.prefix + time.Now().Add(-2*time.Hour).In(zone).Format("2006/01/02/15")
	}
	for name, err := range bucket.List(ctx, w.prefix, w.after) {
		if err != nil {
			return nil, err
		}
		if w.known[name] = true; len(w.known) > maxExisting {
			return nil, fmt.Errorf("%s/%s has more than %d objects, so listing it is too slow to time new ones; use a delivery stream with a prefix of its own",
				d.Bucket.Name, w.prefix, maxExisting)
		}
	}
	return w, nil
}

// Run passes each new object to found until ctx ends, and then returns nil. Objects that appeared
// together are passed concurrently, and after all that appeared earlier.
func (w *Watcher) Run(ctx context.Context, found func(context.Context, Object) error) error {
	// Listing has its own goroutine, so that reading one object does not make the next seem late.
	listings := make(chan listing, queuedObjects)
	group, running := errgroup.WithContext(ctx)
	group.Go(func() error {
		defer close(listings)
		return w.poll(running, listings)
	})
	// So has removing, which is slow, so that it does not hold up reading and show as lag.
	removals := make(chan []string)
	group.Go(func() error {
		for names := range removals {
			_ = each(running, names, w.bucket.Remove) // what is left is removed after the run
		}
		return nil
	})
	group.Go(func() error {
		defer close(removals)
		return w.readListings(running, listings, removals, found)
	})
	if err := group.Wait(); ctx.Err() == nil {
		return err
	}
	return nil
}

// readListings reads the objects of each listing, and offers those that it has read for removal.
func (w *Watcher) readListings(ctx context.Context, listings <-chan listing, removals chan<- []string, found func(context.Context, Object) error) error {
	var read []string
	for l := range listings {
		if err := each(ctx, l.names, func(ctx context.Context, name string) error { return w.read(ctx, name, l.at, found) }); err != nil {
			return err
		}
		if !w.tidy {
			continue
		}
		if l.long {
			select {
			case removals <- read:
				read = nil
			default: // the last ones are still being removed
			}
		}
		// The newest objects stay: removing a folder's last one would race with the next delivery.
		read = append(read, l.names...)
	}
	return nil
}

func (w *Watcher) poll(ctx context.Context, out chan<- listing) error {
	for retry.Sleep(ctx, listEvery) {
		var all []string
		err := persist(ctx, func() (err error) {
			all, err = list(ctx, w.bucket, w.prefix, w.after)
			return err
		})
		if err != nil {
			return err
		}
		l := listing{at: time.Now(), long: len(all) > tidyAbove}
		for _, name := range all {
			if !w.known[name] && strings.HasPrefix(path.Base(name), w.namePrefix) {
				w.known[name], l.names = true, append(l.names, name)
			}
		}
		if len(l.names) > 0 {
			select {
			case out <- l:
			case <-ctx.Done():
			}
		}
	}
	return nil
}

func (w *Watcher) read(ctx context.Context, name string, seen time.Time, found func(context.Context, Object) error) error {
	var stored []byte
	err := persist(ctx, func() error {
		r, err := w.bucket.Open(ctx, name)
		if err != nil {
			return err
		}
		stored, err = readAll(r)
		return errors.Join(err, r.Close())
	})
	if err != nil {
		return err
	}
	content, err := decompress(stored, w.format)
	if err != nil {
		return fmt.Errorf("decompress %s as %s: %w; if it is error output, see \"runnel delivery status\"", name, w.format, err)
	}
	return found(ctx, Object{Seen: seen, StoredBytes: len(stored), Content: content})
}

// RemoveAll removes the objects whose names start with prefix.
func RemoveAll(ctx context.Context, bucket destination.Archive, prefix string) error {
	names, err := list(ctx, bucket, prefix, "")
	if err != nil {
		return err
	}
	return each(ctx, names, bucket.Remove)
}

func list(ctx context.Context, bucket destination.Archive, prefix, after string) (names []string, _ error) {
	for name, err := range bucket.List(ctx, prefix, after) {
		if err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// each calls do for several names at a time, and returns the first error.
func each(ctx context.Context, names []string, do func(context.Context, string) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(readers)
	for _, name := range names {
		group.Go(func() error { return do(ctx, name) })
	}
	return group.Wait()
}

// persist calls do until it succeeds, or has failed for failureTimeout.
func persist(ctx context.Context, do func() error) error {
	for began := time.Now(); ; {
		if err := do(); err == nil || time.Since(began) > failureTimeout || !retry.Sleep(ctx, retryEvery) {
			return err
		}
	}
}
