package transport

import (
	"bytes"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
)

// spool is where a test's snapshots go.
type spool struct {
	stored chan []byte
	closed chan struct{}
	fail   error
}

func newSpool() *spool { return &spool{stored: make(chan []byte, 8), closed: make(chan struct{}, 8)} }

func (s *spool) take(_ context.Context, _ uint32, data io.Reader) (io.ReadCloser, error) {
	b, err := io.ReadAll(data)
	if err != nil || s.fail != nil {
		return nil, errors.Join(err, s.fail)
	}
	s.stored <- b
	return text{strings.NewReader("stored"), s}, nil
}

type text struct {
	io.Reader
	*spool
}

func (t text) Close() error {
	t.closed <- struct{}{}
	return nil
}

func (s *spool) config(c *Config) { c.Spool, c.SnapshotBytesPerSecond = s.take, 1<<30 }

func install() *raft.InstallSnapshotRequest {
	return &raft.InstallSnapshotRequest{
		RPCHeader: heartbeat(0).RPCHeader, SnapshotVersion: 1, Term: 4, LastLogIndex: 9, LastLogTerm: 3,
		Configuration: []byte("conf"), ConfigurationIndex: 2, Size: 1,
	}
}

func sendTo(g *group, node string, data io.Reader) (raft.InstallSnapshotResponse, error) {
	var resp raft.InstallSnapshotResponse
	err := g.InstallSnapshot(raft.ServerID(node), raft.ServerAddress(node), install(), &resp, data)
	return resp, err
}

// pattern is a megabyte and a bit that is not the same everywhere.
func pattern() []byte {
	b := make([]byte, 5*maxFrame+17)
	for i := range b {
		b[i] = byte(i ^ i>>8 ^ i>>16)
	}
	return b
}

// All of a snapshot is stored before the group hears of it; the group is given
// what the spool returned.
func TestSnapshot(t *testing.T) {
	s := newSpool()
	c := newCluster(t, s.config, "a", "b")
	a, b := c.group(t, "a", 1), c.group(t, "b", 1)
	for _, want := range [][]byte{pattern(), pattern()[:maxFrame], {}} {
		done := later(func() error {
			resp, err := sendTo(a, "b", bytes.NewReader(want))
			if err == nil && (resp.Term != 4 || !resp.Success) {
				err = errors.New("another answer")
			}
			return err
		})
		rpc := await(t, b.Consumer())
		if got := await(t, s.stored); !bytes.Equal(got, want) {
			t.Errorf("stored %d bytes of %d", len(got), len(want))
		}
		q := install()
		q.Size = int64(len("stored"))
		if !reflect.DeepEqual(rpc.Command, q) {
			t.Errorf("the group is asked %+v", rpc.Command)
		}
		if got, err := io.ReadAll(rpc.Reader); string(got) != "stored" || err != nil {
			t.Errorf("the group reads %q, %v", got, err)
		}
		if len(s.closed) > 0 {
			t.Error("closed before the group answered")
		}
		rpc.Respond(polite(rpc))
		if err := await(t, done); err != nil {
			t.Error(err)
		}
		await(t, s.closed)
	}
}

func TestSnapshotIsNotTaken(t *testing.T) {
	s := newSpool()
	c := newCluster(t, s.config, "a", "b")
	c.start(t, "none", nil)
	a := c.group(t, "a", 1)
	c.group(t, "none", 1)
	says := func(node, want string, data io.Reader) {
		t.Helper()
		if _, err := sendTo(a, node, data); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	says("none", "does not accept snapshots", bytes.NewReader(pattern()))
	says("b", "group 1 is not open on node b", bytes.NewReader(pattern()))
	b := c.group(t, "b", 1)
	says("b", "the disk is broken here", io.MultiReader(bytes.NewReader(pattern()), broken{}))
	answering(t, b, func(rpc raft.RPC) (any, error) { return nil, errors.New("the group can not read it") })
	says("b", "the group can not read it", bytes.NewReader(pattern()))
	s.fail = errors.New("the disk is full there")
	says("b", "the disk is full there", bytes.NewReader(pattern()))
	says("x", "unknown node", bytes.NewReader(pattern()))
}

func crcOf(s string) uint32 { return crc32.Checksum([]byte(s), castagnoli) }

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, errors.New("the disk is broken here") }

// gate is data that comes when the test lets it.
type gate struct{ next chan []byte }

func (g gate) Read(p []byte) (int, error) {
	b, ok := <-g.next
	if !ok {
		return 0, io.EOF
	}
	return copy(p, b), nil
}

// counting counts what the other node is sent of snapshots.
type counting struct {
	grpc.ClientConnInterface
	bytes *atomic.Int64
}

func (c counting) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := c.ClientConnInterface.NewStream(ctx, desc, method, opts...)
	return countingStream{s, c.bytes}, err
}

type countingStream struct {
	grpc.ClientStream
	bytes *atomic.Int64
}

func (s countingStream) SendMsg(m any) error {
	if c, ok := m.(*nodev1.SnapshotChunk); ok {
		s.bytes.Add(int64(len(c.GetData())))
	}
	return s.ClientStream.SendMsg(m)
}

// A snapshot goes on where its connection was lost, however often, and what was
// confirmed is not sent again.
func TestSnapshotGoesOn(t *testing.T) {
	s := newSpool()
	var sent atomic.Int64
	c := newCluster(t, func(c *Config) {
		s.config(c)
		conn := c.Conn
		c.Conn = func(node string) (grpc.ClientConnInterface, error) {
			made, err := conn(node)
			return counting{made, &sent}, err
		}
	}, "a", "b")
	a, b := c.group(t, "a", 1), c.group(t, "b", 1)
	answering(t, b, polite)
	const cuts, between = 10, 20
	g := gate{make(chan []byte)}
	done := later(func() error { _, err := sendTo(a, "b", g); return err })
	var want []byte
	for i := range cuts * between {
		part := bytes.Repeat([]byte{byte(i)}, maxFrame)
		want = append(want, part...)
		g.next <- part
		if i%between == between-1 {
			c.nodes["b"].lis.cut()
		}
	}
	close(g.next)
	if err := await(t, done); err != nil {
		t.Fatal(err)
	}
	if got := await(t, s.stored); !bytes.Equal(got, want) {
		t.Errorf("stored %d bytes of %d", len(got), len(want))
	}
	if most := int64(len(want) + cuts*keptBytes); sent.Load() > most {
		t.Errorf("%d bytes were sent, of %d", sent.Load(), len(want))
	}
}

// What a node that has started anew has lost is not taken for there: the snapshot
// fails, and the next one gets through.
func TestSnapshotIsForgotten(t *testing.T) {
	s := newSpool()
	c := newCluster(t, s.config, "a", "b")
	a, b := c.group(t, "a", 1), c.group(t, "b", 1)
	answering(t, b, polite)
	g := gate{make(chan []byte)}
	done := later(func() error { _, err := sendTo(a, "b", g); return err })
	for range 3 * keptBytes / maxFrame {
		g.next <- make([]byte, maxFrame)
	}
	there := c.nodes["b"].Transport
	there.mu.Lock()
	there.incoming.stop(errors.New("as if the process had ended"))
	there.incoming = nil
	there.mu.Unlock()
	c.nodes["b"].lis.cut()
	close(g.next)
	if err := await(t, done); err == nil {
		t.Error("half a snapshot is a success")
	}
	testenv.EventuallyNoError(t, "the connection is back", func() error {
		_, err := sendTo(a, "b", bytes.NewReader(pattern()))
		return err
	})
	if got := await(t, s.stored); !bytes.Equal(got, pattern()) {
		t.Errorf("stored %d bytes", len(got))
	}
}

// What is behind the end, damaged, out of order or no snapshot is not taken.
func TestSnapshotIsMalformed(t *testing.T) {
	c := newCluster(t, func(c *Config) {
		c.Spool = func(_ context.Context, _ uint32, data io.Reader) (io.ReadCloser, error) {
			_, err := io.ReadFull(data, make([]byte, 1))
			return io.NopCloser(strings.NewReader("")), err
		}
	}, "a", "b")
	c.group(t, "b", 1)
	conn, err := c.connTo()("b")
	if err != nil {
		t.Fatal(err)
	}
	first := &nodev1.SnapshotChunk{Group: 1, Request: encodeSnapshot(install()).bytes()}
	for name, send := range map[string][]*nodev1.SnapshotChunk{
		"too much":         {first, {Data: []byte("x"), Crc: crcOf("x")}, {Data: []byte("x"), Crc: crcOf("x"), Offset: 1, Last: true}},
		"wrong checksum":   {first, {Data: []byte("x"), Crc: crcOf("x") + 1, Last: true}},
		"wrong offset":     {first, {Data: []byte("x"), Crc: crcOf("x"), Offset: 1, Last: true}},
		"no end":           {first, {Data: []byte("x"), Crc: crcOf("x")}},
		"nothing":          {},
		"only a beginning": {first},
		"another question": {{Group: 1, Request: encodeTimeoutNow(&raft.TimeoutNowRequest{}).bytes()}},
		"no question":      {{Group: 1, Data: []byte("x"), Last: true}},
	} {
		stream, err := nodev1.NewRaftServiceClient(conn).Snapshot(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range send {
			if err := stream.Send(c); err != nil {
				break // the answer says why
			}
		}
		_ = stream.CloseSend()
		if _, err := lastAnswer(stream); err == nil {
			t.Errorf("%s: taken", name)
		}
	}
}

// lastAnswer is the one with the payload.
func lastAnswer(stream chunks) (*nodev1.SnapshotAnswer, error) {
	for {
		a, err := stream.Recv()
		if err != nil || len(a.GetPayload()) > 0 {
			return a, err
		}
	}
}

// A group that closes does not wait for its snapshots.
func TestSnapshotOfAGroupThatCloses(t *testing.T) {
	s := newSpool()
	c := newCluster(t, s.config, "a", "b")
	a, b := c.group(t, "a", 1), c.group(t, "b", 1)
	taken := later(func() error { _, err := sendTo(a, "b", bytes.NewReader(nil)); return err })
	await(t, b.Consumer()) // and never answered
	if err := b.Close(); err != nil {
		t.Error(err)
	}
	if err := await(t, taken); err == nil {
		t.Error("the receiver closed: success")
	}
	await(t, s.closed)
	b = c.group(t, "b", 1)
	taken = later(func() error { _, err := sendTo(a, "b", bytes.NewReader(nil)); return err })
	rpc := await(t, b.Consumer())
	if err := a.Close(); err != nil {
		t.Error(err)
	}
	if err := await(t, taken); !errors.Is(err, errGroupClosed) {
		t.Errorf("the sender closed: %v", err)
	}
	rpc.Respond(polite(rpc)) // the text stays until then
	await(t, s.closed)
	if _, err := sendTo(a, "b", bytes.NewReader(nil)); !errors.Is(err, errGroupClosed) {
		t.Errorf("a closed group sends: %v", err)
	}
}

// A node sends one snapshot at a time and receives one at a time; who does not
// get its turn is told to try again.
func TestSnapshotsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSpool()
		c := newMemoryCluster(t, s.config, "a", "b", "c")
		a1, a2, b3 := c.group(t, "a", 1), c.group(t, "a", 2), c.group(t, "b", 3)
		for id := range uint32(4) {
			answering(t, c.group(t, "c", id), polite)
		}
		g := gate{make(chan []byte)}
		slow := later(func() error { _, err := sendTo(a1, "c", g); return err })
		g.next <- []byte("x")
		synctest.Wait()
		var wg sync.WaitGroup
		for g, patience := range map[*group]time.Duration{a2: sendTurn, b3: receiveTurn} {
			wg.Go(func() {
				from := time.Now()
				_, err := sendTo(g, "c", bytes.NewReader(nil))
				if err == nil || !strings.Contains(err.Error(), errBusy.Error()) || time.Since(from) != patience {
					t.Errorf("another one, after %v: %v", time.Since(from), err)
				}
			})
		}
		wg.Wait()
		waits := later(func() error { _, err := sendTo(a2, "c", bytes.NewReader(nil)); return err })
		synctest.Wait()
		close(g.next)
		for _, c := range []<-chan error{slow, waits} {
			if err := <-c; err != nil {
				t.Error(err)
			}
		}
	})
}

// A snapshot may last as long as it comes on, and no longer.
func TestSnapshotDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSpool()
		c := newMemoryCluster(t, s.config, "a", "b")
		a := c.group(t, "a", 1)
		answering(t, c.group(t, "b", 1), polite)
		g := gate{make(chan []byte)}
		done := later(func() error { _, err := sendTo(a, "b", g); return err })
		for range 10 {
			time.Sleep(progressPatience - time.Second)
			g.next <- make([]byte, maxFrame)
		}
		close(g.next)
		if err := <-done; err != nil {
			t.Errorf("a slow one: %v", err)
		}
		g = gate{make(chan []byte)}
		done = later(func() error { _, err := sendTo(a, "b", g); return err })
		g.next <- make([]byte, maxFrame)
		time.Sleep(progressPatience + time.Second)
		close(g.next)
		if err := <-done; !errors.Is(err, errNoProgress) {
			t.Errorf("one that stands still: %v", err)
		}
	})
}

func TestSnapshotIsThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSpool()
		c := newMemoryCluster(t, func(c *Config) { s.config(c); c.SnapshotBytesPerSecond = 1 << 20 }, "a", "b")
		a := c.group(t, "a", 1)
		answering(t, c.group(t, "b", 1), polite)
		from := time.Now()
		if _, err := sendTo(a, "b", bytes.NewReader(make([]byte, 8<<20))); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(from); took < 7900*time.Millisecond || took > 8100*time.Millisecond {
			t.Errorf("8 MiB at 1 MiB/s took %v", took)
		}
	})
}

// Every call ends by its deadline, whatever the group does.
func TestDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMemoryCluster(t, nil, "a", "b")
		a := c.group(t, "a", 1)
		c.group(t, "b", 1) // takes nothing
		for _, tt := range []struct {
			want time.Duration
			ask  func() error
		}{
			{controlPatience, func() error { _, err := appendTo(a, "b", heartbeat(1)); return err }},
			{controlPatience, func() error { return a.TimeoutNow("b", "b", &raft.TimeoutNowRequest{}, &raft.TimeoutNowResponse{}) }},
			{dataPatience, func() error { _, err := appendTo(a, "b", entries(1)); return err }},
			{dataPatience + 12*time.Second, func() error { _, err := appendTo(a, "b", entries(1, 12<<20)); return err }},
		} {
			from := time.Now()
			if err := tt.ask(); !errors.Is(err, errTimeout) {
				t.Errorf("got %v", err)
			}
			if took := time.Since(from).Truncate(100 * time.Millisecond); took != tt.want {
				t.Errorf("ended after %v, not %v", took, tt.want)
			}
		}
	})
}
