package client

import (
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// DeadLetter is a record that a delivery stream could not deliver.
type DeadLetter struct {
	Bucket string // that has the error object; "" if the cluster keeps it
	Object string
	Line   int // in the object, from 1
	// Unreadable is set if the line is not a dead-lettered record. Message then says why, and the
	// rest of the object is skipped.
	Unreadable    bool
	Code, Message string // the reason, cut to 256 bytes and 2 KiB
	Record        string // sequence number, and index within an aggregated record
	Arrived       time.Time
	Data          []byte // the first 16 KiB of the record
	Size          int    // of the whole record
}

// DeadLetters yields the records that RetryDelivery would redeliver: first those that the cluster keeps,
// and then those in the bucket of the error output. It fetches 100 at a time, and ends after an error.
// To get large records whole, or many records quickly, read their objects.
func (c *Client) DeadLetters(ctx context.Context, name string) iter.Seq2[DeadLetter, error] {
	const pageWait = time.Minute // the bucket may be slow
	return func(yield func(DeadLetter, error) bool) {
		for req := (&runnelv1.ReadDeadLettersRequest{Name: name}); ; {
			var page *runnelv1.ReadDeadLettersResponse
			err := c.repeatable(pageWait)(ctx, func(ctx context.Context) (err error) {
				page, err = runnelv1.NewDeliveryStatusServiceClient(c.routing.next().conn).ReadDeadLetters(ctx, req)
				return err
			})
			if err != nil {
				yield(DeadLetter{}, err)
				return
			}
			for _, l := range page.GetLetters() {
				if !yield(DeadLetter{
					Bucket: page.GetBucket(), Object: l.GetObject(), Line: int(l.GetLine()), Unreadable: l.GetUnreadable(), Code: l.GetCode(),
					Message: l.GetMessage(), Record: l.GetRecord(), Arrived: timeOf(l.GetArrivedMs()), Data: l.GetData(), Size: int(l.GetSize()),
				}, nil) {
					return
				}
			}
			if req.From = page.GetNext(); req.From == nil {
				return
			}
		}
	}
}

// DeadLetterUsage is what the cluster keeps of a delivery stream's dead letters. Sizes are stored
// bytes, after compression.
type DeadLetterUsage struct {
	InCluster                     bool // new dead letters go to the cluster, and not to a bucket
	Records                       uint64
	Bytes, CapBytes               int64
	AccountBytes, AccountCapBytes int64 // of all delivery streams of the account
	// Problem says which cap has been reached, and the remedy. A record that fails then makes its shard
	// wait. It is "" below the caps.
	Problem string
}

// DeadLetterUsage returns how much of the caps a delivery stream's dead letters in the cluster use.
func (c *Client) DeadLetterUsage(ctx context.Context, name string) (DeadLetterUsage, error) {
	u, err := runnelv1.NewDeadLetterServiceClient(unaryConn{c, idempotent}).GetDeadLetterUsage(ctx, &runnelv1.GetDeadLetterUsageRequest{Name: name})
	return DeadLetterUsage{
		InCluster: u.GetInCluster(), Records: u.GetRecords(), Bytes: int64(u.GetBytes()), CapBytes: int64(u.GetCapBytes()),
		AccountBytes: int64(u.GetAccountBytes()), AccountCapBytes: int64(u.GetAccountCapBytes()), Problem: u.GetProblem(),
	}, err
}

// ErrorObject holds dead letters of one batch in the cluster.
type ErrorObject struct {
	Name    string
	Records uint64
	Bytes   int64 // stored, after compression
}

// ErrorObjects returns the error objects that the cluster keeps for a delivery stream, the oldest first.
// It ignores which.DryRun. Objects in a bucket are not included.
func (c *Client) ErrorObjects(ctx context.Context, name string, which FailedRecords) (all []ErrorObject, _ error) {
	req := &runnelv1.ListErrorObjectsRequest{Name: name, Kind: which.Kind, After: which.After}
	if !which.Since.IsZero() {
		req.SinceMs = which.Since.UnixMilli()
	}
	for {
		page, err := runnelv1.NewDeadLetterServiceClient(unaryConn{c, idempotent}).ListErrorObjects(ctx, req)
		if err != nil {
			return nil, err
		}
		for _, o := range page.GetObjects() {
			all = append(all, ErrorObject{Name: o.GetName(), Records: o.GetRecords(), Bytes: int64(o.GetBytes())})
		}
		if req.After = page.GetNext(); req.After == "" {
			return all, nil
		}
	}
}

// ReadErrorObject writes the content of one of ErrorObjects to w: a line of JSON for each record, which
// has the record in rawData. After an error, w may have a part of the object. The error has
// stream.CodeNotFound if the object has been retried or discarded.
func (c *Client) ReadErrorObject(ctx context.Context, name, object string, w io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	pieces, err := runnelv1.NewDeadLetterServiceClient(serviceConn{c}).ReadErrorObject(ctx, &runnelv1.ReadErrorObjectRequest{Name: name, Object: object})
	for err == nil {
		var piece *runnelv1.ReadErrorObjectResponse
		if piece, err = pieces.Recv(); errors.Is(err, io.EOF) {
			return nil
		} else if err == nil {
			_, err = w.Write(piece.GetData())
		}
	}
	return err
}

// DiscardErrorObjects deletes some of ErrorObjects without delivering their records, which cannot be
// undone. It skips objects that no longer exist, so it is safe to repeat. It returns the number of
// records that are known to have been deleted, also with an error.
func (c *Client) DiscardErrorObjects(ctx context.Context, name string, objects ...string) (records uint64, _ error) {
	const perCall = 100
	for some := range slices.Chunk(objects, perCall) {
		err := c.repeatable(0)(ctx, func(ctx context.Context) error {
			resp, err := runnelv1.NewDeadLetterServiceClient(c.routing.next().conn).DeleteErrorObjects(ctx, &runnelv1.DeleteErrorObjectsRequest{Name: name, Objects: some})
			records += resp.GetRecords()
			return err
		})
		if err != nil {
			return records, err
		}
	}
	return records, nil
}
