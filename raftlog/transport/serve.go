package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
)

// Control serves a peer's control stream.
func (t *Transport) Control(s grpc.BidiStreamingServer[nodev1.Frame, nodev1.Frame]) error {
	return t.serve(s)
}

// Data serves a peer's data stream.
func (t *Transport) Data(s grpc.BidiStreamingServer[nodev1.Frame, nodev1.Frame]) error {
	return t.serve(s)
}

type serverFrames = grpc.BidiStreamingServer[nodev1.Frame, nodev1.Frame]

// inbound is a stream of a peer's questions.
type inbound struct {
	t      *Transport
	ctx    context.Context
	stream serverFrames
	out    chan *nodev1.Frame
	lanes  map[uint32]*lane // by group; of the goroutine that reads
	work   sync.WaitGroup   // lanes and the writer
}

// serve takes questions until the stream ends or the transport is closed.
func (t *Transport) serve(stream serverFrames) error {
	if t.begin() != nil {
		return status.Errorf(codes.Unavailable, "node %s is shutting down", t.cfg.Node)
	}
	defer t.work.Done()
	ctx, cancel := context.WithCancel(stream.Context())
	in := &inbound{t: t, ctx: ctx, stream: stream, out: make(chan *nodev1.Frame, maxWaiting), lanes: map[uint32]*lane{}}
	defer in.work.Wait()
	defer cancel()
	in.work.Go(in.write)
	// The reader can not be stopped but by the end of the handler.
	ended := make(chan error, 1)
	t.work.Add(1) // serve is counted: Close still waits
	go func() {
		defer t.work.Done()
		ended <- in.read()
	}()
	select {
	case err := <-ended:
		return err
	case <-t.ctx.Done():
		return status.Errorf(codes.Unavailable, "node %s is shutting down", t.cfg.Node)
	}
}

func (in *inbound) write() {
	for {
		select {
		case f := <-in.out:
			if in.stream.Send(f) != nil {
				return // the reader has the error, too
			}
		case <-in.ctx.Done():
			return
		}
	}
}

// reply queues the answer of a call.
func (in *inbound) reply(group uint32, call uint64, m message) {
	f := &nodev1.Frame{Group: group, Call: call, Size: uint32(m.size), Payload: m.bytes()}
	select {
	case in.out <- f:
	case <-in.ctx.Done():
	}
}

func (in *inbound) read() error {
	defer in.clear()
	for {
		f := newArrival()
		err := in.stream.RecvMsg(f)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		err = in.take(f)
		f.free()
		if err != nil {
			return status.Errorf(codes.InvalidArgument, "node %s: group %d: %v", in.t.cfg.Node, f.GetGroup(), err)
		}
	}
}

// lane is what one group has on one stream. Its goroutine hands the group one
// message after the other.
type lane struct {
	in    *inbound
	group uint32
	quota *quota
	queue chan question
	// The message that is being put together.
	partial question
	size    int
}

// question is a message of a peer.
type question struct {
	call    uint64
	message []byte
	due     time.Time
}

// quota counts bytes of one group on their way in.
type quota struct{ used atomic.Int64 }

func (q *quota) take(n int) bool {
	if q.used.Add(int64(n)) > maxInbound {
		q.used.Add(-int64(n))
		return false
	}
	return true
}

func (q *quota) give(n int) { q.used.Add(-int64(n)) }

// clear gives back what waits in the lanes. They end by themselves.
func (in *inbound) clear() {
	for _, l := range in.lanes {
		l.abandon()
		for waits := true; waits; {
			select {
			case q := <-l.queue:
				l.quota.give(len(q.message))
			default:
				waits = false
			}
		}
	}
}

// take puts a frame where it belongs. An error is the peer's fault and ends the
// stream; what can not be taken is refused.
func (in *inbound) take(f *arrival) error {
	l := in.lanes[f.GetGroup()]
	if f.GetSize() == 0 {
		return l.more(f)
	}
	if f.size() > int(f.GetSize()) {
		return fmt.Errorf("%w: %d bytes of %d", errMalformed, f.size(), f.GetSize())
	}
	if l == nil {
		if in.t.openGroup(f.GetGroup()) == nil {
			in.reply(f.GetGroup(), f.GetCall(), in.t.notOpen(f.GetGroup()))
			return nil
		}
		l = &lane{in: in, group: f.GetGroup(), quota: in.t.quota(f.GetGroup()), queue: make(chan question, maxWaiting)}
		in.lanes[l.group] = l
		in.work.Go(l.run)
	}
	l.first(f)
	return nil
}

func (in *inbound) refuse(f *arrival, why string) {
	in.reply(f.GetGroup(), f.GetCall(), refuse(fmt.Sprintf("group %d %s on node %s", f.GetGroup(), why, in.t.cfg.Node)))
}

// first takes the beginning of a message. It ends one that was not finished.
func (l *lane) first(f *arrival) {
	l.abandon()
	size := int(f.GetSize())
	if size > maxInbound || !l.quota.take(size) {
		l.in.refuse(f, "has too many inbound bytes in flight")
		return
	}
	l.partial = question{
		call: f.GetCall(), due: time.Now().Add(time.Duration(f.GetPatienceMs()) * time.Millisecond),
		message: f.appendTo(make([]byte, 0, size)),
	}
	l.size = size
	l.whole(f)
}

// more takes the next piece of a message. The rest of one that was refused is
// thrown away.
func (l *lane) more(f *arrival) error {
	if l == nil || l.size == 0 || l.partial.call != f.GetCall() {
		return nil
	}
	if f.size() == 0 {
		l.abandon()
		return nil
	}
	if len(l.partial.message)+f.size() > l.size {
		return fmt.Errorf("%w: more than its %d bytes", errMalformed, l.size)
	}
	l.partial.message = f.appendTo(l.partial.message)
	l.whole(f)
	return nil
}

// abandon throws away what there is of an unfinished message.
func (l *lane) abandon() {
	l.quota.give(l.size)
	l.partial, l.size = question{}, 0
}

// whole has the message wait for the group if all of it is there.
func (l *lane) whole(f *arrival) {
	if len(l.partial.message) < l.size {
		return
	}
	select {
	case l.queue <- l.partial:
		l.partial, l.size = question{}, 0
	default:
		l.abandon()
		l.in.refuse(f, "has too many messages waiting")
	}
}

func (l *lane) run() {
	late := time.NewTimer(0)
	defer late.Stop()
	for {
		select {
		case q := <-l.queue:
			late.Reset(time.Until(q.due))
			if m, ok := l.ask(q, late.C); ok {
				l.in.reply(l.group, q.call, m)
			}
			l.quota.give(len(q.message))
		case <-l.in.ctx.Done():
			return
		}
	}
}

// ask has the group answer; ok is false if nobody waits for that any more.
func (l *lane) ask(q question, late <-chan time.Time) (m message, ok bool) {
	if !time.Now().Before(q.due) {
		return m, false
	}
	command, err := decodeQuestion(q.message)
	if err != nil {
		return refuse(fmt.Sprintf("node %s: %v", l.in.t.cfg.Node, err)), true
	}
	g := l.in.t.openGroup(l.group)
	if g == nil {
		return l.in.t.notOpen(l.group), true
	}
	answer, err := g.hand(l.in.ctx, raft.RPC{Command: command}, late)
	switch {
	case errors.Is(err, errGroupClosed):
		return l.in.t.notOpen(l.group), true
	case err != nil:
		return m, false
	}
	select {
	case a := <-answer:
		return encodeAnswer(a.Response, a.Error), true
	case <-g.ctx.Done():
		return l.in.t.notOpen(l.group), true
	case <-l.in.ctx.Done():
		return m, false
	}
}

// notOpen is the answer to what is meant for a group that is not on this node.
func (t *Transport) notOpen(group uint32) message {
	return refuse(fmt.Sprintf("group %d is not open on node %s", group, t.cfg.Node))
}
