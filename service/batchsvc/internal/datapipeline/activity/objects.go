package activity

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"path"
	"strings"

	"github.com/klauspost/compress/gzip"
	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/stream"
)

// eachObject visits the objects of a data node with their relative names.
func (a *attempt) eachObject(ctx context.Context, d definition.Data, visit func(name string, content io.Reader) error) (found bool, _ error) {
	open := func(at lake.Location, name string) error {
		content, err := a.objects.Open(ctx, at)
		if err != nil {
			return err
		}
		defer content.Close()
		return visit(name, cancellable{ctx, content})
	}
	if !d.Folder {
		return true, open(d.Location, path.Base(d.Location.Key))
	}
	for o, err := range a.objects.List(ctx, d.Location) {
		if found = true; err == nil {
			err = open(o.Location, strings.TrimPrefix(o.Key, d.Location.Key))
		}
		if err != nil {
			return found, err
		}
	}
	return found, nil
}

// cancellable ends the reading of a local file, which ignores the context.
type cancellable struct {
	ctx context.Context
	io.Reader
}

func (c cancellable) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.Reader.Read(p)
}

// put streams what write writes into an object, which it replaces. If write fails, the object is unchanged.
func (a *attempt) put(ctx context.Context, at lake.Location, compress bool, write func(io.Writer) error) error {
	err := a.objects.Check(ctx, lake.ActionPut, at)
	if err != nil {
		return err
	}
	r, w := io.Pipe()
	defer w.CloseWithError(io.ErrUnexpectedEOF) // after a panic
	var upload errgroup.Group
	upload.Go(supervise.ErrFunc(ctx, func() (err error) {
		defer func() { r.CloseWithError(err) }()
		content := bufio.NewReader(r)
		// A query can take hours to its first row, and stores discard idle uploads. The pipe repeats any error.
		_, _ = content.Peek(1)
		return a.objects.Replace(ctx, at, content)
	}))
	if err = writeBuffered(w, compress, write); err != nil { // with a code, the lake does not log it as a failure of the storage
		w.CloseWithError(stream.Errorf(stream.CodeInvalidArgument, "the content is incomplete"))
	}
	w.Close()
	return cmp.Or(err, upload.Wait())
}

func writeBuffered(w io.Writer, compress bool, write func(io.Writer) error) error {
	buffer := bufio.NewWriterSize(w, 64<<10)
	if !compress {
		return cmp.Or(write(buffer), buffer.Flush())
	}
	compressor := gzip.NewWriter(buffer)
	return cmp.Or(write(compressor), compressor.Close(), buffer.Flush())
}
