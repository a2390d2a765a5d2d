package grpcapi

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const leastRead = 1 << 20

// tailOrReplay knows the iterators "tail" and "replay".
type tailOrReplay struct{ quickBroker }

var (
	_ tailFinder = (*broker.Broker)(nil)
	_ peerFinder = (*broker.Broker)(nil)
)

func (tailOrReplay) LeastRead(string) int { return leastRead }

func (tailOrReplay) NearTail(_ context.Context, token string) bool { return token == "tail" }

func TestReadsShareMemory(t *testing.T) {
	s := &recordService[Subscription]{broker: tailOrReplay{}, pushes: newPushMemory(memory.NewShare(stream.MaxReadBytes + leastRead)), tailReads: newPushMemory(memory.NewShare(stream.MaxReadBytes))}
	for _, want := range []int64{stream.MaxReadBytes, leastRead} {
		l, _, err := s.borrowRead(t.Context(), "replay")
		if err != nil || l.bytes != want {
			t.Fatalf("borrowed %+v, %v, want %d bytes", l, err, want)
		}
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errStopping)
	if l, _, err := s.borrowRead(ctx, "tail"); err != nil || l.bytes != leastRead {
		t.Errorf("a reader at the tail waits for replays: %+v, %v", l, err)
	}
	if _, _, err := s.borrowRead(ctx, "replay"); !errors.Is(err, errStopping) {
		t.Errorf("got %v", err)
	}
}

// longRead answers every read with one long block.
type longRead struct {
	quickBroker
	block stream.Block
}

func (longRead) LeastRead(string) int { return 1 }

func (r longRead) ReadUpTo(context.Context, string, int, int) (broker.ReadResult, error) {
	return broker.ReadResult{NextToken: "next", Blocks: []broker.ReadBlock{{Block: r.block}}}, nil
}

// A read holds its memory until the answer is on the wire. Who does not take it in time
// loses his connection.
func TestReadsGiveBackWhenSent(t *testing.T) {
	block, err := stream.ParseBlock(stream.AppendBlock(nil, stream.BlockHeader{First: 1}, []stream.Record{{PartitionKey: "k", Data: make([]byte, 4<<20)}}))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		pushes := newPushMemory(memory.NewShare(stream.MaxReadBytes))
		dial := serving(t, Options(), func(s *grpc.Server) {
			runnelv1.RegisterRecordServiceServer(s, &recordService[Subscription]{broker: longRead{block: block}, pushes: pushes})
		})
		begin := func() grpc.ClientStream {
			read, err := dial().NewStream(t.Context(), &grpc.StreamDesc{ServerStreams: true}, runnelv1.RecordService_ReadRecords_FullMethodName)
			if err == nil {
				err = errors.Join(read.SendMsg(&runnelv1.ReadRecordsRequest{Iterator: "i"}), read.CloseSend())
			}
			if err != nil {
				t.Fatal(err)
			}
			synctest.Wait() // until no more of the answer can be sent
			return read
		}
		held := func() int64 {
			synctest.Wait()
			pushes.mu.Lock()
			defer pushes.mu.Unlock()
			if first := pushes.loans.Front(); first != nil {
				return first.Value.(*loan).bytes
			}
			return 0
		}
		size, resp := int64(len(block.Encoded())), new(runnelv1.ReadRecordsResponse)

		taken := begin()
		if got := held(); got != size {
			t.Errorf("an answer that nobody has taken yet holds %d bytes, want %d", got, size)
		}
		if err := taken.RecvMsg(resp); err != nil || held() != 0 {
			t.Errorf("%v; when it is taken it holds %d bytes", err, held())
		}

		left := begin()
		patience := readGrace + time.Duration(size)*time.Second/readRate
		time.Sleep(patience - 1)
		if got := held(); got != size {
			t.Errorf("just before its time is over it holds %d bytes, want %d", got, size)
		}
		time.Sleep(time.Nanosecond)
		if got := held(); got != 0 {
			t.Errorf("when its time is over it holds %d bytes", got)
		}
		if err := left.RecvMsg(resp); status.Code(err) != codes.Unavailable {
			t.Errorf("who did not take it is told %v", err)
		}
	})
}

func TestReadsThatFailOrAreNotSentHere(t *testing.T) {
	m := newPushMemory(memory.NewShare(100))
	l := m.ask(100, nil)
	whenSent(t.Context(), l) // no interceptor
	if !l.returned() {
		t.Error("it was not given back")
	}
	why := errors.New("no")
	fails := func(context.Context, any) (any, error) { return (*runnelv1.ReadRecordsResponse)(nil), why }
	if _, err := sendReads(t.Context(), &runnelv1.ReadRecordsRequest{}, nil, fails); !errors.Is(err, why) {
		t.Errorf("got %v", err)
	}
}
