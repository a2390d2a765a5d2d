package kinesis

import (
	"context"
	"iter"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/internal/seqtext"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

func (s service) getRecords() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetRecords",
		Doc: "Returns records from a shard iterator, up to 10 MiB (1 MiB under heavy read load), and the next iterator. " +
			"At the end of a closed shard it returns ChildShards instead of an iterator.",
		Input: shapes.Structure("GetRecordsInput",
			shapes.Required("ShardIterator", shapes.Text(1, 512), "the position to read from"),
			shapes.Optional("Limit", pageLimit, "maximum number of records"),
			shapes.Optional("StreamARN", streamARN, "the stream that the iterator belongs to"),
			shapes.Optional("StreamId", streamID, "reserved, ignored"),
			shapes.Optional("DryRun", boolean, "only validate the request"),
		),
		Errors:   append([]string{awsapi.CodeExpiredIterator}, readErrors...),
		Resource: s.aboutIterator,
		Handle:   s.observed("GetRecords", s.doGetRecords),
	}
}

func (s service) doGetRecords(ctx context.Context, r *awsapi.Request, u *Usage) (shape.Reply, error) {
	named := ""
	if r.Has("StreamARN") {
		var err error
		if named, err = s.streamByARN(r); err != nil {
			return nil, err
		}
	}
	if err := s.checkIterator(ctx, r, named); err != nil {
		return nil, err
	}
	token := r.Text("ShardIterator")
	reserved, err := s.reserveAnswer(ctx, token)
	if err != nil {
		return nil, err
	}
	defer reserved.forwarding.Done()
	pool, room := reserved.pool, reserved.bytes
	r.WhenSent(func() { pool.leave(room) })
	res, err := s.broker.ReadUpTo(ctx, token, int(r.Int("Limit", stream.MaxReadRecords)), room)
	if err != nil {
		u.Stream, _ = s.broker.IteratorStream(ctx, token)
		return nil, err
	}
	u.Stream = res.StreamName
	if s.observe != nil {
		u.read(res.Records(), res.MillisBehind)
	}
	room = pool.keep(room, blockBytes(res.Blocks))
	return func(o shape.Out) { readResult(o, &res) }, nil
}

// iteratorStream is the full name of the stream that the ShardIterator belongs to.
func (s service) iteratorStream(ctx context.Context, r *awsapi.Request) (string, error) {
	name, err := s.broker.IteratorStream(ctx, r.Text("ShardIterator"))
	if err != nil {
		return "", err
	}
	realm, _ := s.home.Split(name)
	return name, inRegion(r, "ShardIterator", realm)
}

// checkIterator checks that the iterator is of the caller's region and of the stream named, if one is, and
// ends a dry run.
func (s service) checkIterator(ctx context.Context, r *awsapi.Request, named string) error {
	name, err := s.iteratorStream(ctx, r)
	switch {
	case err != nil:
		return err
	case named != "" && named != name:
		return awsapi.InvalidArgument("StreamARN does not name the stream of the ShardIterator.")
	case !r.Bool("DryRun"):
		return nil
	}
	if err := s.chargeDryRun(r, name); err != nil {
		return err
	}
	return awsapi.DryRun()
}

func blockBytes(blocks []broker.ReadBlock) int {
	n := 0
	for i := range blocks {
		n += len(blocks[i].Block.Encoded())
	}
	return n
}

func readResult(o shape.Out, res *broker.ReadResult) {
	shapes.WriteText(o, "NextShardIterator", res.NextToken)
	o.Int("MillisBehindLatest", res.MillisBehind)
	if res.NextToken == "" && len(res.Children) > 0 {
		childShards(o, res.Children)
	}
	recordList(o, res.Shard.NumberPrefix, res.Records())
}

// childShards writes the shards that go on where a closed one ends.
func childShards(o shape.Out, children []broker.ChildShard) {
	shapes.WriteList(o, "ChildShards", children, func(o shape.Out, c broker.ChildShard) {
		o.Text("ShardId", c.ID.Name())
		o.List("ParentShards", func(o shape.Out) {
			for _, p := range c.Parents {
				o.Encoder.Text(stream.ShardName(p))
			}
		})
		hashKeyRange(o, c.Range)
	})
}

func recordList(o shape.Out, prefix string, records iter.Seq2[broker.Stamp, stream.Record]) {
	o.List("Records", func(o shape.Out) {
		text := seqtext.Writer{Prefix: prefix}
		for stamp, rec := range records {
			o.BeginStructure()
			if stamp.Origin != nil {
				o.Text("SequenceNumber", stamp.Origin.Number)
				stamp.ArrivedMs = stamp.Origin.ArrivedMs
			} else {
				text.Sequence(o, "SequenceNumber", stamp.Sequence)
			}
			o.Time("ApproximateArrivalTimestamp", stamp.ArrivedMs)
			o.Blob("Data", rec.Data)
			shapes.WriteText(o, "PartitionKey", rec.PartitionKey)
			encryption(o, stamp.Encrypted)
			o.EndStructure()
		}
	})
}
