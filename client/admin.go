package client

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

func (c *Client) streams(kind callKind) runnelv1.StreamServiceClient {
	return runnelv1.NewStreamServiceClient(unaryConn{c, kind})
}

// change runs a call that changes something: if its answer is lost, its outcome is unknown.
func (c *Client) change(ctx context.Context, attempt func(context.Context) error) error {
	return c.do(ctx, 0, func(ctx context.Context) error { return c.unary(ctx, attempt, outcome) })
}

// look runs a call that changes nothing and may be repeated at will.
func (c *Client) look(ctx context.Context, attempt func(context.Context) error) error {
	return c.do(ctx, 0, func(ctx context.Context) error { return c.unary(ctx, attempt, wire.FromStatus) })
}

// unary makes one attempt of a call that any node may take.
func (c *Client) unary(ctx context.Context, attempt func(context.Context) error, mapped func(error) error) error {
	guide := c.routing.currentGuide()
	err := c.open(ctx, attempt, mapped)
	if unserved(err) {
		c.routing.failed(guide)
	}
	return err
}

// unserved tells whether another node might have done what one did not.
func unserved(err error) bool {
	code := stream.CodeOf(err)
	return err != nil && (code == stream.CodeUnavailable || code == stream.CodeUnknownOutcome)
}

// open makes one attempt of a call. On a closed client it is not made.
func (c *Client) open(ctx context.Context, attempt func(context.Context) error, mapped func(error) error) error {
	if c.ctx.Err() != nil {
		return closedError()
	}
	err := mapped(attempt(ctx))
	c.routing.discover()
	if code := stream.CodeOf(err); err != nil && code.Retryable() && c.ctx.Err() != nil {
		return stream.Wrap(code, ErrClosed, "no response was received")
	}
	return err
}

// connectFailures occur before a connection takes its first call. grpc-go distinguishes them only in the text of its errors.
var connectFailures = []string{
	"Error while dialing", "authentication handshake failed", "failed to write client preface", "failed to write initial settings frame",
	"failed to write window update", "error reading server preface", "initial http2 frame from server is not a settings frame",
}

// outcome tells a failure that surely changed nothing from one that may have.
func outcome(err error) error {
	if err == nil {
		return nil
	}
	mapped := wire.FromStatus(err)
	st, ok := status.FromError(err)
	if !ok || len(st.Details()) > 0 {
		return mapped
	}
	neverSent := slices.ContainsFunc(connectFailures, func(text string) bool { return strings.Contains(st.Message(), text) })
	switch st.Code() {
	case codes.Unavailable, codes.Canceled, codes.DeadlineExceeded, codes.Unknown:
		if !neverSent {
			return stream.Wrap(stream.CodeUnknownOutcome, mapped, "the response was lost")
		}
	}
	return mapped
}

// DeleteStream deletes a stream, its records and its registered consumers. Deletion is
// asynchronous; use WaitDeleted to wait for it.
func (c *Client) DeleteStream(ctx context.Context, name string) error {
	_, err := c.streams(mutating).DeleteStream(ctx, &runnelv1.DeleteStreamRequest{Name: name, EnforceConsumerDeletion: true})
	return err
}

// DescribeStream returns the settings and status of a stream. It fails with stream.CodeNotFound if
// the stream does not exist.
func (c *Client) DescribeStream(ctx context.Context, name string) (StreamInfo, error) {
	resp, err := c.streams(idempotent).DescribeStream(ctx, &runnelv1.DescribeStreamRequest{Name: name})
	return streamInfo(resp.GetStream()), err
}

// ListStreams returns up to limit streams whose names sort after the given name, in name order. A
// limit of 0 means 100. If more is true, call it again with the last name returned.
func (c *Client) ListStreams(ctx context.Context, after string, limit int) (infos []StreamInfo, more bool, err error) {
	resp, err := c.streams(idempotent).ListStreams(ctx, &runnelv1.ListStreamsRequest{After: after, Limit: count(limit)})
	return convertAll(resp.GetStreams(), streamInfo), resp.GetMore(), err
}

// ListShards returns all shards of a stream that match the filter, ordered by index. It fetches
// every page, and starts again if the stream is recreated between two pages.
func (c *Client) ListShards(ctx context.Context, name string, filter ShardFilter) ([]ShardInfo, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	var shards []ShardInfo
	var after *uint32
	for {
		req := &runnelv1.ListShardsRequest{Stream: name, Filter: filterMessage(filter), After: after}
		resp, err := c.streams(idempotent).ListShards(ctx, req)
		if err != nil {
			return nil, err
		}
		if page := resp.GetShards(); after != nil && (len(page) == 0 || stream.StreamID(page[0].GetStreamId()) != shards[0].StreamID) {
			shards, after = nil, nil
			continue
		}
		for _, s := range resp.GetShards() {
			shards = append(shards, shardInfo(s))
		}
		if !resp.GetMore() || len(resp.GetShards()) == 0 {
			return shards, nil
		}
		last := shards[len(shards)-1].Index
		after = &last
	}
}

// SplitShard splits an open shard in two. The upper shard starts at the hash key at.
func (c *Client) SplitShard(ctx context.Context, name, shard string, at stream.HashKey) error {
	_, err := c.streams(mutating).SplitShard(ctx, &runnelv1.SplitShardRequest{Stream: name, Shard: shard, At: hashMessage(at)})
	return err
}

// MergeShards merges two adjacent open shards into one.
func (c *Client) MergeShards(ctx context.Context, name, shard, adjacent string) error {
	_, err := c.streams(mutating).MergeShards(ctx, &runnelv1.MergeShardsRequest{Stream: name, Shard: shard, AdjacentShard: adjacent})
	return err
}

// UpdateShardCount splits and merges shards until the stream has target open shards. It returns the
// shard count before the change. Use WaitActive to wait for the reshard to finish.
func (c *Client) UpdateShardCount(ctx context.Context, name string, target int) (current int, err error) {
	resp, err := c.streams(mutating).UpdateShardCount(ctx, &runnelv1.UpdateShardCountRequest{Stream: name, Target: count(target)})
	return int(resp.GetCurrent()), err
}

// SetRetention sets the retention period of a stream, from 24 to 8,760 hours.
func (c *Client) SetRetention(ctx context.Context, name string, hours int) error {
	_, err := c.streams(mutating).SetRetention(ctx, &runnelv1.SetRetentionRequest{Stream: name, Hours: count(hours)})
	return err
}
