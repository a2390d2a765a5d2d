package main

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/stream"
)

// waitActive waits until the stream can be used, showing its status meanwhile.
func (r *remote) waitActive(ctx context.Context, c *client.Client, name string, w waitSettings) (client.StreamInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	bar := progress.NewBar(r.std.err, -1, "waiting until "+name+" is ACTIVE", false)
	defer bar.Finish()
	defer bar.Spin()()
	info, err := c.WaitActive(ctx, name)
	return info, late(ctx, err, name, w.timeout)
}

func (r *remote) waitDeleted(ctx context.Context, c *client.Client, name string, w waitSettings) error {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	bar := progress.NewBar(r.std.err, -1, "waiting until "+name+" is deleted", false)
	defer bar.Finish()
	defer bar.Spin()()
	return late(ctx, c.WaitDeleted(ctx, name), name, w.timeout)
}

// late names the limit that was reached, and what to do.
func late(ctx context.Context, err error, name string, limit time.Duration) error {
	if err == nil || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return err
	}
	return &failure{
		Code: exitUnavailable,
		Err:  stream.Errorf(stream.CodeUnavailable, "timed out waiting for %s after %s", name, limit),
		Hint: `The change continues in the background. Check "runnel stream describe ` + name + `", or use a longer --timeout.`,
	}
}
