// Package browsesvc serves runnel.v1.BrowseService, with which the console searches and tails streams.
package browsesvc

import (
	"context"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxCalls = 64
	// scanBytes is the memory of one scan: its buffer, an unpacked record and the response.
	scanBytes = 16 << 20
	// usualRecordBytes is the memory that GetRecord reserves before it knows the record's size.
	usualRecordBytes = 256 << 10
)

type server struct {
	runnelv1.UnimplementedBrowseServiceServer
	env   *service.Env
	calls *semaphore.Weighted
	// scans is held while records are read and unpacked, but never while sending to a client.
	scans *memory.Share
}

// New returns the browse service.
func New(env *service.Env) service.Service {
	return &server{env: env, calls: semaphore.NewWeighted(maxCalls), scans: env.Memory.Share(memory.Browse)}
}

// Register implements service.Service.
func (s *server) Register(r *service.Registry) error {
	const read, seek = "kinesis:GetRecords", "kinesis:GetShardIterator"
	runnelv1.RegisterBrowseServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.BrowseService_BrowseRecords_FullMethodName: grpcapi.AllowStream(s.resource, read, seek),
		runnelv1.BrowseService_GetRecord_FullMethodName:     grpcapi.Allow(s.resource, read, seek).Bounded(usualRecordBytes),
	}), s)
	return nil
}

// Run implements service.Service.
func (*server) Run(context.Context) error { return nil }

func (s *server) resource(_ context.Context, req interface{ GetStream() string }) (string, error) {
	if err := stream.CheckFullName(req.GetStream()); err != nil {
		return "", err
	}
	return s.env.Home.ARN(req.GetStream()), nil
}

// cursorAt returns a forward cursor at a sequence number, for that number's shard.
func cursorAt(meta *metadata.Stream, sequence string) (shardscan.Cursor, error) {
	seq, err := mirror.ParseOwn(meta.Settings().NumberPrefix, sequence)
	if err != nil {
		return shardscan.Cursor{}, stream.Errorf(stream.CodeInvalidArgument, "%.80q is not a sequence number; copy all 56 digits of one", sequence)
	}
	sh, ok := meta.Shard(seq.Shard)
	if !ok || sh.CreatedSec != seq.CreatedSec {
		return shardscan.Cursor{}, stream.Errorf(stream.CodeInvalidArgument, "sequence number %s is not from stream %s, or its shard has expired", seq, meta.Name)
	}
	if seq == seq.Gap() { // a continuation number stands after the record at its position
		seq.Position++
	}
	return shardscan.At(meta, sh, seq.Position), nil
}

// cursorInAny is cursorAt that also takes the numbers of a mirror's source. Those need not name their shard, so
// the chosen shard counts if it has such numbers.
func (s *server) cursorInAny(ctx context.Context, meta *metadata.Stream, shard int64, number string) (shardscan.Cursor, error) {
	c, err := cursorAt(meta, number)
	if chosen, ok := meta.Shard(uint32(shard)); !meta.Settings().Mirror.Copied() || err == nil && ok && chosen.OriginStart == "" {
		return c, err
	}
	if shard == shardscan.AllShards {
		if all := meta.Shards(); len(all) == 1 {
			shard = int64(all[0].ID.Index)
		} else if index, ok := mirror.ShardOf(number); ok {
			shard = int64(index)
		}
	}
	if err == nil && c.Shard != shard { // an own number names its shard
		return c, nil
	}
	sh, ok := meta.Shard(uint32(shard))
	if !ok {
		return shardscan.Cursor{}, stream.Errorf(stream.CodeInvalidArgument, "%.80q names no shard of stream %s; for a sequence number of the mirror's source, also choose its shard", number, meta.Name)
	}
	at, err := shardscan.Locate(ctx, s.env.Broker, meta.Name, sh.ID.Index, stream.From{Kind: stream.AtSequence, Sequence: number})
	return shardscan.At(meta, sh, at), err
}
