package kv

import (
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// outboxID names the outbox that holds a partition's events for one stream.
type outboxID struct {
	partition Partition
	stream    string
}

// span returns the storage keys of the items in r.
func (r Range) span(group uint32, p Partition) storage.Span {
	lo := key.KVItem(group, string(p), r.Start)
	if len(r.End) > 0 {
		return rowform.Span(lo, key.KVItem(group, string(p), r.End))
	}
	_, hi := key.KVItemBounds(group, string(p))
	return rowform.Span(lo, hi)
}

func (id outboxID) key(group uint32) []byte {
	return key.KVOutbox(group, string(id.partition), id.stream)
}

func (id outboxID) eventKey(group uint32, event uint64) []byte {
	return key.KVEvent(group, string(id.partition), id.stream, event)
}

// eventSpan returns the storage keys of the outbox's events, from the given number on.
func (id outboxID) eventSpan(group uint32, from uint64) storage.Span {
	_, hi := key.KVEventBounds(group, string(id.partition), id.stream)
	return rowform.Span(id.eventKey(group, from), hi)
}
