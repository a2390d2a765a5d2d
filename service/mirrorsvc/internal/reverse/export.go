package reverse

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/cursor"
	"github.com/runnel-io/runnel/stream"
)

// export writes the records that only the local stream has, parent shards first. It compares all records,
// because the new primary may also have dropped old ones, and the local stream is about to be deleted.
func (r *reversal) export(ctx context.Context, w io.Writer) error {
	lines := json.NewEncoder(w)
	for _, shard := range r.local.Shards {
		if err := r.exportShard(ctx, shard, lines); err != nil {
			return err
		}
	}
	return nil
}

func (r *reversal) exportShard(ctx context.Context, shard mirror.Shard, lines *json.Encoder) error {
	ours, theirs := cursor.Local(r.Broker, stream.ShardID{Stream: r.local.ID, Index: shard.Index}, r.last[shard.Index]),
		cursor.Remote(r.Source, r.remote.Stream, shard.Index, r.Memory)
	defer theirs.Close()
	for ; ; ours.Advance() {
		record, err := ours.Peek(ctx)
		if record == nil {
			return err
		}
		if record.Position <= r.copied[shard.Index] {
			found, err := find(ctx, theirs, record)
			if err != nil {
				return err
			}
			if found || r.expiring(record.ArrivedMs) {
				continue
			}
		}
		if err := r.checkExport(ours.Encrypted()); err != nil {
			return err
		}
		own := stream.Sequence{CreatedSec: shard.CreatedSec, Position: record.Position, ArrivedSec: record.ArrivedMs / 1000, Shard: shard.Index}
		err = lines.Encode(mirror.ExportedRecord{
			Version: mirror.ExportVersion, Shard: stream.ShardName(shard.Index), SequenceNumber: cmp.Or(record.Number, own.String()),
			ArrivedMs: record.ArrivedMs, PartitionKey: record.PartitionKey, Data: record.Data,
		})
		if err != nil {
			return err
		}
	}
}

// find advances a cursor to the position of a record, and reports whether it has the same record there.
func find(ctx context.Context, in *cursor.Cursor, record *mirror.Record) (bool, error) {
	for ; ; in.Advance() {
		other, err := in.Peek(ctx)
		if other == nil {
			return false, err
		}
		if other.Position >= record.Position {
			return other.Position == record.Position && cursor.Same(other, record), nil
		}
	}
}

// expiring reports whether a local record has less than a minute left. Its copy may have expired already.
func (r *reversal) expiring(arrivedMs int64) bool {
	return arrivedMs < r.Broker.Cluster().NowMs()-(time.Duration(r.local.RetentionHours)*time.Hour-time.Minute).Milliseconds()
}

// checkExport returns an error unless the operator has allowed the export of a record.
func (r *reversal) checkExport(encrypted bool) error {
	switch {
	case r.Export == "":
		return stream.Errorf(stream.CodeInvalidArgument, "stream %s has records that the new primary lacks; name a directory or bucket for them with --export", r.name)
	case encrypted && !r.ClearText:
		return stream.Errorf(stream.CodeInvalidArgument,
			"stream %s has encrypted records that the new primary lacks, and an export is not encrypted; allow that with --export-clear-text", r.name)
	}
	return nil
}
