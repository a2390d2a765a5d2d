package snapshot

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
)

// source is the state on its way to another node. From the offer or the first Read on,
// a goroutine reads it out of a store snapshot and stays a chunk ahead of the reader.
type source struct {
	store   *Store
	snap    *storage.Snapshot
	state   State
	release func(sent bool)

	begin sync.Once // of the goroutine
	w     *io.PipeWriter
	r     *io.PipeReader
	sent  bool // whole; before done
	done  chan struct{}
	once  sync.Once
	err   error // of Close
}

// send begins to send what is applied now.
func (s *Store) send() (*raft.SnapshotMeta, io.ReadCloser, error) {
	c := &source{store: s, done: make(chan struct{})}
	if s.cfg.Machine == nil || s.cfg.Log == nil {
		return nil, nil, ErrForeign
	}
	var err error
	if c.release, err = s.cfg.Log.Keep(c.pin); err != nil {
		s.unreadable(err)
		if c.snap != nil {
			_ = c.snap.Close()
		}
		return nil, nil, fmt.Errorf("send the state of group %d: %w", s.cfg.Group, err)
	}
	r, w := io.Pipe()
	c.r, c.w = r, w
	s.mu.Lock()
	s.sources[c] = true
	s.mu.Unlock()
	if s.stopped.Err() != nil {
		_ = r.CloseWithError(ErrStopped)
	}
	return meta(id(c.state), c.state), c, nil
}

// pin takes the moment. Entries behind it must stay in the log: the receiver goes
// on with them.
func (c *source) pin() (uint64, error) {
	c.snap = c.store.cfg.Store.NewSnapshot()
	applied, taken, err := Load(c.snap, c.store.cfg.Group)
	if err != nil {
		return 0, err
	}
	c.state = newest(applied, taken)
	c.state.Applied = c.state.Index
	if c.state.Index == 0 {
		return 0, fmt.Errorf("the replica has not applied any entry: %w", ErrForeign)
	}
	return c.state.Index, nil
}

// Offered takes the receiver's offer. One that comes after the first Read, or is not
// understood, is passed over: everything is sent.
func (c *source) Offered(offer []byte) {
	if _, ok := c.store.cfg.Machine.(Closer); !ok {
		return
	}
	if kept, err := decodeOffer(offer); err == nil {
		c.begin.Do(func() { go c.run(kept) })
	}
}

func (c *source) run(kept []storage.Span) {
	defer close(c.done)
	e := &encoder{to: c.w}
	err := e.begin(c.store.cfg.Group, c.state, kept)
	if err == nil {
		err = c.export(e, kept)
	}
	if err == nil {
		err = e.end()
	}
	c.sent = err == nil
	_ = c.w.CloseWithError(err) // of nil the reader gets io.EOF
}

// export tells of what can not be read: the receiver can not be to blame for it.
func (c *source) export(e *encoder, kept []storage.Span) (err error) {
	var sending error
	send := func(key, value []byte) error {
		sending = e.row(key, value)
		return sending
	}
	if m, ok := c.store.cfg.Machine.(Closer); ok && len(kept) > 0 {
		err = m.ExportOutside(c.snap, kept, send)
	} else {
		err = c.store.cfg.Machine.Export(c.snap, send)
	}
	if err != nil && sending == nil {
		c.store.unreadable(err)
	}
	return err
}

// unreadable tells of a state that can not be read: a leader that can not send it
// would keep a follower waiting for ever, and must leave the lead to one that can.
func (s *Store) unreadable(err error) {
	if s.cfg.Unreadable == nil || errors.Is(err, ErrForeign) || errors.Is(err, storage.ErrClosed) || s.stopped.Err() != nil {
		return
	}
	if s.cfg.Store.Integrity().Repairs(err) || errors.Is(err, storage.ErrReplaced) {
		return // the library tries again
	}
	if planted.On(planted.UnreadLeader) {
		return
	}
	s.cfg.Unreadable(fmt.Errorf("cannot read the state to send to another node: %w", err))
}

func (c *source) Read(b []byte) (int, error) {
	c.begin.Do(func() { go c.run(nil) })
	return c.r.Read(b)
}

// Close lets go of the moment, at any time.
func (c *source) Close() error {
	c.once.Do(func() {
		_ = c.r.Close()
		c.begin.Do(func() { close(c.done) })
		<-c.done
		c.store.mu.Lock()
		delete(c.store.sources, c)
		c.store.mu.Unlock()
		c.release(c.sent)
		c.err = c.snap.Close()
	})
	return c.err
}
