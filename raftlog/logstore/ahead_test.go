package logstore

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// heldLog is a log whose disk waits when it is told to.
type heldLog struct {
	*Log
	store *storage.Store
	leads atomic.Bool
	held  atomic.Pointer[chan error] // what the store's own log waits for
}

func openHeld(t *testing.T) *heldLog {
	t.Helper()
	h := &heldLog{}
	fs := faultfs.Hook(storage.NewCrashableMem(), func(path string) error {
		if gate := h.held.Load(); gate != nil && strings.HasSuffix(path, ".log") {
			return <-*gate
		}
		return nil
	})
	var err error
	if h.store, err = storage.Open(storage.Config{Dir: "data", FS: fs}); err != nil {
		t.Fatal(err)
	}
	if err := h.store.RaiseFormat(journalVersion); err != nil {
		t.Fatal(err)
	}
	c := damageLog(h.store)
	c.Leads = h.leads.Load
	if h.Log, err = Open(c); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(h.SetUint64([]byte(keyTerm), 3), h.StoreLog(damageEntry(1))); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *heldLog) hold() chan error {
	gate := make(chan error)
	h.held.Store(&gate)
	return gate
}

func (h *heldLog) letGo(gate chan error) {
	h.held.Store(nil)
	close(gate)
}

// later runs f and tells whether it has returned.
func later(f func() error) (result chan error) {
	result = make(chan error, 1)
	go func() { result <- f() }()
	return result
}

func waits(t *testing.T, what string, result chan error) {
	t.Helper()
	select {
	case err := <-result:
		t.Fatalf("%s did not wait for the disk: %v", what, err)
	default:
	}
}

// TestLeaderStoresAhead: what a leader stores is there at once, and known not to be
// on disk until it is.
func TestLeaderStoresAhead(t *testing.T) {
	h := openHeld(t)
	h.leads.Store(true)
	gate := h.hold()
	for i := range uint64(3) {
		if err := h.StoreLog(damageEntry(i + 2)); err != nil {
			t.Fatal(err)
		}
	}
	var e raft.Log
	if err := h.GetLog(4, &e); err != nil || e.Index != 4 {
		t.Errorf("entry 4 can not be sent: %+v, %v", e, err)
	}
	if synced := h.Synced(4); synced != 1 {
		t.Errorf("on disk up to entry %d, want 1", synced)
	}
	if w := h.Watermark(); w != 1 {
		t.Errorf("the watermark vouches for entry %d", w)
	}
	if err := h.Await(1); err != nil {
		t.Error(err)
	}
	await := later(func() error { return h.Await(3) })
	vote := later(func() error { return h.Set([]byte("LastVoteCand"), []byte("other")) })
	cut := later(func() error { return h.DeleteRange(4, 4) })
	drained := later(func() error { h.Drain(); return nil })
	gate <- nil // one operation of the disk: all of them still have to wait for another
	for what, result := range map[string]chan error{"Await": await, "Set": vote, "DeleteRange": cut, "Drain": drained} {
		waits(t, what, result)
	}
	h.letGo(gate)
	if err := errors.Join(<-await, <-vote, <-cut, <-drained); err != nil {
		t.Fatal(err)
	}
	if w, synced := h.Watermark(), h.Synced(9); w != 3 || synced != 9 {
		t.Errorf("then the watermark is %d and all up to %d is on disk", w, synced)
	}
	if err := errors.Join(h.Close(), h.store.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestOnlyLeadersStoreAhead: a follower's entries, and what the library tells of
// without asking the state machine, are on disk when they are stored.
func TestOnlyLeadersStoreAhead(t *testing.T) {
	for name, c := range map[string]struct {
		leads bool
		kind  raft.LogType
	}{"follower": {false, raft.LogCommand}, "configuration": {true, raft.LogConfiguration}, "first of a term": {true, raft.LogNoop}} {
		t.Run(name, func(t *testing.T) {
			h := openHeld(t)
			h.leads.Store(c.leads)
			gate := h.hold()
			e := damageEntry(2)
			if e.Type = c.kind; c.kind != raft.LogCommand {
				e.Data = nil
			}
			stored := later(func() error { return h.StoreLog(e) })
			gate <- nil
			waits(t, "StoreLog", stored)
			h.letGo(gate)
			if err := <-stored; err != nil {
				t.Fatal(err)
			}
			if w := h.Watermark(); w != 2 {
				t.Errorf("the watermark is %d", w)
			}
			if err := errors.Join(h.Close(), h.store.Close()); err != nil {
				t.Fatal(err)
			}
		})
	}
}
