package awsmodel

import (
	"fmt"
	"slices"
	"time"
)

// The documented limits of reads.
const (
	maxPageRecords   = 10_000
	maxPageBytes     = 10 << 20
	readsPerSecond   = 5
	bytesPerSecond   = 2 << 20
	iteratorLifetime = 5 * time.Minute
)

// position is the StartingPosition of a subscription, or the same members of GetShardIterator.
type position struct {
	Type, SequenceNumber string
	Timestamp            float64
}

// place is where a reader is in a shard's log, and how many empty pages it gets before it moves on.
type place struct{ next, emptyPages int }

// forever is a number of empty pages.
const forever = -1

func (st *Stream) shard(id string) *shard {
	if i := slices.IndexFunc(st.shards, func(sh *shard) bool { return ShardID(sh.index) == id && !sh.expired }); i >= 0 {
		return st.shards[i]
	}
	return nil
}

// seek accepts only the numbers that the shard has given out.
func (st *Stream) seek(sh *shard, p position) (at place, ok bool) {
	at = place{emptyPages: st.service.options.FirstEmptyPages}
	switch p.Type {
	case "TRIM_HORIZON":
		return at, true
	case "LATEST":
		return place{next: len(sh.log)}, true
	case "AT_TIMESTAMP":
		for at.next < len(sh.log) && epochSeconds(sh.log[at.next].stored) < p.Timestamp {
			at.next++
		}
		return at, true
	case "AT_SEQUENCE_NUMBER", "AFTER_SEQUENCE_NUMBER":
		for i, e := range sh.log {
			if e.number.String() != p.SequenceNumber && e.continuation.String() != p.SequenceNumber {
				continue
			}
			if at.next = i + 1; e.record != nil && e.record.Number == p.SequenceNumber && p.Type == "AT_SEQUENCE_NUMBER" {
				at.next = i
			}
			outcome := st.service.options.ExpiredNumbers
			if i < sh.trimmed && outcome == Stall {
				at.emptyPages = forever
			}
			return at, i >= sh.trimmed || outcome != Reject
		}
		if sh.end != nil && p.SequenceNumber == sh.end.String() {
			return place{next: len(sh.log)}, true
		}
		return at, p.SequenceNumber == sh.start.String()
	}
	return at, false
}

// iterator has only the stream's name, so it continues in another stream of that name. The API does not rule that out.
func (st *Stream) iterator(sh *shard, at place) string {
	return fmt.Sprint(st.name, " ", ShardID(sh.index), " ", at.next, at.emptyPages, st.service.now().UnixMilli())
}

func (st *Stream) getShardIterator(in *request) any {
	sh := st.shard(in.ShardID)
	if sh == nil {
		return notFound
	}
	at, ok := st.seek(sh, position{in.ShardIteratorType, in.StartingSequenceNumber, in.Timestamp})
	if !ok {
		return invalidArgument
	}
	return Object{"ShardIterator": st.iterator(sh, at)}
}

func (s *Service) getRecords(in *request) any {
	var name, id string
	var at place
	var issuedMs int64
	if _, err := fmt.Sscan(in.ShardIterator, &name, &id, &at.next, &at.emptyPages, &issuedMs); err != nil || in.Limit > maxPageRecords {
		return invalidArgument
	}
	st, now := s.streams[name], s.now()
	if st == nil || st.shard(id) == nil {
		return notFound
	}
	sh := st.shard(id)
	sh.reads = slices.DeleteFunc(sh.reads, func(t time.Time) bool { return now.Sub(t) >= time.Second })
	switch {
	case now.Sub(time.UnixMilli(issuedMs)) > iteratorLifetime:
		return failure("ExpiredIterator")
	case now.Before(sh.blockedUntil) || len(sh.reads) >= readsPerSecond:
		return overQuota
	}
	page, size, ended := st.read(sh, &at, in.Limit)
	if s.largestRead = max(s.largestRead, size); s.options.Quotas {
		sh.reads, sh.blockedUntil = append(sh.reads, now), now.Add(time.Duration(size)*time.Second/bytesPerSecond)
	}
	if !ended {
		page["NextShardIterator"] = st.iterator(sh, at)
	}
	return page
}

// read returns the members that GetRecords and events have in common, and the size of the data. It advances at.
func (st *Stream) read(sh *shard, at *place, limit int) (page Object, size int, ended bool) {
	s, records := st.service, []Object{}
	at.next = min(max(at.next, sh.trimmed), len(sh.log))
	if at.emptyPages == forever {
		return Object{"Records": records, "MillisBehindLatest": st.retention.Milliseconds()}, 0, false
	}
	if at.emptyPages > 0 {
		at.emptyPages--
		return Object{"Records": records, "MillisBehindLatest": max(st.behindMs(sh, at.next), 1)}, 0, false
	}
	for limit = s.pageSize(limit, maxPageRecords); at.next < len(sh.log) && len(records) < limit; at.next++ {
		r := sh.log[at.next].record
		if r == nil && len(records) == 0 {
			at.next++
		}
		if r == nil || len(records) > 0 && size+len(r.Data) > maxPageBytes {
			break
		}
		sent := Object{"SequenceNumber": r.Number, "PartitionKey": r.PartitionKey, "Data": append([]byte{}, r.Data...), "ApproximateArrivalTimestamp": epochSeconds(r.Arrived)}
		records, size = append(records, sent), size+len(r.Data)
	}
	page = Object{"Records": records, "MillisBehindLatest": st.behindMs(sh, at.next)}
	if ended = sh.end != nil && at.next == len(sh.log) && (len(records) == 0 || !s.options.ShortPages || s.chance.IntN(2) == 0); ended {
		page["ChildShards"] = st.childShards(sh)
	}
	return page, size, ended
}

func (st *Stream) behindMs(sh *shard, next int) int64 {
	if next == len(sh.log) {
		return 0
	}
	return max(st.service.now().Sub(sh.log[next].stored).Milliseconds(), 1)
}
