package metadata

import (
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// freeze holds off what users change about streams while a backup takes the
// groups one after the other: what they hold must fit together. Operations that
// have begun go on. It ends by the metadata's time, so that a backup that has
// died holds up nobody for long.
type freeze struct {
	token   [16]byte // zero: there is none
	untilMs int64
}

// MostFreezeMs bounds how far ahead a freeze may reach. It can be prolonged.
const MostFreezeMs = 10 * 60 * 1000

const freezeRow = "freeze"

func (f freeze) holds(ms int64) bool { return f.token != [16]byte{} && ms < f.untilMs }

// Frozen tells whether changes of streams are held off at a time.
func (m *Machine) Frozen(ms int64) bool { return m.view.freeze.Load().holds(ms) }

// thaw refuses what a freeze holds off. Forgetting expired shards, adding a group and
// new data keys are held off too: a backup would have them by half.
func (m *Machine) thaw(c Command) *stream.Error {
	if !m.freeze.holds(m.sys.timeMs) {
		return nil
	}
	switch c.(type) {
	case *CreateStream, *DeleteStream, *SplitShard, *MergeShards, *UpdateShardCount, *SetRetention, *Forget, *Grow, *AddGroups, *Rescale,
		*SetEncryption, *RenewDataKey:
		return stream.Errorf(stream.CodeUnavailable, "stream changes are briefly blocked while a backup starts; retry shortly")
	}
	return nil
}

func (m *Machine) beginFreeze(c *Freeze) *stream.Error {
	switch {
	case c.Token == [16]byte{}:
		return stream.Errorf(stream.CodeInvalidArgument, "a backup freeze requires a token")
	case c.UntilMs <= m.sys.timeMs || c.UntilMs > m.sys.timeMs+MostFreezeMs:
		return stream.Errorf(stream.CodeInvalidArgument, "a backup freeze can last at most %d minutes", MostFreezeMs/60_000)
	case m.freeze.holds(m.sys.timeMs) && m.freeze.token != c.Token:
		return stream.Errorf(stream.CodeUnavailable, "another backup is in progress")
	}
	m.freeze = freeze{c.Token, c.UntilMs}
	m.batch.Set(key.MetaState(freezeRow), m.freeze.encode())
	return nil
}

// endFreeze refuses if the freeze has not held up to now: what was taken under it
// may not fit together.
func (m *Machine) endFreeze(c *Unfreeze) *stream.Error {
	held := m.freeze.holds(m.sys.timeMs)
	if m.freeze.token != c.Token || c.Token == [16]byte{} {
		return errThawed
	}
	m.freeze = freeze{}
	m.batch.Delete(key.MetaState(freezeRow))
	if !held {
		return errThawed
	}
	return nil
}

var errThawed = stream.Errorf(stream.CodeInvalidArgument, "the freeze on stream changes expired before the backup released it; run the backup again")

func (f freeze) encode() []byte {
	w := writer{}
	w.byte(version)
	w.bytes(f.token[:])
	w.time(f.untilMs)
	return w.b
}

func decodeFreeze(b []byte) (freeze, error) {
	r := reader{b: b}
	if v := r.byte(); v != version {
		return freeze{}, fmt.Errorf("metadata freeze row of version %d", v)
	}
	var f freeze
	r.bytes(f.token[:])
	f.untilMs = r.time()
	return f, r.done("metadata freeze row")
}

func (m *Machine) restoreFreeze(r storage.Reader) error {
	v, closer, err := r.Get(key.MetaState(freezeRow))
	if errors.Is(err, storage.ErrNotFound) {
		return nil
	}
	if err == nil {
		m.freeze, err = decodeFreeze(v)
		err = errors.Join(err, closer.Close())
	}
	if err != nil {
		return fmt.Errorf("read metadata freeze row: %w", err)
	}
	return nil
}
