package metadata

import (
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

func (f *freeze) fields(c *codec) {
	c.Array(f.token[:])
	c.Time(&f.untilMs)
}

func (f freeze) encode() []byte { return encode(f.fields) }

func (m *Machine) restoreFreeze(r storage.Reader) error {
	return readRow(r, key.MetaState(freezeRow), freezeRow, func(v []byte) error {
		return decode(v, "metadata freeze row", m.freeze.fields)
	})
}
