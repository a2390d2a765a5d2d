package browsesvc

import (
	"bytes"
	"context"
	"strings"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/service/internal/unpack"
	"github.com/runnel-io/runnel/stream"
)

// GetRecord implements runnel.v1.BrowseService.
func (s *server) GetRecord(ctx context.Context, req *runnelv1.GetRecordRequest) (*runnelv1.GetRecordResponse, error) {
	record, err := s.getRecord(ctx, req)
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.GetRecordResponse{Record: record}, nil
}

func (s *server) getRecord(ctx context.Context, req *runnelv1.GetRecordRequest) (*runnelv1.BrowsedRecord, error) {
	meta, err := shardscan.Find(ctx, s.env.Broker, req.GetStream())
	if err != nil {
		return nil, err
	}
	at, err := cursorAt(meta, req.GetSequence())
	if err != nil {
		return nil, err
	}
	snapshot, err := shardscan.Take(ctx, s.env.Broker, at)
	if err != nil {
		return nil, err
	}
	if err := s.scans.Acquire(ctx, scanBytes); err != nil {
		return nil, err
	}
	defer s.scans.Release(scanBytes)
	r, err := snapshot.Scan(at).Next(ctx)
	if err != nil {
		return nil, err
	}
	if r == nil || r.Sequence.String() != req.GetSequence() {
		return nil, stream.Errorf(stream.CodeNotFound, "stream %s has no record %s; it may have expired", meta.Name, req.GetSequence())
	}
	if req.GetRaw() {
		return describe(r.Stamp, r.Record, unpack.Content{Data: r.Data}, len(r.Data)), nil
	}
	parts, aggregated := unpack.Parts(r.Record)
	i := req.GetSubSequence()
	if i >= uint32(len(parts)) {
		return nil, stream.Errorf(stream.CodeNotFound, "record %s has no sub-sequence number %d; its last is %d", r.Sequence, i, len(parts)-1)
	}
	record := describe(r.Stamp, parts[i], unpack.Decompress(parts[i].Data), unpack.MaxDataBytes)
	if aggregated {
		record.SubSequence, record.Aggregated = i, uint32(len(parts))
	}
	return record, nil
}

// describe copies what it takes, so that a waiting response keeps no blocks in memory.
func describe(at stream.Stamp, stored stream.Record, content unpack.Content, maxBytes int) *runnelv1.BrowsedRecord {
	r := &runnelv1.BrowsedRecord{
		Shard: stream.ShardName(at.Sequence.Shard), Sequence: at.Sequence.String(), ArrivedMs: at.ArrivedMs,
		PartitionKey: excerpt(stored.PartitionKey), Data: bytes.Clone(content.Data[:min(len(content.Data), maxBytes)]),
		Size: uint32(len(content.Data)), StoredSize: uint32(len(stored.Data)), Compression: content.Compression,
	}
	if content.Err != nil {
		r.DecodeError = excerpt(content.Err.Error())
	}
	return r
}

// excerpt returns a copy of the start of a text, as the valid UTF-8 that protobuf requires.
func excerpt(text string) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), previewBytes)], "\uFFFD"))
}
