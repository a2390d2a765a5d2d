package nodeapi

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// polled is a broker that responds with the position after the one asked for, or with what read returns.
type polled struct {
	Broker
	read func(broker.ReadRequest) (broker.Part, error)

	polls, reads, streams, messages atomic.Int32
	stopping                        chan struct{}
}

func (b *polled) Read(_ context.Context, req broker.ReadRequest) (broker.Part, error) {
	if req.FromMemory {
		b.polls.Add(1)
	} else {
		b.reads.Add(1)
	}
	if b.read != nil {
		return b.read(req)
	}
	return broker.Part{Next: req.From + 1}, nil
}

type countedStream struct {
	grpc.ServerStream
	messages *atomic.Int32
}

func (s countedStream) SendMsg(m any) error {
	s.messages.Add(1)
	return s.ServerStream.SendMsg(m)
}

func (b *polled) serve(t *testing.T, withPolls bool) broker.Peer {
	s := grpc.NewServer(grpc.ForceServerCodecV2(wire.Codec()),
		grpc.StreamInterceptor(func(srv any, call grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			b.streams.Add(1)
			return handle(srv, countedStream{call, &b.messages})
		}))
	Register(s, b)
	if b.stopping = make(chan struct{}); withPolls {
		RegisterPolls(s, b, b.stopping)
	}
	return connect(t, s)
}

func pollAt(from int) broker.ReadRequest {
	return broker.ReadRequest{From: stream.Position(from), MaxRecords: 10, MaxBytes: 1 << 20, Charge: true, AcceptCompressed: true}
}

func mustPoll(t *testing.T, other broker.Peer, from int) {
	t.Helper()
	if part, err := other.Read(t.Context(), pollAt(from)); err != nil || int(part.Next) != from+1 {
		t.Errorf("the poll at %d continues at %d: %v", from, part.Next, err)
	}
}

func TestPollsShareAStreamAndItsMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &polled{read: func(req broker.ReadRequest) (broker.Part, error) {
			time.Sleep(time.Microsecond) // all other callers queue meanwhile
			return broker.Part{Next: req.From + 1}, nil
		}}
		other := b.serve(t, true)
		var callers sync.WaitGroup
		for from := range 1000 {
			callers.Go(func() { mustPoll(t, other, from) })
		}
		callers.Wait()
		if b.polls.Load() != 1000 || b.reads.Load() > 0 || b.streams.Load() != 1 || b.messages.Load() > 2+1000/maxPolls {
			t.Errorf("%d polls and %d reads took %d streams and %d responses", b.polls.Load(), b.reads.Load(), b.streams.Load(), b.messages.Load())
		}
	})
}

func TestPollsFallBackToReads(t *testing.T) {
	for name, result := range map[string]func() (broker.Part, error){
		"an error": func() (broker.Part, error) {
			return broker.Part{}, stream.Errorf(stream.CodeUnavailable, "not in memory")
		},
		"the shard's end":  func() (broker.Part, error) { return broker.Part{Ended: true}, nil },
		"a damaged result": func() (broker.Part, error) { return broker.Part{Blocks: make([]broker.ReadBlock, 1)}, nil },
	} {
		synctest.Test(t, func(t *testing.T) {
			b := &polled{read: func(req broker.ReadRequest) (broker.Part, error) {
				if req.FromMemory {
					return result()
				}
				return broker.Part{Next: req.From + 1}, nil
			}}
			if mustPoll(t, b.serve(t, true), 7); b.reads.Load() != 1 {
				t.Errorf("after %s: %d reads", name, b.reads.Load())
			}
		})
	}
}

func TestPollResponseCountsWholeBlocks(t *testing.T) {
	block, err := stream.ParseBlock(stream.AppendBlock(nil, stream.BlockHeader{First: 1}, []stream.Record{{}, {Data: make([]byte, maxPollBytes)}}))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		b := &polled{read: func(req broker.ReadRequest) (broker.Part, error) {
			time.Sleep(time.Microsecond)
			return broker.Part{Next: req.From + 1, Records: 1, Blocks: []broker.ReadBlock{{Block: block, First: 1, Last: 1}}}, nil
		}}
		other := b.serve(t, true)
		var callers sync.WaitGroup
		for from := range 12 {
			callers.Go(func() { mustPoll(t, other, from) })
		}
		if callers.Wait(); b.reads.Load() == 0 || b.polls.Load()+b.reads.Load() != 12 {
			t.Errorf("%d polls and %d reads", b.polls.Load(), b.reads.Load())
		}
	})
}

func TestThrottledPollIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &polled{read: func(broker.ReadRequest) (broker.Part, error) {
			return broker.Part{}, stream.Errorf(stream.CodeThroughputExceeded, "Rate exceeded")
		}}
		_, err := b.serve(t, true).Read(t.Context(), pollAt(1))
		if stream.CodeOf(err) != stream.CodeThroughputExceeded || err.Error() != "Rate exceeded" || b.reads.Load() > 0 {
			t.Errorf("%d reads: %v", b.reads.Load(), err)
		}
	})
}

func TestPollsOfAnOlderOrStoppingNode(t *testing.T) {
	for _, older := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := &polled{}
			other := b.serve(t, !older)
			mustPoll(t, other, 1)
			close(b.stopping)
			synctest.Wait()
			for from := range 5 {
				mustPoll(t, other, from)
			}
			if older && b.reads.Load() != 6 {
				t.Errorf("%d reads", b.reads.Load())
			}
		})
	}
}

func TestPollOfAHungNodeEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hung := make(chan struct{})
		b := &polled{read: func(req broker.ReadRequest) (broker.Part, error) {
			<-hung
			return broker.Part{Next: req.From + 1}, nil
		}}
		other := b.serve(t, true)
		for from := range 5 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if _, err := other.Read(ctx, pollAt(from)); stream.CodeOf(err) != stream.CodeUnavailable {
				t.Errorf("poll %d: %v", from, err)
			}
			cancel()
		}
		close(hung)
		if mustPoll(t, other, 100); b.polls.Load() != 2 {
			t.Errorf("the node got %d polls, so abandoned ones were sent", b.polls.Load())
		}
	})
}
