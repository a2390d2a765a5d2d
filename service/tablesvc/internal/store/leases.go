package store

// This file finds the lease tables of the Kinesis Client Library, so that the broker can report records that
// expire before an application has checkpointed them.

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// checkpointAttributes has the attribute of the checkpoint for each partition key that marks a lease table:
// that of the KCL, and that of vmware-go-kcl.
var checkpointAttributes = map[string]string{"leaseKey": "checkpoint", "ShardID": "Checkpoint"}

const (
	// maxLeases limits the items that are read from a table that only looks like a lease table.
	maxLeases = 100_000
	// leaseStreamsKey is the row in leasePartition that maps the IDs of lease tables to those of their streams.
	// It is stored because the evidence, a checkpointed record, expires before the first unread one does.
	leaseStreamsKey              = "streams"
	leasePartition  kv.Partition = "tables/leases"
)

// leases holds the checkpoints of one application in one stream, by shard index.
type leases map[uint32]string

// leaseSource is a stream as the key of a lease names it. It is zero in a table for a single stream.
type leaseSource struct{ account, name, createdSec string }

// parseLeaseKey takes SHARD or ACCOUNT:STREAM:EPOCH:SHARD.
func parseLeaseKey(key string) (of leaseSource, shard uint32, ok bool) {
	if parts := strings.Split(key, ":"); len(parts) == 4 {
		of, key = leaseSource{parts[0], parts[1], parts[2]}, parts[3]
	}
	shard, err := stream.ParseShardName(key)
	return of, shard, err == nil && strings.HasPrefix(key, "shardId-")
}

// sequenceIn returns a checkpoint as a sequence number, if it can be one that the shard has issued.
func sequenceIn(s *metadata.Stream, sh *metadata.Shard, checkpoint string) (stream.Sequence, bool) {
	seq, err := mirror.ParseOwn(s.Settings().NumberPrefix, checkpoint)
	return seq, err == nil && seq.Shard == sh.ID.Index && seq.CreatedSec == sh.CreatedSec
}

// compare counts the checkpoints that can be from a stream, and those that cannot.
func (l leases) compare(s *metadata.Stream) (fitting, foreign int) {
	for index, checkpoint := range l {
		sh, exists := s.Shard(index)
		if _, err := mirror.ParseOwn(s.Settings().NumberPrefix, checkpoint); err != nil {
			continue
		}
		if !exists {
			if index >= s.NextShard {
				foreign++
			}
		} else if _, ok := sequenceIn(s, sh, checkpoint); ok {
			fitting++
		} else if sh.OriginStart == "" { // a mirror keeps the numbers of its source
			foreign++
		}
	}
	return fitting, foreign
}

// positions returns the first unread position in each shard of a stream. It is MaxPosition where the
// application wants nothing, or has no known position, as with LATEST and AT_TIMESTAMP.
func (l leases) positions(s *metadata.Stream) map[uint32]stream.Position {
	next := map[uint32]stream.Position{}
	unfinished := func(parent int64) bool {
		if parent < 0 {
			return false
		}
		at, listed := next[uint32(parent)]
		if !listed { // it has expired, but its lease may remain
			return mirror.ValidNumber(l[uint32(parent)]) || l[uint32(parent)] == "TRIM_HORIZON"
		}
		return at != stream.MaxPosition
	}
	for _, sh := range s.Shards() { // parents come first
		checkpoint, leased := l[sh.ID.Index]
		at := stream.MaxPosition
		if seq, ok := sequenceIn(s, sh, checkpoint); ok {
			at = min(seq.Position, stream.MaxPosition-1) + 1
		} else if checkpoint == "TRIM_HORIZON" || !leased && (unfinished(sh.Parent) || unfinished(sh.Adjacent)) {
			at = 0 // the KCL creates a child's lease late, and deletes that of a finished shard
		}
		next[sh.ID.Index] = at
	}
	return next
}

// Streams is what LeaseReaders needs of the broker.
type Streams struct {
	Metadata *metadata.Machine
	// HasRecord reports whether a shard has an unexpired record with the position and arrival time of a number.
	HasRecord func(context.Context, stream.ShardID, stream.Sequence) (bool, error)
	// Locate returns the position at which a reader of a shard begins.
	Locate func(ctx context.Context, name string, shard uint32, from stream.From) (stream.Position, error)
}

// LeaseReaders returns the checkpoints of the applications whose streams are known. Those that cause the
// error are marked as unknown, or missing if their streams are unknown too. It does not need Run.
func (s *Store) LeaseReaders(ctx context.Context, streams Streams) ([]caps.Reader, error) {
	if !s.cfg.KV.InUse() {
		return nil, nil
	}
	list := &leaseListing{readers: map[string][]caps.Reader{}, failed: map[string]error{}}
	s.locatedLeases.forgetRemoved(streams.Metadata)
	err := s.listLeases(ctx, streams, list)
	return s.lastLeases.complete(list), err
}

func (s *Store) listLeases(ctx context.Context, streams Streams, list *leaseListing) error {
	realms, err := s.Realms(ctx)
	if err != nil || len(realms) == 0 {
		list.incomplete = err
		return err
	}
	row, err := s.cfg.KV.Get(ctx, leasePartition, []byte(leaseStreamsKey))
	if err != nil {
		list.incomplete = err
		return err
	}
	before, found := map[string]stream.StreamID{}, map[string]stream.StreamID{}
	if json.Unmarshal(row.Value, &before) != nil { // also if there is no row
		before = nil
	}
	for _, realm := range realms {
		add := func(t *Table, r caps.Reader) {
			r.Name, r.CreatedMs = "KCL application "+s.cfg.Home.Full(realm, t.Name), t.CreatedMs
			list.readers[t.ID.String()] = append(list.readers[t.ID.String()], r)
		}
		failed := func(t *Table, err error) {
			list.failed[t.ID.String()] = err
			// Without positions, any expiry raises the alarm. A passing fault or a change of the table does not justify that.
			if id := before[t.ID.String()]; id != 0 && ctx.Err() == nil && !errors.Is(err, errStale) && !stream.CodeOf(err).Retryable() {
				add(t, caps.Reader{Stream: id, Unknown: unreadable(err)})
			}
		}
		unlisted := s.eachLeaseTable(ctx, realm, failed, func(t *Table, of leaseSource, l leases) (err error) {
			var source *metadata.Stream
			if of != (leaseSource{}) {
				source = s.namedSource(ctx, streams, realm, of, l)
			} else if source, err = s.findSource(ctx, streams, realm, l, before[t.ID.String()]); source != nil {
				found[t.ID.String()] = source.ID
			} else if id := before[t.ID.String()]; id != 0 {
				found[t.ID.String()] = id
			}
			if source != nil {
				l = s.locatedLeases.withOwnNumbers(ctx, streams, t, source, l)
				add(t, caps.Reader{Stream: source.ID, Next: l.positions(source)})
				if r, ok := l.withoutPosition(source); ok {
					if r.SinceMs = t.CreatedMs; of != (leaseSource{}) { // the stream may have joined an old table just now
						r.SinceMs = s.cfg.Now().UnixMilli()
					}
					add(t, r)
				}
			}
			return err
		})
		list.incomplete = errors.Join(list.incomplete, unlisted)
	}
	if err = errors.Join(list.incomplete, errors.Join(slices.Collect(maps.Values(list.failed))...)); err != nil { // a table that could not be read keeps its stream
		for table, id := range before {
			if found[table] == 0 {
				found[table] = id
			}
		}
	}
	if maps.Equal(before, found) {
		return err
	}
	value, saveErr := json.Marshal(found)
	if saveErr == nil {
		_, saveErr = s.cfg.KV.Commit(ctx, leasePartition, kv.Txn{Put: []kv.Put{{Key: []byte(leaseStreamsKey), Value: value}}})
	}
	return errors.Join(err, saveErr)
}

// eachLeaseTable calls f with the leases that each table of a realm has for each stream, and failed for
// a table that it cannot read or for which f fails. It returns an error if it may have missed tables.
func (s *Store) eachLeaseTable(ctx context.Context, realm stream.Realm, failed func(*Table, error), f func(*Table, leaseSource, leases) error) (unlisted error) {
	session := s.Session(realm)
	defer session.Close()
	err := eachPage(ctx, s.cfg.KV, session.partition, kv.Prefix([]byte{spaceDefinition}), func(rows []kv.Item) error {
		for _, row := range rows {
			t, err := decodeTable(row)
			unlisted = errors.Join(unlisted, err)
			if err == nil && checkpointAttributes[t.Key.Hash.Name] != "" && t.Key.Hash.Type == "S" && t.Key.Sort.Name == "" {
				var all map[leaseSource]leases
				all, err = session.readLeases(ctx, t)
				for of, l := range all {
					err = errors.Join(err, f(t, of, l))
				}
				if err != nil {
					failed(t, err)
				}
			}
		}
		return ctx.Err()
	})
	return errors.Join(unlisted, err)
}

var errNoLeaseTable = errors.New("the table has too many items to be a lease table")

// readLeases bypasses Read, whose counters are for the requests of users.
func (s *Session) readLeases(ctx context.Context, t *Table) (map[leaseSource]leases, error) {
	t, err := s.unlock(ctx, t)
	if err != nil {
		return nil, err
	}
	bounds, err := (&Query{Table: t}).bounds()
	if err != nil {
		return nil, err
	}
	all, count := map[leaseSource]leases{}, 0
	err = eachPage(ctx, s.kv, s.partition, bounds, func(rows []kv.Item) error {
		for _, row := range rows {
			item, _, err := t.decodeItem(row)
			if err != nil {
				return err
			}
			// KCL 3 also keeps its workers and its leader's lock here.
			if of, shard, ok := parseLeaseKey(item.Get(t.Key.Hash.Name).Text()); ok {
				if all[of] == nil {
					all[of] = leases{}
				}
				all[of][shard] = item.Get(checkpointAttributes[t.Key.Hash.Name]).Text()
			}
		}
		if count += len(rows); count > maxLeases || count >= 1000 && len(all) == 0 {
			return errNoLeaseTable
		}
		return nil
	})
	if errors.Is(err, errNoLeaseTable) {
		return nil, nil
	}
	if err == nil { // a table that is being deleted seems to lack leases
		err = s.verify(ctx, t)
	}
	if err != nil {
		return nil, err
	}
	return all, nil
}

// namedSource returns the stream that leases name, or nil if they belong to an earlier one with that name.
func (s *Store) namedSource(ctx context.Context, streams Streams, realm stream.Realm, of leaseSource, l leases) *metadata.Stream {
	source, ok := streams.Metadata.Stream(s.cfg.Home.Full(stream.Realm{Account: of.account, Region: realm.Region}, of.name))
	if !ok {
		return nil
	}
	if fitting, foreign := l.compare(source); foreign > 0 || fitting == 0 && of.createdSec != strconv.FormatInt(source.CreatedMs/1000, 10) && !l.namesCopiedRecord(ctx, streams, source) {
		return nil
	}
	return source
}

// findSource returns the stream of leases that do not name it, or nil if nothing shows it yet. known is the
// result of an earlier call, or 0.
//
// A sequence number has the second at which its shard was created. Among streams of the same second, the
// source is the only one that has a checkpointed record.
func (s *Store) findSource(ctx context.Context, streams Streams, realm stream.Realm, l leases, known stream.StreamID) (*metadata.Stream, error) {
	if source, ok := streams.Metadata.StreamByID(known); ok {
		if _, foreign := l.compare(source); foreign == 0 {
			return source, nil
		}
	}
	var candidates, copies []*metadata.Stream
	for c := range streams.Metadata.All {
		if of, _ := s.cfg.Home.Split(c.Name); of.Region == realm.Region && !stream.Hidden(c.Name) {
			if fitting, foreign := l.compare(c); fitting > 0 && foreign == 0 {
				candidates = append(candidates, c)
			} else if foreign == 0 && c.Settings().Mirror.Copied() {
				copies = append(copies, c)
			}
		}
	}
	if len(candidates) == 0 {
		if copies = slices.DeleteFunc(copies, func(c *metadata.Stream) bool { return !l.namesCopiedRecord(ctx, streams, c) }); len(copies) == 1 {
			return copies[0], nil
		}
	}
	var source *metadata.Stream
	for _, c := range candidates {
		latest := l.latest(c)
		// Without the record, a sole candidate will do, unless it may be the twin of a deleted source.
		if len(candidates) == 1 && known == 0 && latest.ArrivedSec*1000 < c.HorizonMs(s.cfg.Now().UnixMilli()) {
			return c, nil
		}
		switch has, err := streams.HasRecord(ctx, stream.ShardID{Stream: c.ID, Index: latest.Shard}, latest); {
		case err != nil || has && source != nil:
			return nil, err
		case has:
			source = c
		}
	}
	return source, nil
}

// latest returns the newest checkpoint that can be from a stream.
func (l leases) latest(s *metadata.Stream) (latest stream.Sequence) {
	for _, sh := range s.Shards() {
		if seq, ok := sequenceIn(s, sh, l[sh.ID.Index]); ok && seq.ArrivedSec >= latest.ArrivedSec {
			latest = seq
		}
	}
	return latest
}
