package shardkind

import (
	"bytes"
	"errors"

	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// objects implements kind.Objects.
type objects struct{}

func (objects) List(snapshot storage.Reader, group uint32, from []byte, each func(k []byte, ref tier.Ref) error) (err error) {
	lo, hi := key.GroupStateBounds(group)
	it, err := snapshot.NewIter(lo, hi)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	if bytes.Compare(from, lo) < 0 {
		from = lo
	}
	for ok := it.SeekGE(from); ok; ok = it.Next() {
		o, isObject, err := tierstate.ParseRow(group, it.Key(), it.Value())
		if err == nil && isObject && o.State == tierstate.Evicted && !o.Lost() {
			err = each(it.Key(), o.Ref(group))
		}
		if err != nil {
			return err
		}
	}
	return it.Error()
}

func (objects) Rehome(group uint32, k, v []byte, owner [16]byte) ([]byte, error) {
	return tierstate.Rehome(group, k, v, owner)
}
