package tier

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"
)

const (
	// stallTimeout ends a request that delivers nothing for this long. The time that the caller
	// spends between reads does not count.
	stallTimeout = 20 * time.Second
	// maxResumes is how often a download that breaks off is resumed within one page.
	maxResumes = 2
)

var (
	errTruncated = errors.New("it is shorter than when it was uploaded")
	errStalled   = fmt.Errorf("the object store sent nothing for %s", stallTimeout)
)

// A download reads a range of an object in order, normally with one request.
type download struct {
	store       Source
	name        string
	offset, end int64

	// The request in progress, if body is not nil.
	body    io.ReadCloser
	request context.Context
	cancel  context.CancelCauseFunc
	stall   *time.Timer
}

// read fills p with the next bytes.
func (d *download) read(ctx context.Context, p []byte) error {
	for resumes := 0; len(p) > 0; {
		if d.body == nil {
			if err := d.open(ctx); err != nil {
				return readError(d.name, err)
			}
		}
		d.stall.Reset(stallTimeout)
		n, err := d.body.Read(p)
		d.stall.Stop()
		p, d.offset = p[n:], d.offset+int64(n)
		if err == nil || len(p) == 0 {
			continue
		}
		if err == io.EOF { // a broken connection gives io.ErrUnexpectedEOF instead
			err = errTruncated
		}
		err = d.cause(err)
		d.close()
		if resumes++; resumes > maxResumes || ctx.Err() != nil {
			if resumes > maxResumes && errors.Is(err, syscall.EIO) { // the file opens, so this is no outage
				return corrupt(d.name, syscall.EIO)
			}
			return readError(d.name, err)
		}
	}
	return nil
}

func (d *download) open(ctx context.Context) error {
	request, cancel := context.WithCancelCause(ctx)
	d.request, d.cancel = request, cancel
	d.stall = time.AfterFunc(stallTimeout, func() { cancel(errStalled) })
	defer d.stall.Stop()
	body, err := d.store.OpenRange(request, d.name, d.offset, d.end-d.offset)
	if err != nil {
		defer cancel(nil)
		return d.cause(err)
	}
	d.body = body
	return nil
}

// cause returns why the request was cancelled, or err if it was not.
func (d *download) cause(err error) error {
	if cause := context.Cause(d.request); cause != nil {
		return cause
	}
	return err
}

func (d *download) close() {
	if d.body != nil {
		_ = d.body.Close() // checksums decide whether the bytes are good
		d.cancel(nil)
		d.body = nil
	}
}
