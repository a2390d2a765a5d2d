package shardlog

import (
	"bytes"
	"errors"
	"testing"

	"github.com/runnel-io/runnel/raftlog"
)

// TestExport makes another replica out of what one exports: it has the same rows,
// and none of an entry that was appended and not applied.
func TestExport(t *testing.T) { inBothLayouts(t, testExport) }

func testExport(t *testing.T, r *replica) {
	r.opened(Stamp{1, 1000}, spec(0, 24), spec(1, 24*30))
	for i := range 20 {
		r.put(Stamp{1, int64(1000 + i)}, id(uint32(i%2)), texts("a", 3))
	}
	r.putOnce(Stamp{1, 1020}, id(0), batchOf(1, 1), 2)
	applied := r.dump()
	r.append(raftlog.Committed{Term: 1, Command: Encode(nil, Stamp{1, 2000}, Append{}), Rows: []raftlog.Row{r.place(Stamp{1, 2000}, id(0), texts("b", 3))}})

	other := newReplica(t, 0)
	b := other.store.NewBatch()
	spans := r.m.Spans()
	var last []byte
	at := 0
	err := r.m.Export(r.store, func(k, v []byte) error {
		for at < len(spans) && bytes.Compare(k, spans[at].Hi) >= 0 {
			at++
		}
		if at == len(spans) || bytes.Compare(k, spans[at].Lo) < 0 || bytes.Compare(k, last) <= 0 {
			t.Errorf("key %x comes after %x", k, last)
		}
		last = bytes.Clone(k)
		b.Set(k, v)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	other.commit(b, true)
	other.start()
	if got := other.dump(); got != applied {
		t.Errorf("exported\n%s\nof\n%s", got, applied)
	}
	if h, n := other.m.Hash(); h != r.m.state.hash || n != r.m.state.entries {
		t.Error("another state")
	}
	if _, stored, err := other.find(id(0), batchOf(1, 1), 2); !stored {
		t.Errorf("a batch is not known to be there: %v", err)
	}
	stop := errors.New("stop")
	if err := r.m.Export(r.store, func(_, _ []byte) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("stopped: %v", err)
	}
}
