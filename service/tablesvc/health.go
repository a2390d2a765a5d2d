package tablesvc

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// conditions reports the tables whose changes cannot reach their streams, in the partitions that this
// node leads.
func (s *Service) conditions() (all []health.Condition) {
	for _, c := range s.tables.Captures() {
		problem, remedy := c.Backlog.Problem, "make the stream accept records"
		if c.Missing {
			problem, remedy = "the stream does not exist", fmt.Sprintf(`run "runnel stream create %s"`, c.Stream)
		}
		if problem == "" {
			continue
		}
		all = append(all, health.Condition{
			Kind: health.CaptureStalled, Subject: c.Table,
			Message: fmt.Sprintf("table %s cannot send its changes to stream %s (%d waiting): %s", c.Table, c.Stream, c.Backlog.Events, problem),
			Remedy:  remedy + ", or call DisableKinesisStreamingDestination",
		})
	}
	return all
}

// leaseReaders lists the applications of the KCL, for the alarm about records that expire unread.
func (s *Service) leaseReaders(ctx context.Context) (readers []caps.Reader, err error) {
	c := s.env.Broker.Cluster()
	c.Supervisor().Service(supervise.Tables).Do(func() { // a panic must not reach the broker
		readers, err = s.tables.LeaseReaders(ctx, store.Streams{Metadata: c.Metadata(), HasRecord: s.hasRecord, Locate: s.locate})
	})
	return readers, err
}

func (s *Service) locate(ctx context.Context, name string, shard uint32, from stream.From) (stream.Position, error) {
	return shardscan.Locate(ctx, s.env.Broker, name, shard, from)
}

func (s *Service) hasRecord(ctx context.Context, id stream.ShardID, seq stream.Sequence) (bool, error) {
	part, err := s.env.Broker.ReadShard(ctx, broker.Place{Shard: id, Next: seq.Position}, 0, 1)
	if err != nil || len(part.Blocks) == 0 {
		return false, err
	}
	b := part.Blocks[0]
	return b.First <= seq.Position && b.Block.Header().ArrivedMs/1000 == seq.ArrivedSec, nil
}
