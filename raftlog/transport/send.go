package transport

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
)

const (
	// A snapshot takes as long as it takes, but no part of it longer than this.
	progressPatience = 30 * time.Second
	// When all is sent, the other node stores it and its group takes it in.
	installPatience = 5 * time.Minute
	// sendTurn is how long a snapshot waits for another one that is sent, and
	// receiveTurn for one that is received: then Raft tries again.
	sendTurn    = 10 * time.Second
	receiveTurn = 5 * time.Second
	// resumePatience is how long both sides wait for a stream in place of one that
	// was lost; the sender tries every resumeAfter.
	resumePatience = 10 * time.Second
	resumeAfter    = 200 * time.Millisecond
	// keptBytes bounds what is sent and not confirmed. The sender keeps it: nothing
	// that was confirmed is ever sent again.
	keptBytes = 8 << 20
)

var (
	errBusy       = errors.New("another snapshot transfer is in progress; retry later")
	errNoProgress = errors.New("the snapshot transfer has stalled")
	errForgotten  = errors.New("the other node lost the partly transferred snapshot")
)

// turn waits until the node has no other snapshot under way.
func turn(ctx context.Context, slot chan struct{}, patience time.Duration) error {
	late := time.NewTimer(patience)
	defer late.Stop()
	select {
	case slot <- struct{}{}:
		return nil
	case <-late.C:
		return errBusy
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// InstallSnapshot sends a snapshot and waits until the other node has it.
func (g *group) InstallSnapshot(_ raft.ServerID, to raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	err := g.sendSnapshot(string(to), encodeSnapshot(req), resp, data)
	if err != nil && g.ctx.Err() != nil {
		err = errGroupClosed
	}
	if err != nil {
		return fmt.Errorf("send node %s a snapshot of group %d: %w", to, g.id, err)
	}
	return nil
}

func (g *group) sendSnapshot(to string, req message, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if err := turn(g.ctx, g.t.sending, sendTurn); err != nil {
		return err
	}
	defer func() { <-g.t.sending }()
	ctx, cancel := context.WithCancelCause(g.ctx)
	defer cancel(nil)
	s := upload{
		ctx: ctx, group: g.id, transfer: rand.Uint64(), req: req.bytes(), data: data,
		pace:  pace{perSecond: g.t.cfg.SnapshotBytesPerSecond, from: time.Now()},
		watch: time.AfterFunc(progressPatience, func() { cancel(errNoProgress) }),
	}
	defer s.watch.Stop()
	answer, err := s.run(func() (grpc.ClientConnInterface, error) { return g.t.cfg.Conn(to) })
	if err != nil {
		if cause := context.Cause(ctx); cause != nil {
			return cause
		}
		return err
	}
	return decodeAnswer(answer, resp)
}

// upload is one snapshot on its way, by one stream or several.
type upload struct {
	ctx      context.Context
	group    uint32
	transfer uint64
	req      []byte
	data     io.Reader
	pace     pace
	watch    *time.Timer // ends ctx

	kept  []*nodev1.SnapshotChunk // not confirmed, in order
	bytes int                     // of those
	next  int                     // place in kept of what goes next
	read  uint64                  // bytes of data read
	whole bool                    // the last chunk is in kept, or was
	lost  time.Time               // when the stream was, since the last confirmation
}

type chunks = grpc.BidiStreamingClient[nodev1.SnapshotChunk, nodev1.SnapshotAnswer]

// run goes on after a stream was lost, for a while.
func (u *upload) run(connect func() (grpc.ClientConnInterface, error)) ([]byte, error) {
	for {
		conn, err := connect()
		if err != nil {
			return nil, err
		}
		answer, err := u.try(conn)
		if err == nil || status.Code(err) != codes.Unavailable {
			return answer, err
		}
		if u.lost.IsZero() {
			u.lost = time.Now()
		}
		if time.Since(u.lost) >= resumePatience {
			return nil, err
		}
		wait := time.NewTimer(resumeAfter)
		select {
		case <-wait.C:
		case <-u.ctx.Done():
			wait.Stop()
			return nil, err
		}
	}
}

type answered struct {
	*nodev1.SnapshotAnswer
	err error
}

// try sends what is left by one stream and waits for the answer.
func (u *upload) try(conn grpc.ClientConnInterface) ([]byte, error) {
	ctx, cancel := context.WithCancel(u.ctx)
	defer cancel()
	stream, err := nodev1.NewRaftServiceClient(conn).Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	answers, ended := make(chan answered, 1), make(chan struct{})
	defer func() { <-ended }()
	defer cancel() // before that wait
	go func() {
		defer close(ended)
		for {
			a, err := stream.Recv()
			select {
			case answers <- answered{a, err}:
			case <-ctx.Done():
				return
			}
			if err != nil {
				return
			}
		}
	}()
	err = stream.Send(&nodev1.SnapshotChunk{Group: u.group, Request: u.req, Transfer: u.transfer})
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	payload, err := u.hear(answers)
	for u.next = 0; err == nil && payload == nil; {
		payload, err = u.step(stream, answers)
	}
	return payload, err
}

// step sends a chunk or hears an answer; a payload is the last one.
func (u *upload) step(stream chunks, answers <-chan answered) (payload []byte, err error) {
	if len(answers) > 0 || u.next == len(u.kept) && (u.whole || u.bytes >= keptBytes) {
		return u.hear(answers)
	}
	if u.next == len(u.kept) {
		if err := u.fill(); err != nil {
			return nil, err
		}
	}
	c := u.kept[u.next]
	if err := stream.Send(c); errors.Is(err, io.EOF) {
		return u.hear(answers) // in the end it says why
	} else if err != nil {
		return nil, err
	}
	u.next++
	u.progress()
	return nil, u.pace.sent(u.ctx, len(c.GetData()))
}

// fill reads the next chunk.
func (u *upload) fill() error {
	buf := make([]byte, maxFrame)
	n, err := io.ReadFull(u.data, buf)
	u.whole = errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	if err != nil && !u.whole {
		return fmt.Errorf("read the snapshot: %w", err)
	}
	u.kept = append(u.kept, &nodev1.SnapshotChunk{
		Group: u.group, Offset: u.read, Data: buf[:n], Crc: crc32.Checksum(buf[:n], castagnoli), Last: u.whole,
	})
	u.read += uint64(n)
	u.bytes += n
	return nil
}

// hear waits for an answer.
func (u *upload) hear(answers <-chan answered) (payload []byte, err error) {
	select {
	case a := <-answers:
		if a.err != nil || len(a.GetPayload()) > 0 {
			return a.GetPayload(), a.err
		}
		u.offered(a.GetOffer())
		return nil, u.confirm(a.GetOffset())
	case <-u.ctx.Done():
		return nil, context.Cause(u.ctx)
	}
}

// offered tells the data what the other node has, unless some of it is read.
func (u *upload) offered(offer []byte) {
	if data, ok := u.data.(interface{ Offered([]byte) }); ok && len(offer) > 0 && u.read == 0 {
		data.Offered(offer)
	}
}

// confirm forgets what the other node has. The last chunk stays: it is sent again
// by a new stream, for the answer.
func (u *upload) confirm(offset uint64) error {
	n := 0
	for n < len(u.kept) && !u.kept[n].GetLast() && u.kept[n].GetOffset() < offset {
		u.bytes -= len(u.kept[n].GetData())
		n++
	}
	u.kept = slices.Delete(u.kept, 0, n)
	u.next = max(0, u.next-n)
	goesOn := u.read == offset
	if len(u.kept) > 0 {
		goesOn = u.kept[0].GetOffset() == offset || u.kept[0].GetLast() && u.kept[0].GetOffset() < offset
	}
	if !goesOn {
		return errForgotten
	}
	u.lost = time.Time{}
	u.progress()
	return nil
}

func (u *upload) progress() {
	if u.whole && u.next == len(u.kept) {
		u.watch.Reset(installPatience)
		return
	}
	u.watch.Reset(progressPatience)
}

// pace bounds a rate.
type pace struct {
	perSecond int
	from      time.Time
	bytes     int
}

// sent waits until more may be sent.
func (p *pace) sent(ctx context.Context, n int) error {
	p.bytes += n
	ahead := time.Duration(float64(p.bytes)/float64(p.perSecond)*float64(time.Second)) - time.Since(p.from)
	if ahead < -time.Second { // what was too slow is not made up for
		p.from, p.bytes = time.Now(), 0
	}
	if ahead <= 0 {
		return nil
	}
	wait := time.NewTimer(ahead)
	defer wait.Stop()
	select {
	case <-wait.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
