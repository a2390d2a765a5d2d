package raftlog

import (
	"context"
	"fmt"
	"io"
)

// Spool takes the snapshot of a group that another node sends, as it was read
// from the library's transport there, and returns what the library gets here in
// its place. All of it is checked and on disk then, beside the store, which has not
// changed. The transport hands what is returned to the library as the reader of
// the request, unchanged in everything else, and closes it after the library has
// answered. One snapshot is taken at a time; the next one waits. ctx ends the
// waiting, and between two rows the taking; r must end by itself if its sender is
// gone.
func (h *Host) Spool(ctx context.Context, id GroupID, r io.Reader) (io.ReadCloser, error) {
	g := h.group(id)
	if g == nil {
		return nil, fmt.Errorf("spool a snapshot of group %d: %w", id, ErrStopped)
	}
	if err := g.refusal(); err != nil {
		return nil, fmt.Errorf("spool a snapshot of group %d: %w", id, err)
	}
	g.receiving.Add(1)
	defer g.receiving.Add(-1)
	select {
	case h.spooling <- struct{}{}:
		defer func() { <-h.spooling }()
	case <-g.gone:
		return nil, fmt.Errorf("spool a snapshot of group %d: %w", id, ErrStopped)
	case <-ctx.Done():
		return nil, fmt.Errorf("spool a snapshot of group %d: %w", id, ctx.Err())
	}
	s, err := g.spoolIfSpace(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("spool a snapshot of group %d: %w", id, err)
	}
	g.log.Info("received a snapshot", "bytes", s.Bytes(), "whole", s.Whole())
	return s, nil
}

// Offer tells what a node that is about to send a snapshot of a group may leave out;
// nil is nothing. The transport there gives it to the method Offered of what it is
// to send, if that has one, before it reads any of it.
func (h *Host) Offer(id GroupID) []byte {
	g := h.group(id)
	if g == nil || g.refusal() != nil {
		return nil
	}
	return g.snaps.Offer()
}

// group is a group that has been opened and runs, nil if there is none.
func (h *Host) group(id GroupID) *Group {
	h.mu.Lock()
	defer h.mu.Unlock()
	g := h.groups[id]
	if g == nil || g.raft == nil || g.isGone() {
		return nil
	}
	return g
}
