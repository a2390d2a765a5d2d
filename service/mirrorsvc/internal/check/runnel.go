package check

import (
	"context"
	"math"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/stream"
)

// measuringTime is how long a stream is read at full speed, unless that reaches its end.
const measuringTime = 2 * time.Second

// checkRunnel checks a stream that is read over gRPC.
func (s *streamCheck) checkRunnel(ctx context.Context) {
	if !s.describe(ctx) {
		s.about("records", s.name).untested("no shard was sampled, because of the failure before")
		return
	}
	s.tryStandby(ctx)
	s.link.Lock()
	defer s.link.Unlock()
	before, err := s.sourceProgress(ctx)
	if err != nil {
		s.about("rights", s.name).failed(remedy(err, "runnel:MirrorStream"), "%s", definition.Text(err))
		return
	}
	begun, read := time.Now(), 0.0
	s.sampleShards(ctx, func(shard mirror.Shard) {
		b, bytes, err := s.sampleRunnel(ctx, shard, begun)
		s.mu.Lock()
		defer s.mu.Unlock()
		if read += bytes; err == nil {
			s.backlogs[shard.Index] = b
		} else {
			s.evidence.add(&readable, contradiction{failed, stream.ShardName(shard.Index) + ": " + definition.Text(err), remedy(err, "kinesis:GetRecords and runnel:MirrorStream")})
		}
	})
	if c := s.evidence[&readable]; c.detail != "" {
		s.about(readable.name, s.name).failed(c.remedy, "%s", c.detail)
		return
	}
	s.readable = true
	s.about("rights", s.name).passed("the stream can be described and read")
	s.about(readable.name, s.name).passed("%s", readable.holds)
	took := time.Since(begun).Seconds()
	if after, err := s.sourceProgress(ctx); err == nil {
		s.cost = costByLink(s.remote.Shards, s.backlogs, read, float64(recordsOf(after))-float64(recordsOf(before)), took)
	}
}

// tryStandby asks for the consumers of a stream that does not exist any more. The source checks the right
// first, and sends no passwords.
func (s *streamCheck) tryStandby(ctx context.Context) {
	err := persist(ctx, func() error {
		_, err := s.Source.Runnel.Snapshot(ctx, mirror.Stream{Name: s.name})
		return err
	})
	if f := s.about("standby", s.name); err == nil || definition.HasCode(err, stream.CodeNotFound) {
		f.passed("the mirror can follow the stream's consumers")
	} else {
		f.warning(remedy(err, "runnel:GetStandby and runnel:SetStandby"), "the mirror would copy no consumers, and could only be promoted with --force: %s", definition.Text(err))
	}
	if s.remote.Role.State == mirror.Stopped {
		s.about("role", s.name).warning("Mirror the new primary instead.", "a promotion has stopped this stream")
	}
}

func (s *streamCheck) sourceProgress(ctx context.Context) (shards []mirror.Progress, _ error) {
	err := persist(ctx, func() (err error) {
		shards, err = s.Source.Runnel.Progress(ctx, s.remote.Stream)
		return err
	})
	return shards, err
}

func recordsOf(shards []mirror.Progress) (records uint64) {
	for _, p := range shards {
		records += p.Records
	}
	return records
}

// sampleRunnel reads at least one page. It returns the shard's backlog, and the bytes that it has read.
func (s *streamCheck) sampleRunnel(ctx context.Context, shard mirror.Shard, begun time.Time) (b backlog, read float64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, shardTime)
	defer cancel()
	err := persist(ctx, func() error {
		b = backlog{}
		reader := s.Source.Open(s.remote.Stream, shard.Index, mirror.Place{}, s.Memory)
		defer reader.Close()
		for {
			page, err := reader.Next(ctx)
			if err != nil {
				return err
			}
			for i := range page.Records {
				b.add(backlog{records: 1, bytes: float64(page.Records[i].Size()), extraBytes: float64(len(page.Records[i].Number))}, 1)
			}
			s.mu.Lock()
			s.encrypted = s.encrypted || page.Encrypted
			s.mu.Unlock()
			if read = b.bytes; page.CaughtUp || page.Ended {
				return nil
			}
			if time.Since(begun) > measuringTime && b.records > 0 && page.BehindRecords >= 0 {
				b.add(b, float64(page.BehindRecords)/b.records)
				return nil
			}
		}
	})
	return b, read, err
}

// costByLink is for a source whose shards share one limit, the network. In some seconds, some bytes have been
// read, and some records have been written.
func costByLink(shards []mirror.Shard, sampled map[uint32]backlog, readBytes, writtenRecords, seconds float64) *cost {
	c := costByShard(shards, sampled)
	if c == nil {
		return nil
	}
	c.seconds, c.overrun = startSeconds+seconds, ""
	if c.bytes > readBytes {
		c.readRate, c.writeRate = readBytes/seconds, max(writtenRecords, 0)*c.bytes/c.records/seconds
		if c.seconds = c.catchUp(startSeconds); math.IsInf(c.seconds, 1) {
			c.overrun = overrun("the stream", c.backlog)
		}
	}
	return c
}
