package streamimport

import (
	"context"
	"crypto/rand"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/datakeys"
	"github.com/runnel-io/runnel/broker/internal/coordinator"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

const (
	// maxWriteBytes bounds the expanded blocks of a write. It has room for the largest block.
	maxWriteBytes = stream.MaxRecordBytes + 1<<20
	// concurrency is how many shards of a group are written at a time. They share log entries.
	concurrency = 64
)

// Write carries blocks and checkpoints from a backup into a stream that is being restored.
type Write struct {
	Stream stream.StreamID `json:"Stream"`
	// Original is the stream's ID in the backup, and Keys are its wrapped data keys by number.
	Original stream.StreamID   `json:"Original"`
	Keys     map[uint32][]byte `json:"Keys"`
	Parts    []Part            `json:"Parts"`
}

// Part is one shard's part of a Write.
type Part struct {
	Shard       uint32       `json:"Shard"`
	Offset      uint64       `json:"Offset"` // the number of the shard's records before Blocks
	Blocks      [][]byte     `json:"Blocks"` // as the backup has them
	Checkpoints []Checkpoint `json:"Checkpoints"`
	Close       bool         `json:"Close"` // the shard has children, and no more records
	// CopiedBlocks is how many of the first blocks a mirror had copied.
	CopiedBlocks uint32 `json:"CopiedBlocks,omitempty"`
}

// Checkpoint is a consumer group's progress. It must be in the part that has the first unprocessed
// record or, if there is none, in the shard's last part.
type Checkpoint struct {
	Group     string `json:"Group"`
	Processed uint64 `json:"Processed"` // a number of the shard's records
	Finished  bool   `json:"Finished"`
	Note      []byte `json:"Note"`
	// CopiedNext, unless it is 0, is a position of a mirror's source that takes the place of Processed. Such a
	// checkpoint may be in any part.
	CopiedNext stream.Position `json:"CopiedNext,omitempty"`
}

type groupWrite struct {
	Group uint32 `json:"Group"`
	Write Write  `json:"Write"`
}

// Write stores what the shards do not have yet. A shard's parents must have been closed by earlier writes.
func (svc *Service) Write(ctx context.Context, w Write) error {
	s, err := svc.target(ctx, w.Stream)
	if err != nil || !s.Restoring() {
		return err
	}
	byGroup := make(map[uint32][]Part)
	for _, p := range w.Parts {
		sh, ok := s.Shard(p.Shard)
		if !ok {
			return svc.deps.Groups.Account().NoShard(stream.ShardName(p.Shard), s.Name)
		}
		byGroup[sh.Group] = append(byGroup[sh.Group], p)
	}
	var all errgroup.Group
	for group, parts := range byGroup {
		call := groupWrite{group, w}
		call.Write.Parts = parts
		all.Go(func() error {
			_, err := cluster.AtLeader(ctx, svc.cluster, group, callWrite, call)
			return err
		})
	}
	return all.Wait()
}

func (svc *Service) handleWrite(ctx context.Context, c groupWrite) (none cluster.Empty, err error) {
	// The timeout keeps the time between reading a shard's count and appending far below the
	// deduplication window.
	ctx, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	s, err := svc.target(ctx, c.Write.Stream)
	if err != nil || !s.Restoring() {
		return none, err
	}
	parts, bytes, err := parseParts(s, c.Write.Parts)
	if err != nil {
		return none, err
	}
	if err := svc.CheckDisks(ctx, c.Group); err != nil {
		return none, err
	}
	if err := svc.memory.Acquire(ctx, bytes); err != nil {
		return none, stream.Wrap(stream.CodeUnavailable, err, "stopped waiting for other restores")
	}
	defer svc.memory.Release(bytes)
	admission, err := svc.deps.Caps.Admit(ctx, s, bytes)
	if err != nil {
		return none, err
	}
	defer admission.Done()
	if err := svc.deps.Caps.CheckRestore(s.Name); err != nil {
		return none, err
	}
	w, err := svc.newWriter(ctx, s, c, parts)
	if err != nil {
		return none, err
	}
	var all errgroup.Group
	all.SetLimit(concurrency)
	for _, p := range parts {
		all.Go(func() error { return w.write(ctx, p) })
	}
	return none, all.Wait()
}

// parsedPart is a Part whose blocks have valid checksums.
type parsedPart struct {
	Part
	shard  *metadata.Shard
	blocks []stream.Block
	end    uint64 // the number of the shard's records after this part
}

// parseParts also returns the size to which the blocks expand.
func parseParts(s *metadata.Stream, parts []Part) (parsed []*parsedPart, bytes int64, err error) {
	for _, part := range parts {
		p := &parsedPart{Part: part, end: part.Offset}
		var ok bool
		if p.shard, ok = s.Shard(p.Shard); !ok {
			return nil, 0, invalid("stream %s has no %s", s.Name, stream.ShardName(p.Shard))
		}
		if uint64(p.CopiedBlocks) > uint64(len(p.Blocks)) {
			return nil, 0, invalid("a part of %s has %d blocks, so %d cannot be copies", p.shard.ID.Name(), len(p.Blocks), p.CopiedBlocks)
		}
		for _, encoded := range p.Blocks {
			block, err := stream.ParseStoredBlock(encoded)
			if err != nil || block.Lost() {
				return nil, 0, invalid("a block of %s is corrupt or has no records", p.shard.ID.Name())
			}
			p.blocks = append(p.blocks, block)
			p.end += uint64(block.Header().Count)
			if bytes += int64(block.ExpandedSize()); bytes > maxWriteBytes {
				return nil, 0, invalid("the blocks of one write may expand to at most %d bytes", maxWriteBytes)
			}
		}
		for _, c := range p.Checkpoints {
			if stream.CheckName(c.Group) != nil || len(c.Note) > coordinator.MaxCheckpointNote || c.Processed < p.Offset || c.Processed > p.end {
				return nil, 0, invalid("invalid checkpoint of consumer group %.200q in %s", c.Group, p.shard.ID.Name())
			}
		}
		parsed = append(parsed, p)
	}
	return parsed, bytes, nil
}

func (svc *Service) newWriter(ctx context.Context, s *metadata.Stream, c groupWrite, parts []*parsedPart) (w *writer, err error) {
	w = &writer{stream: s, original: c.Write.Original, codec: svc.meta.Compression(s).Codec()}
	if w.group, err = svc.led(ctx, c.Group); err != nil {
		return nil, err
	}
	if w.keys, err = svc.unwrap(ctx, c.Write); err != nil {
		return nil, err
	}
	if w.seal, err = svc.deps.Keys.SealFor(ctx, s); err != nil {
		return nil, err
	}
	var parents []*metadata.Shard
	for _, p := range parts {
		if p.Offset == 0 {
			parents = append(parents, parentsOf(s, p.shard)...)
		}
	}
	w.parents, err = svc.progress(ctx, s, parents)
	return w, err
}

// unwrap bypasses the node's cache of data keys, because a stream in another cluster's backup may have
// the ID of a live one.
func (svc *Service) unwrap(ctx context.Context, w Write) (map[uint32]*stream.DataKey, error) {
	keys := make(map[uint32]*stream.DataKey)
	for number, wrapped := range w.Keys {
		if svc.deps.KMS == nil {
			return nil, stream.Errorf(stream.CodeKeyNotFound, "the records are encrypted; start the nodes with the original cluster's --keyring")
		}
		secret, err := svc.deps.KMS.Decrypt(ctx, wrapped, datakeys.Purpose(w.Original))
		if err != nil {
			return nil, err
		}
		keys[number] = stream.NewDataKey(number, secret, rand.Reader)
	}
	return keys, nil
}
