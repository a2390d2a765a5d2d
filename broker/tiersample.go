package broker

import (
	"errors"
	"math"

	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// SampleEvicted returns, for each group in a store, the newest tiered object whose records are no
// longer on local disk. It needs no running Broker.
func SampleEvicted(r storage.Reader) (sample []tier.Ref, err error) {
	lo, _ := key.GroupStateBounds(1)
	hi, _ := key.GroupStateBounds(math.MaxUint32)
	it, err := r.NewIter(lo, hi)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.SeekGE(lo) {
		group, _, err := key.ParseGroupState(it.Key())
		if err != nil {
			return nil, err
		}
		var newest tierstate.Object
		err = tierstate.EachEvicted(r, group, nil, func(o tierstate.Object) error {
			if o.Last > newest.Last && !o.Lost() {
				newest = o
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		if newest.Last > 0 {
			sample = append(sample, newest.Ref(group))
		}
		_, lo = key.GroupStateBounds(group)
	}
	return sample, it.Error()
}
