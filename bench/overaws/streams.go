package overaws

import (
	"context"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// Create makes a stream and returns when it can be used.
func (s *Service) Create(ctx context.Context, name string, shards int) error {
	err := s.ask(ctx, "CreateStream", func(w writer) {
		field(w, "StreamName", name)
		w.name("ShardCount")
		w.number(int64(shards))
	}, nil)
	if err != nil {
		return err
	}
	return s.active(ctx, "DescribeStreamSummary", "StreamDescriptionSummary", "StreamStatus", func(w writer) { field(w, "StreamName", name) })
}

// active waits until the description of something has the status ACTIVE.
func (s *Service) active(ctx context.Context, operation, description, status string, which func(writer)) error {
	for {
		is := ""
		err := s.ask(ctx, operation, which, textIn(description, status, &is))
		if err != nil && !stream.CodeOf(err).Retryable() {
			return err
		}
		if is == "ACTIVE" {
			return nil
		}
		if !retry.Sleep(ctx, statusPause) {
			return stream.Wrap(stream.CodeUnavailable, ctx.Err(), "timed out waiting for status ACTIVE")
		}
	}
}

// MaxRecordBytes returns a stream's limit on the data and key of a record.
func (s *Service) MaxRecordBytes(ctx context.Context, name string) (int, error) {
	limit := stream.DefaultMaxRecordBytes // a server that does not report the limit has no other
	err := s.ask(ctx, "DescribeStreamSummary", func(w writer) { field(w, "StreamName", name) }, func(r reader) {
		only(r, "StreamDescriptionSummary", func() {
			only(r, "MaxRecordSizeInKiB", func() { limit = int(r.number()) << 10 })
		})
	})
	return limit, err
}

// Delete deletes a stream and its consumers.
func (s *Service) Delete(ctx context.Context, name string) error {
	return s.ask(ctx, "DeleteStream", func(w writer) { field(w, "StreamName", name) }, nil)
}

// Shards are the ids of all shards of a stream, closed ones too.
func (s *Service) Shards(ctx context.Context, name string) (ids []string, err error) {
	for token := ""; ; {
		next := ""
		err := s.ask(ctx, "ListShards", func(w writer) {
			if token == "" {
				field(w, "StreamName", name)
			} else {
				field(w, "NextToken", token)
			}
		}, func(r reader) {
			r.each(func(member string) {
				switch member {
				case "NextToken":
					next = r.text()
				case "Shards":
					r.items(func() { only(r, "ShardId", func() { ids = append(ids, r.text()) }) })
				default:
					r.skip()
				}
			})
		})
		if err != nil || next == "" {
			return ids, err
		}
		token = next
	}
}
