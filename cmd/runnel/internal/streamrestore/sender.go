package streamrestore

import (
	"bytes"
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	// requestBytes bounds the expanded blocks of a request, unless it has only one.
	requestBytes = 1 << 20
	// commandBytes is what opening or closing a shard, or saving a checkpoint, counts as. Each needs log
	// entries of its own, so this bounds the duration of a request.
	commandBytes = 16 << 10
)

// sender collects blocks and checkpoints into requests, and counts them.
type sender struct {
	src      *Source
	settings *metadata.Settings // of the original
	options  Options
	write    func(ctx context.Context, req *runnelv1.WriteStreamRestoreRequest, bytes int) error
	result   *Result

	request *runnelv1.WriteStreamRestoreRequest // nil if nothing is pending
	parts   map[*cursor]*runnelv1.RestorePart
	bytes   int
}

// add sends a shard's next block, which is in its first extent, with the checkpoints that are before its last record.
func (s *sender) add(ctx context.Context, c *cursor, b stream.Block) error {
	h := b.Header()
	switch run, copied := c.extents[0].runs.at(h.First); {
	case b.Lost(): // its arrival time is only a lower bound
		s.result.LostRecords += uint64(h.Count)
		return nil
	case h.ArrivedMs < c.horizonMs:
		return nil
	case copied:
		return s.addCopied(ctx, c, run, b)
	case h.ArrivedMs < s.src.sinceMs:
		return nil
	}
	var checkpoints []*runnelv1.RestoreCheckpoint
	for len(c.checkpoints) > 0 && c.checkpoints[0].Next <= b.Last() {
		checkpoints = append(checkpoints, c.popCheckpoint(uint64(max(c.checkpoints[0].Next, h.First)-h.First)))
	}
	if c.records+uint64(h.Count) > c.stored {
		part, err := s.addBlock(ctx, c, b, len(checkpoints))
		if err != nil {
			return err
		}
		part.Checkpoints = append(part.Checkpoints, checkpoints...)
	}
	s.count(c, s.tallyOf(b))
	return nil
}

// addBlock adds a block to a part that also has room for some checkpoints.
func (s *sender) addBlock(ctx context.Context, c *cursor, b stream.Block, checkpoints int) (*runnelv1.RestorePart, error) {
	part, err := s.part(ctx, c, max(b.ExpandedSize(), len(b.Encoded()))+commandBytes*checkpoints)
	if err != nil {
		return nil, err
	}
	part.Blocks = append(part.Blocks, bytes.Clone(b.Encoded()))
	if key, ok := s.settings.DataKey(b.KeyNumber()); ok {
		s.request.DataKeys[key.Number] = key.Wrapped
	}
	return part, nil
}

// tally describes the records of a block.
type tally struct {
	records, revived       uint64
	bytes, firstMs, lastMs int64
	sealed                 bool
}

func (s *sender) tallyOf(b stream.Block) tally {
	h := b.Header()
	t := tally{records: uint64(h.Count), bytes: int64(h.Bytes), firstMs: h.ArrivedMs, lastMs: h.ArrivedMs, sealed: b.Sealed()}
	if h.ArrivedMs < s.options.ExpiredMs {
		t.revived = t.records
	}
	return t
}

func (s *sender) count(c *cursor, t tally) {
	r := s.result
	if r.Records == 0 || t.firstMs < r.FirstArrivalMs {
		r.FirstArrivalMs = t.firstMs
	}
	r.LastArrivalMs = max(r.LastArrivalMs, t.lastMs)
	c.records += t.records
	r.Records += t.records
	r.Revived += t.revived
	r.Bytes += t.bytes
	if t.sealed && s.settings.KeyID == "" {
		r.Decrypted += t.records
	}
	if s.options.Progress != nil {
		s.options.Progress(r.Bytes)
	}
}

// popCheckpoint removes the next checkpoint, which is the given number of records ahead of the cursor.
func (c *cursor) popCheckpoint(ahead uint64) *runnelv1.RestoreCheckpoint {
	next := c.checkpoints[0]
	c.checkpoints = c.checkpoints[1:]
	return &runnelv1.RestoreCheckpoint{Group: next.group, Processed: c.records + ahead, Finished: next.Finished, Note: next.Note}
}

// end completes shards that have no more records. Their children can be written when it returns.
func (s *sender) end(ctx context.Context, ended []*cursor) error {
	for _, c := range ended {
		for !c.done {
			part, err := s.part(ctx, c, commandBytes)
			if err != nil {
				return err
			}
			part.Close = c.Phase == metadata.Closed
			if len(c.checkpoints) > 0 {
				part.Checkpoints = append(part.Checkpoints, c.popCheckpoint(0))
			}
			c.done = len(c.checkpoints) == 0
		}
	}
	return s.flush(ctx)
}

// part returns the shard's part of a request that has room for more bytes.
func (s *sender) part(ctx context.Context, c *cursor, bytes int) (*runnelv1.RestorePart, error) {
	if c.records == 0 {
		bytes += commandBytes
	}
	if s.bytes+bytes > requestBytes {
		if err := s.flush(ctx); err != nil {
			return nil, err
		}
	}
	if s.request == nil {
		s.request = &runnelv1.WriteStreamRestoreRequest{DataKeys: make(map[uint32][]byte)}
		s.parts = make(map[*cursor]*runnelv1.RestorePart)
	}
	if s.parts[c] == nil {
		s.parts[c] = &runnelv1.RestorePart{Shard: c.ID.Index, Offset: c.records}
		s.request.Parts = append(s.request.Parts, s.parts[c])
	}
	s.bytes += bytes
	return s.parts[c], nil
}

func (s *sender) flush(ctx context.Context) error {
	if s.request == nil {
		return nil
	}
	err := s.write(ctx, s.request, s.bytes)
	s.request, s.bytes = nil, 0
	return err
}
