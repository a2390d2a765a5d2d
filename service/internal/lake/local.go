package lake

import (
	"cmp"
	"context"
	"io"
	"os"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/stream"
)

const (
	parallelDownloads = 16
	// recheckBytes is how much is copied between checks of the disk, which other writers fill too.
	recheckBytes = 64 << 20
)

// Scratch is where Local puts copies of objects. Its owner removes them.
type Scratch struct {
	Dir string
	// Reserve is called with the size of all copies before any is made, and with 0 from time to time
	// while they are made, possibly concurrently. Its error ends Local. It may be nil.
	Reserve func(bytes int64) error
}

// Local returns the path of a file for each object, after it has checked that the caller may read them all.
// The objects must come from List, which skips symbolic links.
//
// An object in a directory is used in place, unless a program could take its path for a glob pattern and so
// read other files. Other objects are copied to files without an extension.
func (v *View) Local(ctx context.Context, objects []Object, scratch Scratch) ([]string, error) {
	paths := make([]string, len(objects))
	var copies []int
	var bytes int64
	for i, o := range objects {
		b, err := v.bucket(ctx, ActionGet, o.Location)
		if err != nil {
			return nil, err
		}
		if paths[i] = b.path(o.Key); paths[i] == "" || strings.ContainsAny(paths[i], `*?[\`) {
			copies, bytes = append(copies, i), bytes+o.Size
		}
	}
	if bytes > 0 && scratch.Reserve != nil {
		if err := scratch.Reserve(bytes); err != nil {
			return nil, err
		}
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	space := &spaceWatcher{Scratch: scratch, stop: stop}
	downloads, ctx := errgroup.WithContext(ctx)
	downloads.SetLimit(parallelDownloads)
	for _, i := range copies {
		downloads.Go(supervise.ErrFunc(ctx, func() (err error) {
			paths[i], err = v.download(ctx, objects[i], space)
			return err
		}))
	}
	if err := downloads.Wait(); err != nil {
		return nil, err
	}
	return paths, nil
}

func (v *View) download(ctx context.Context, o Object, space *spaceWatcher) (string, error) {
	r, err := v.OpenRange(ctx, o.Location, 0, o.Size+1) // the extra byte shows whether the object has grown
	if err != nil {
		return "", err
	}
	defer r.Close()
	f, err := os.CreateTemp(space.Dir, "object-")
	if err != nil {
		return "", v.scratchError(o, err)
	}
	n, err := io.Copy(io.MultiWriter(space, f), io.LimitReader(r, o.Size+1))
	switch err = cmp.Or(err, f.Close()); {
	case err == nil && n != o.Size:
		err = stream.Errorf(stream.CodeUnavailable, "%s changed while it was being read; try again", o.Location)
	case err != nil && ctx.Err() == nil && stream.CodeOf(err) == stream.CodeInternal:
		err = v.scratchError(o, err)
	}
	return f.Name(), err
}

func (v *View) scratchError(o Object, err error) error {
	v.lake.Logger.Warn("cannot write a temporary copy of an object", "error", err)
	return stream.Errorf(stream.CodeUnavailable, "cannot make a temporary copy of %s; the node's log has the cause", o.Location)
}

// spaceWatcher counts the bytes of all downloads, and stops them when Reserve fails.
type spaceWatcher struct {
	Scratch
	stop   context.CancelCauseFunc
	copied atomic.Int64
}

func (w *spaceWatcher) Write(p []byte) (int, error) {
	size := int64(len(p))
	if w.copied.Add(size)%recheckBytes < size && w.Reserve != nil {
		if err := w.Reserve(0); err != nil {
			w.stop(err)
			return 0, err
		}
	}
	return len(p), nil
}
