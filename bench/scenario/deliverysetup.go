package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/bench/internal/objects"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// describeEvery is the pause between two descriptions of a delivery stream, which have a quota.
const describeEvery = 250 * time.Millisecond

// onExistingDelivery runs the load on the user's delivery stream, and leaves its objects alone.
func (r *Run) onExistingDelivery(ctx context.Context) error {
	d, err := r.cfg.Service.(nativeService).Client().DescribeDelivery(ctx, r.cfg.Delivery.Name)
	if err != nil {
		return err
	}
	if problem := whyNotTimeable(d.Delivery); problem != "" {
		return stream.Errorf(stream.CodeInvalidArgument, "cannot time the records of delivery stream %s: %s", d.Name, problem)
	}
	bucket, err := r.cfg.Delivery.Buckets.Open(ctx, d.Bucket.Name)
	if err != nil {
		return err
	}
	return r.loadDelivery(ctx, d.Delivery, bucket, false)
}

// whyNotTimeable returns why the records would not be found in a delivery stream's objects, or "".
func whyNotTimeable(d client.Delivery) string {
	var destination struct {
		S3 *struct {
			Conversion struct{ Enabled bool } `json:"DataFormatConversionConfiguration"`
			Processing struct {
				Enabled    bool
				Processors []struct{ Type string }
			} `json:"ProcessingConfiguration"`
		} `json:"ExtendedS3DestinationDescription"`
	}
	switch err := json.Unmarshal([]byte(d.Destination), &destination); {
	case d.Status != client.StatusActive:
		return fmt.Sprintf("its status is %s", d.Status)
	case d.Paused != "":
		return "it is paused: " + d.Paused
	case err != nil || destination.S3 == nil:
		return "its destination is not a bucket"
	case destination.S3.Conversion.Enabled:
		return "it converts them to Parquet or ORC"
	}
	for _, p := range destination.S3.Processing.Processors {
		if destination.S3.Processing.Enabled && p.Type != "AppendDelimiterToRecord" && p.Type != "MetadataExtraction" {
			return fmt.Sprintf("its %s processor may change them", p.Type)
		}
	}
	return ""
}

// onTemporaryDelivery runs the load on a new delivery stream that reads source, or takes direct
// puts if that is "". It removes what it has created, and all the objects.
func (r *Run) onTemporaryDelivery(ctx context.Context, source string) (err error) {
	c, buckets, to := r.cfg.Service.(nativeService).Client(), r.cfg.Delivery.Buckets, r.cfg.Delivery.To
	id := fmt.Sprintf("bench-delivery-%08x", rand.Uint32())
	name := r.cfg.NamePrefix + id
	to.Prefix, to.ErrorPrefix = id+"/records/", id+"/errors/"
	r.say("creating delivery stream %s", name)
	// An interrupted creation could leave something behind.
	creating, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUp)
	defer cancel()
	if to.Name == "" {
		to.Name = id
		if err := buckets.Create(creating, id); err != nil {
			return fmt.Errorf("create bucket %s: %w", id, err)
		}
		defer undo(ctx, &err, "delete bucket "+id, func(ctx context.Context) error { return buckets.Delete(ctx, id) })
	}
	bucket, err := buckets.Open(creating, to.Name)
	if err != nil {
		return err
	}
	if err := c.CreateDelivery(creating, name, source, to); err != nil {
		return fmt.Errorf("create delivery stream %s: %w", name, err)
	}
	defer undo(ctx, &err, "remove the objects in "+to.Name+"/"+id, func(ctx context.Context) error { return objects.RemoveAll(ctx, bucket, id+"/") })
	defer undo(ctx, &err, "delete delivery stream "+name, func(ctx context.Context) error {
		r.say("deleting delivery stream %s", name)
		if r.read.Records() < r.put.Records() {
			// Nodes may be writing, and a pause waits for them. It is not confirmed while a node is
			// down, which must not prevent the deletion.
			pausing, cancel := context.WithTimeout(ctx, cleanUp/6)
			defer cancel()
			_ = c.PauseDelivery(pausing, name)
		}
		return deleteDelivery(ctx, c, name)
	})
	activating, cancel := withGrace(ctx)
	defer cancel()
	d, err := awaitDelivering(activating, c, name)
	if err != nil || ctx.Err() != nil {
		return err
	}
	return r.loadDelivery(ctx, d, bucket, true)
}

// awaitDelivering waits until a new delivery stream is active.
func awaitDelivering(ctx context.Context, c *client.Client, name string) (client.Delivery, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, readyTimeout,
		stream.Errorf(stream.CodeUnavailable, "delivery stream %s is not active after %v; the account may be at its shard limit", name, readyTimeout))
	defer cancel()
	var d client.DeliveryInfo
	err := pollUntil(ctx, describeEvery, func() (_ bool, err error) {
		if d, err = c.DescribeDelivery(ctx, name); err != nil && stream.CodeOf(err) == stream.CodeLimitExceeded {
			return false, nil
		}
		return d.Status == client.StatusActive, err
	})
	return d.Delivery, err
}

// deleteDelivery returns when the delivery stream is gone, and no longer uses its source stream.
func deleteDelivery(ctx context.Context, c *client.Client, name string) error {
	if err := c.DeleteDelivery(ctx, name); err != nil {
		return err
	}
	return pollUntil(ctx, describeEvery, func() (bool, error) {
		_, err := c.DescribeDelivery(ctx, name)
		return err != nil && stream.CodeOf(err) == stream.CodeNotFound, nil
	})
}
