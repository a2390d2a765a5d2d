package segmentscan

import (
	"errors"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Applied returns a scan of the block rows before position next, for a snapshot. A value without an intact
// copy is passed on as it is, because a few lost records must not keep a group from getting a new replica.
// The receiver stores it as damaged.
func Applied(next stream.Position) func(r storage.Reader, lo, hi []byte, each func(k, v []byte) error) error {
	return func(r storage.Reader, lo, hi []byte, each func(k, v []byte) error) (err error) {
		it, err := r.NewIter(lo, hi)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, it.Close()) }()
		for ok := it.First(); ok; ok = it.Next() {
			if k, err := key.ParseBlock(it.Key()); err == nil && k.First >= next && !planted.On(planted.ExportUnapplied) {
				continue
			}
			v, err := it.ValueAndErr()
			if salvaged := damage.Salvaged(err); salvaged != nil {
				v = salvaged
			} else if err != nil {
				return err
			}
			if err := each(it.Key(), v); err != nil {
				return err
			}
		}
		return it.Error()
	}
}
