package simnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// pieceBytes is how much of a snapshot is sent at once.
const pieceBytes = 256 << 10

// transfer is a snapshot on its way.
type transfer struct{ from, to *endpoint }

var errUnread = errors.New("simnet: the rest of the snapshot is not read")

type spooled struct {
	r   io.ReadCloser
	err error
}

// send has the snapshot spooled at the other end.
func (t transfer) send(data io.Reader) (io.ReadCloser, error) {
	if err := t.offer(data); err != nil {
		return nil, err
	}
	r, w := io.Pipe()
	ctx, cancel := context.WithCancel(t.to.ctx)
	defer cancel()
	taken := make(chan spooled, 1)
	go func() {
		s := t.spool(ctx, r)
		_ = r.CloseWithError(errUnread) // ends the write of what nobody reads
		taken <- s
	}()
	done := context.AfterFunc(t.from.ctx, func() { _ = w.CloseWithError(ErrClosed) })
	defer done()
	err := t.pour(w, data)
	_ = w.CloseWithError(err) // nil is the end of the file
	if err != nil && !errors.Is(err, errUnread) {
		cancel()
	}
	s := <-taken
	if s.err != nil && (err == nil || ctx.Err() == nil) { // why the rest was not read
		err = s.err
	}
	if err != nil && s.r != nil {
		_ = s.r.Close()
	}
	return s.r, err
}

// offer tells the data what the other end has. Time passes before that end sees any.
func (t transfer) offer(data io.Reader) error {
	to, ok := data.(interface{ Offered([]byte) })
	if !ok || t.to.node.Offer == nil {
		return nil
	}
	if err := t.pass(); err != nil {
		return err
	}
	if offer := t.to.node.Offer(t.to.group); len(offer) > 0 {
		to.Offered(offer)
	}
	return nil
}

func (t transfer) spool(ctx context.Context, r io.Reader) (s spooled) {
	if take := t.to.node.Spool; take != nil {
		s.r, s.err = take(ctx, t.to.group, r)
		return s
	}
	b, err := io.ReadAll(r)
	return spooled{io.NopCloser(bytes.NewReader(b)), err}
}

// pour writes the snapshot, each piece when the link lets it through.
func (t transfer) pour(w io.Writer, data io.Reader) error {
	piece := make([]byte, pieceBytes)
	for {
		n, err := io.ReadFull(data, piece)
		if n > 0 {
			if err := t.pass(); err != nil {
				return err
			}
			if _, err := w.Write(piece[:n]); err != nil {
				return err
			}
		}
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// pass waits until one piece has got through.
func (t transfer) pass() error {
	through := make(chan error, 1)
	t.from.node.net.send(laneID{t.from.node.id, t.to.node.id, t.from.group, pieces},
		func() { through <- nil }, func(err error) { through <- err })
	late := time.NewTimer(stallDeadline)
	defer late.Stop()
	select {
	case err := <-through:
		return err
	case <-late.C:
		return ErrDeadline
	case <-t.from.ctx.Done():
		return ErrClosed
	case <-t.to.ctx.Done():
		return ErrRefused
	}
}

// install gives what was spooled to the group there.
func (t transfer) install(args raft.InstallSnapshotRequest, r io.ReadCloser, resp *raft.InstallSnapshotResponse) error {
	outcome := make(chan raft.RPCResponse, 1)
	answer := make(chan raft.RPCResponse, 1)
	go func() {
		defer r.Close()
		select {
		case t.to.inbox <- raft.RPC{Command: &args, Reader: r, RespChan: answer}:
		case <-t.to.ctx.Done():
			outcome <- raft.RPCResponse{Error: ErrRefused}
			return
		}
		select {
		case a := <-answer:
			if t.to.ctx.Err() != nil {
				a = raft.RPCResponse{Error: ErrRefused}
			}
			t.from.back(t.to.node.id, data, a, outcome)
		case <-t.to.ctx.Done():
			outcome <- raft.RPCResponse{Error: ErrRefused}
		}
	}()
	return await(t.from, outcome, stallDeadline, resp)
}
