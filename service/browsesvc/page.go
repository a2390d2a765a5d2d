package browsesvc

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/browsesvc/internal/match"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/service/internal/unpack"
	"github.com/runnel-io/runnel/stream"
)

const (
	previewBytes  = 8 << 10
	responseBytes = 1 << 20
	// recordWork is the cost of examining a record, in addition to one unit for each of its bytes.
	recordWork = 256
)

// budget ends a page when any part of it is used up. A page examines at least one record.
type budget struct {
	records int
	work    int
	time    time.Duration
}

// page is one response, and the place where its scan stopped.
type page struct {
	*runnelv1.BrowseRecordsResponse
	next   shardscan.Cursor
	stored uint64 // records examined completely; an aggregate counts once

	filter   *match.Filter
	budget   budget
	deadline time.Time
	bytes    int
	work     int
}

// readPage scans a snapshot from a cursor until its end or the end of the budget.
func (s *server) readPage(ctx context.Context, snapshot *shardscan.Snapshot, from shardscan.Cursor, filter *match.Filter, b budget) (*page, error) {
	if err := s.scans.Acquire(ctx, scanBytes); err != nil {
		return nil, err
	}
	defer s.scans.Release(scanBytes)
	began := time.Now()
	p := &page{BrowseRecordsResponse: &runnelv1.BrowseRecordsResponse{}, filter: filter, budget: b}
	scanner := snapshot.Scan(from)
	r, err := scanner.Next(ctx)
	// Finding the first record can take a read of every shard. A page must last long enough to repay that.
	p.deadline = time.Now().Add(max(b.time, 2*time.Since(began)))
	for ; r != nil; r, err = p.advance(ctx, scanner) {
		if done, all := p.examineParts(ctx, r, from.Backward); !all {
			p.next = scanner.CursorWithin(r, done)
			return p, ctx.Err()
		}
		p.stored++
	}
	if err != nil {
		return nil, err
	}
	p.next, p.End = scanner.Cursor(), true
	return p, ctx.Err()
}

// advance returns the next record. A long wait, as for an election, does not count against the
// page's time, or a tail would skip records of a quiet stream.
func (p *page) advance(ctx context.Context, scanner *shardscan.Scanner) (*shardscan.Record, error) {
	const longWait = 100 * time.Millisecond
	began := time.Now()
	r, err := scanner.Next(ctx)
	p.deadline = p.deadline.Add(max(time.Since(began)-longWait, 0))
	return r, err
}

func (p *page) full() bool {
	return len(p.Records) >= p.budget.records || p.bytes >= responseBytes || p.work >= p.budget.work || p.Scanned > 0 && time.Now().After(p.deadline)
}

// examineParts examines the records within a stored record until the page is full.
func (p *page) examineParts(ctx context.Context, r *shardscan.Record, backward bool) (done uint32, all bool) {
	parts, aggregated := unpack.Parts(r.Record)
	count := uint32(len(parts))
	for done = r.Done; done < count; done++ {
		if p.full() || ctx.Err() != nil {
			return done, false
		}
		i := done
		if backward {
			i = count - 1 - done
		}
		if found := p.examine(ctx, r.Stamp, parts[i]); found != nil {
			if aggregated {
				found.SubSequence, found.Aggregated = i, count
			}
			p.Records = append(p.Records, found)
			p.bytes += proto.Size(found)
		}
	}
	return done, true
}

// examine counts a record, and returns its description if it matches.
func (p *page) examine(ctx context.Context, at stream.Stamp, r stream.Record) *runnelv1.BrowsedRecord {
	p.Scanned++
	p.ScannedToMs = at.ArrivedMs
	p.work += recordWork + len(r.Data)
	if !p.filter.MatchKey(r.PartitionKey) {
		return nil
	}
	content := unpack.Decompress(r.Data)
	p.work += max(content.Expanded-len(r.Data), 0)
	output, ok, err := p.filter.MatchData(ctx, r.PartitionKey, content.Data)
	if err != nil {
		if p.FilterErrors++; p.FilterErrors == 1 {
			p.FilterError = excerpt(err.Error())
		}
	}
	if !ok {
		return nil
	}
	found := describe(at, r, content, previewBytes)
	found.JqOutput = excerpt(output)
	return found
}
