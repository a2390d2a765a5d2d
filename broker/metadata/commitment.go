package metadata

import (
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Commitment is the account's promise to pay for a least throughput, which in the API
// is what unlocks warm throughput and more consumers. The zero Commitment was never made.
type Commitment struct {
	StartedMs int64 `json:"StartedMs"`
	EndsMs    int64 `json:"EndsMs"` // it has been ended, and holds until then; 0 = it has not
}

// minCommitmentMs is how long a commitment holds at least.
const minCommitmentMs = msPerDay

// Holds tells whether the commitment binds at a time.
func (c Commitment) Holds(ms int64) bool {
	return c.StartedMs > 0 && (c.EndsMs == 0 || ms < c.EndsMs)
}

// EarliestEndMs is when the commitment may end.
func (c Commitment) EarliestEndMs() int64 { return c.StartedMs + minCommitmentMs }

const commitmentRow = "commitment"

func (m *Machine) setCommitment(c *SetCommitment, answer *any) *stream.Error {
	now := m.sys.timeMs
	held := m.commitment.Holds(now)
	switch {
	case c.On && (!held || m.commitment.EndsMs > 0):
		started := now
		if held {
			started = m.commitment.StartedMs // it goes on
		}
		m.commitment = Commitment{StartedMs: started}
	case !c.On && held && m.commitment.EndsMs == 0:
		m.commitment.EndsMs = max(now, m.commitment.EarliestEndMs())
	}
	m.batch.Set(key.MetaState(commitmentRow), m.commitment.encode())
	told := m.commitment
	*answer = &told
	return nil
}

func (c *Commitment) fields(f *codec) {
	f.Time(&c.StartedMs)
	f.Time(&c.EndsMs)
}

func (c Commitment) encode() []byte { return encode(c.fields) }

func decodeCommitment(b []byte) (c Commitment, err error) {
	err = decode(b, "metadata commitment row", c.fields)
	return c, err
}

func (m *Machine) restoreCommitment(r storage.Reader) error {
	return readRow(r, key.MetaState(commitmentRow), commitmentRow, func(v []byte) (err error) {
		m.commitment, err = decodeCommitment(v)
		return err
	})
}
