package store

import (
	"context"
	"crypto/md5"
	"fmt"
	"strconv"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/stream"
)

func (s *Session) streamName(name string) string { return s.store.cfg.Home.Full(s.Realm, name) }

// Stream describes a stream in the session's account and region.
func (s *Session) Stream(ctx context.Context, name string) (stream.StreamInfo, error) {
	return s.store.cfg.DescribeStream(ctx, s.streamName(name))
}

// tickUs is the resolution of the times in change records.
func (d *Destination) tickUs() int64 {
	if d.Microseconds {
		return 1
	}
	return 1000
}

// capture adds the change record of a write and advances w.changedUs. Consumers written for AWS order
// and deduplicate by time, so an item's times increase strictly, whatever the nodes' clocks say.
func (m *mutation) capture(w *Write) error {
	t := w.Table
	tick := t.Destination.tickUs()
	w.changedUs = max(m.now.UnixMicro()/tick, w.changedUs/tick+1) * tick
	if w.New == nil {
		if err := m.put(tombstoneKey(w.row.Key), rowHeader(w.changedUs, 0)); err != nil {
			return err
		}
	}
	event := kv.Event{
		Stream:       m.session.streamName(t.Destination.Stream),
		PartitionKey: t.partitionKey(w.Item),
		Data:         changeRecord(m.session.Realm.Region, uuid.New(), w),
	}
	if len(event.PartitionKey)+len(event.Data) > kv.MaxEventBytes { // as in AWS; rejecting the write could make an item impossible to delete
		m.skipped++
		m.add(t, nil, partSkipped, 1)
		return nil
	}
	if t.Encryption != nil {
		var err error
		if event, err = event.Sealed(t.secrets.key); err != nil {
			return err
		}
	}
	m.txn.Emit = append(m.txn.Emit, event)
	return m.grow(len(event.PartitionKey) + len(event.Data))
}

// partitionKey is the same for all changes of an item, which keeps them in order.
func (t *Table) partitionKey(item attr.Item) string {
	return fmt.Sprintf("%X", md5.Sum(t.appendPrimaryKey([]byte(t.Name+"\x00"), item)))
}

// changeRecord returns the JSON that DynamoDB puts into a Kinesis stream, with its members in the same order.
// A result longer than kv.MaxEventBytes is incomplete.
func changeRecord(region string, id uuid.UUID, w *Write) []byte {
	name, identity := "MODIFY", "null"
	if w.Old == nil {
		name = "INSERT"
	} else if w.New == nil {
		name = "REMOVE"
	}
	if w.Action == expire {
		identity = `{"principalId":"dynamodb.amazonaws.com","type":"Service"}`
	}
	t := w.Table
	key := t.KeyOf(nil, w.Item)
	size := key.Size() + w.New.Size() + w.Old.Size()

	b := make([]byte, 0, 512+size+16*(len(w.New)+len(w.Old)))
	b = attr.AppendJSONString(append(b, `{"awsRegion":`...), region)
	b = fmt.Appendf(b, `,"eventID":"%s","eventName":"%s","userIdentity":%s,"recordFormat":"application/json"`, id, name, identity)
	b = attr.AppendJSONString(append(b, `,"tableName":`...), t.Name)
	b = strconv.AppendInt(append(b, `,"dynamodb":{"ApproximateCreationDateTime":`...), w.changedUs/t.Destination.tickUs(), 10)
	b = key.AppendChangeJSON(append(b, `,"Keys":`...), kv.MaxEventBytes)
	if w.New != nil {
		b = w.New.AppendChangeJSON(append(b, `,"NewImage":`...), kv.MaxEventBytes)
	}
	if w.Old != nil {
		b = w.Old.AppendChangeJSON(append(b, `,"OldImage":`...), kv.MaxEventBytes)
	}
	b = strconv.AppendInt(append(b, `,"SizeBytes":`...), int64(size), 10)
	if t.Destination.Microseconds {
		b = append(b, `,"ApproximateCreationDateTimePrecision":"MICROSECOND"`...)
	}
	return append(b, `},"eventSource":"aws:dynamodb"}`...)
}

// CaptureStatus is the health of a table's destination.
type CaptureStatus struct {
	Table, Stream string     // full names
	Backlog       kv.Backlog // of all tables that send to the stream
	Missing       bool       // the stream does not exist
	Recreated     bool       // the stream is not the one that was enabled
	Skipped       int64      // changes that were too large for a record
}

// CaptureStatus returns the health of t.Destination, which must not be nil.
func (s *Session) CaptureStatus(ctx context.Context, t *Table) (CaptureStatus, error) {
	status := CaptureStatus{Table: s.store.cfg.Home.Full(s.Realm, t.Name), Stream: s.streamName(t.Destination.Stream)}
	switch info, err := s.Stream(ctx, t.Destination.Stream); {
	case err == nil:
		status.Recreated = info.ID != t.Destination.StreamID
	case stream.CodeOf(err) == stream.CodeNotFound:
		status.Missing = true
	default:
		return status, err
	}
	skipped, err := s.kv.Get(ctx, s.partition, t.part(nil, partSkipped))
	if err != nil {
		return status, err
	}
	status.Skipped = skipped.Counter()
	status.Backlog, err = s.kv.Backlog(ctx, s.partition, status.Stream)
	return status, err
}

// drainingRows returns the rows to put when the table stops sending changes, so that drain watches
// the records that are still waiting.
func (t *Table) drainingRows() []kv.Put {
	if !t.Captured() {
		return nil
	}
	return []kv.Put{{Key: named(spaceDraining, t.Destination.Stream)}}
}

// streamDeleted reports whether a stream is known to be absent or about to be.
func (s *Session) streamDeleted(ctx context.Context, name string) (bool, error) {
	info, err := s.Stream(ctx, name)
	if stream.CodeOf(err) == stream.CodeNotFound {
		return true, nil
	}
	return err == nil && info.Status == stream.StatusDeleting, err
}

// drainIfDeleted is for a request that has just ended a destination. Its caller may create a stream of
// the same name next, so the records for a deleted stream cannot be left to background work.
func (s *Session) drainIfDeleted(ctx context.Context, name string) error {
	if deleted, err := s.streamDeleted(ctx, name); !deleted {
		return err
	}
	// The row is read before the tables. A destination that is enabled later deletes it.
	row, err := s.kv.Get(ctx, s.partition, named(spaceDraining, name))
	if err != nil || row.Revision == 0 {
		return err
	}
	inUse := false
	err = s.eachTableWithWork(ctx, func(t *Table) { inUse = inUse || t.Captured() && t.Destination.Stream == name })
	if err != nil || inUse {
		return err
	}
	return s.drain(ctx, row)
}

// drain handles a stream that no table sends to any more. Its waiting records are still delivered,
// unless the stream is deleted: they must not appear in a later stream of the same name.
func (s *Session) drain(ctx context.Context, row kv.Item) error {
	name := string(row.Key[1:])
	backlog, err := s.kv.Backlog(ctx, s.partition, s.streamName(name))
	if err != nil {
		return err
	}
	txn := kv.Txn{If: []kv.Condition{unchanged(row)}, Delete: [][]byte{row.Key}}
	if backlog.Events > 0 {
		if deleted, err := s.streamDeleted(ctx, name); !deleted {
			return err
		}
		txn.DiscardEvents = []string{s.streamName(name)}
	}
	if _, err = s.kv.Commit(ctx, s.partition, txn); err == nil && backlog.Events > 0 {
		s.store.cfg.Logger.Warn("discarded change records, because their stream is deleted and no table sends to it",
			"stream", s.streamName(name), "records", backlog.Events)
	}
	return err
}
