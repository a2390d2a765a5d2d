package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
)

const (
	// maxText bounds what Raft is given in place of a snapshot.
	maxText = 1 << 20
	// confirmEvery is after how many bytes the sender hears how far it is.
	confirmEvery = 1 << 20
)

type serverChunks = grpc.BidiStreamingServer[nodev1.SnapshotChunk, nodev1.SnapshotAnswer]

var errNoSender = errors.New("the snapshot's sender did not reconnect")

// Snapshot takes a snapshot for a group: first all of it to the spool, so that
// the group does not wait for the network, then its text to the group. A stream
// that is lost may be followed by another, which goes on where it ended.
func (t *Transport) Snapshot(stream serverChunks) error {
	if t.begin() != nil {
		return status.Errorf(codes.Aborted, "node %s is shutting down", t.cfg.Node)
	}
	defer t.work.Done()
	in := &bringer{t: t, stream: stream, chunks: make(chan received)}
	var cancel context.CancelFunc
	in.ctx, cancel = context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	t.work.Add(1) // Snapshot is counted: Close still waits
	go func() {
		defer t.work.Done()
		in.read()
	}()
	m, err := in.take()
	if err != nil {
		t.cfg.Logger.Warn("cannot receive a snapshot", "error", err)
		// Not Unavailable: that is what a lost stream is told as.
		return status.Errorf(codes.Aborted, "node %s: %v", t.cfg.Node, err)
	}
	return stream.Send(&nodev1.SnapshotAnswer{Payload: m.bytes()})
}

// bringer is a stream that brings chunks.
type bringer struct {
	t      *Transport
	ctx    context.Context
	stream serverChunks
	chunks chan received
}

type received struct {
	chunk *nodev1.SnapshotChunk
	err   error
}

// read can not be stopped but by the end of the handler.
func (in *bringer) read() {
	for {
		c, err := in.stream.Recv()
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF // the last chunk says that it is
		}
		select {
		case in.chunks <- received{c, err}:
		case <-in.ctx.Done():
			return
		}
		if err != nil || c.GetLast() {
			return
		}
	}
}

// take brings what comes to the transfer that it belongs to, and waits for its
// answer.
func (in *bringer) take() (message, error) {
	late := time.NewTimer(progressPatience)
	defer late.Stop()
	select {
	case r := <-in.chunks:
		if r.err != nil {
			return message{}, r.err
		}
		d, m, err := in.transfer(r.chunk)
		if d == nil || err != nil {
			return m, err
		}
		return in.bring(d)
	case <-late.C:
		return message{}, errNoProgress
	case <-in.ctx.Done():
		return message{}, in.ctx.Err()
	}
}

// transfer finds the transfer that the stream goes on with, or begins one; if
// there is none, m is the answer.
func (in *bringer) transfer(first *nodev1.SnapshotChunk) (d *download, m message, err error) {
	command, err := decodeQuestion(first.GetRequest())
	if err != nil {
		return nil, message{}, err
	}
	req, ok := command.(*raft.InstallSnapshotRequest)
	if !ok {
		return nil, message{}, fmt.Errorf("%w: a %T before a snapshot", errMalformed, command)
	}
	g := in.t.openGroup(first.GetGroup())
	if g == nil {
		return nil, in.t.notOpen(first.GetGroup()), nil
	}
	if in.t.cfg.Spool == nil {
		return nil, message{}, errors.New("this node does not accept snapshots")
	}
	for until := time.Now().Add(receiveTurn); ; {
		if d := in.t.underWay(first); d != nil {
			return d, message{}, nil
		}
		// The one under way may lose its sender meanwhile.
		err := turn(in.ctx, in.t.receiving, min(resumeAfter, time.Until(until)))
		if errors.Is(err, errBusy) && time.Now().Before(until) {
			continue
		}
		if err != nil {
			return nil, message{}, err
		}
		if d, err = in.t.beginDownload(first, g, req); err != nil {
			<-in.t.receiving
		}
		return d, message{}, err
	}
}

// bring hands the transfer its chunks and waits for the answer.
func (in *bringer) bring(d *download) (message, error) {
	me, offset, err := d.attach(in.ctx)
	if err != nil {
		return message{}, err
	}
	defer d.leave(me)
	first := &nodev1.SnapshotAnswer{Offset: offset}
	if offer := in.t.cfg.Offer; offer != nil && offset == 0 {
		first.Offer = offer(d.group)
	}
	if err := in.stream.Send(first); err != nil {
		return message{}, err
	}
	confirmed := offset
	for {
		select {
		case r := <-in.chunks:
			if r.err != nil {
				return message{}, r.err
			}
			if !d.hand(in.ctx, me, r.chunk) {
				continue // something else has happened, which is seen next
			}
			if at := d.at(); at-confirmed >= confirmEvery || r.chunk.GetLast() {
				confirmed = at
				if err := in.stream.Send(&nodev1.SnapshotAnswer{Offset: at}); err != nil {
					return message{}, err
				}
			}
		case <-d.done:
			return d.answer, d.err
		case <-me.replaced:
			return message{}, errors.New("the snapshot transfer moved to another stream")
		case <-in.ctx.Done():
			return message{}, in.ctx.Err()
		}
	}
}

// download is one snapshot on its way in. It outlives the streams that bring it.
type download struct {
	t        *Transport
	ctx      context.Context
	stop     context.CancelCauseFunc
	group    uint32
	transfer uint64

	chunks chan handed
	done   chan struct{} // then answer and err are what became of it
	answer message
	err    error

	mu     sync.Mutex
	offset uint64
	from   *holder     // the stream that brings it, nil if there is none
	alone  *time.Timer // ends the download when no stream comes
}

// holder is a stream while it brings a download.
type holder struct{ replaced, left chan struct{} }

// handed is a chunk that somebody waits to see taken.
type handed struct {
	chunk *nodev1.SnapshotChunk
	taken chan struct{}
}

// underWay is the download that the chunk goes on with. One that nobody brings any
// more makes room, and so does an older one of the same group.
func (t *Transport) underWay(first *nodev1.SnapshotChunk) *download {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.incoming
	if d == nil {
		return nil
	}
	if d.group == first.GetGroup() && d.transfer == first.GetTransfer() {
		return d
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.from == nil || d.group == first.GetGroup() {
		d.stop(errNoSender)
	}
	return nil
}

// beginDownload begins to receive; the turn to do so is the download's from then on.
func (t *Transport) beginDownload(first *nodev1.SnapshotChunk, g *group, req *raft.InstallSnapshotRequest) (*download, error) {
	if err := t.begin(); err != nil {
		return nil, err
	}
	d := &download{
		t: t, group: first.GetGroup(), transfer: first.GetTransfer(),
		chunks: make(chan handed), done: make(chan struct{}),
	}
	d.ctx, d.stop = context.WithCancelCause(t.ctx)
	t.mu.Lock()
	t.incoming = d
	t.mu.Unlock()
	go func() {
		defer t.work.Done()
		defer close(d.done)
		defer func() { <-t.receiving }()
		defer d.stop(nil)
		d.answer, d.err = d.run(g, req)
	}()
	return d, nil
}

// attach makes a stream the one that brings the download, in place of any other,
// and tells from where on.
func (d *download) attach(ctx context.Context) (*holder, uint64, error) {
	me := &holder{make(chan struct{}), make(chan struct{})}
	for {
		d.mu.Lock()
		before := d.from
		if before == nil {
			if d.alone != nil {
				d.alone.Stop()
			}
			d.from = me
			defer d.mu.Unlock()
			return me, d.offset, nil
		}
		select {
		case <-before.replaced:
		default:
			close(before.replaced)
		}
		d.mu.Unlock()
		select {
		case <-before.left:
		case <-ctx.Done():
			return nil, 0, ctx.Err()
		}
	}
}

func (d *download) leave(me *holder) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.from = nil
	close(me.left)
	select {
	case <-d.done:
	default:
		d.alone = time.AfterFunc(resumePatience, func() { d.stop(errNoSender) })
	}
}

// hand gives the download a chunk; false means that it may not have been taken.
func (d *download) hand(ctx context.Context, me *holder, c *nodev1.SnapshotChunk) bool {
	h := handed{c, make(chan struct{})}
	select {
	case d.chunks <- h:
		<-h.taken // at once
		return true
	case <-d.done:
	case <-me.replaced:
	case <-ctx.Done():
	}
	return false
}

func (d *download) at() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.offset
}

// run receives the snapshot and has the group install it.
func (d *download) run(g *group, req *raft.InstallSnapshotRequest) (message, error) {
	text, err := d.spool(g)
	if err != nil {
		return message{}, fmt.Errorf("store the snapshot: %w", err)
	}
	m, err := d.install(g, req, text)
	return m, errors.Join(err, text.Close())
}

// spool stores what comes, all of it.
func (d *download) spool(g *group) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(d.ctx)
	defer cancel(nil)
	defer context.AfterFunc(g.ctx, func() { cancel(errGroupClosed) })()
	data := &chunkReader{d: d, ctx: ctx}
	text, err := d.t.cfg.Spool(ctx, d.group, data)
	if err != nil {
		return nil, err
	}
	if n, err := io.Copy(io.Discard, data); err != nil || n > 0 {
		return nil, errors.Join(fmt.Errorf("%w: %d bytes after the end of the snapshot", errMalformed, n), err, text.Close())
	}
	return text, nil
}

// install gives the group the text, and waits for it even if nobody waits for
// the answer any more: what the text stands for must stay until then.
func (d *download) install(g *group, req *raft.InstallSnapshotRequest, text io.Reader) (message, error) {
	b, err := io.ReadAll(io.LimitReader(text, maxText+1))
	if err != nil {
		return message{}, fmt.Errorf("read the snapshot's name: %w", err)
	}
	if len(b) > maxText {
		return message{}, errors.New("the snapshot's name is too long")
	}
	req.Size = int64(len(b)) // Raft counts what it reads
	answer, err := g.hand(d.ctx, raft.RPC{Command: req, Reader: bytes.NewReader(b)}, nil)
	if err != nil {
		return message{}, err
	}
	select {
	case a := <-answer:
		return encodeAnswer(a.Response, a.Error), nil
	case <-g.ctx.Done():
		return message{}, errGroupClosed
	}
}

// chunkReader is the download as a reader.
type chunkReader struct {
	d    *download
	ctx  context.Context
	rest []byte
	last bool
	err  error
}

func (r *chunkReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 && r.err == nil {
		if r.last {
			return 0, io.EOF
		}
		r.err = r.fill()
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// fill waits for a chunk.
func (r *chunkReader) fill() error {
	late := time.NewTimer(progressPatience)
	defer late.Stop()
	select {
	case h := <-r.d.chunks:
		defer close(h.taken)
		return r.take(h.chunk)
	case <-late.C:
		return errNoProgress
	case <-r.ctx.Done():
		return context.Cause(r.ctx)
	}
}

func (r *chunkReader) take(c *nodev1.SnapshotChunk) error {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	if c.GetOffset() != r.d.offset || crc32.Checksum(c.GetData(), castagnoli) != c.GetCrc() {
		return fmt.Errorf("%w: chunk at %d", errMalformed, r.d.offset)
	}
	r.d.offset += uint64(len(c.GetData()))
	r.rest, r.last = c.GetData(), c.GetLast()
	return nil
}
