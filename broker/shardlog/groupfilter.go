package shardlog

import "github.com/runnel-io/runnel/storage"

const kindSetGroupFilter kind = 28

// groupRowWithFilter is the version of a consumer group's row that ends with a filter.
const groupRowWithFilter = 2

// SetGroupFilter is KeepGroup that also replaces the consumer group's filter. It needs format version 7.
type SetGroupFilter struct {
	KeepGroup
	Filter string // "" for none
}

func (SetGroupFilter) kind() kind { return kindSetGroupFilter }

func (c SetGroupFilter) encode(dst []byte) []byte { return putText(c.KeepGroup.encode(dst), c.Filter) }

func (c SetGroupFilter) apply(m *Machine, b *storage.Batch) (Answer, error) {
	return c.keep(m, b, &c.Filter)
}
