package transport

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func heartbeat(term uint64) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("a"), Addr: []byte("a")}, Term: term}
}

func entries(term uint64, sizes ...int) *raft.AppendEntriesRequest {
	q := heartbeat(term)
	q.PrevLogEntry, q.PrevLogTerm, q.LeaderCommitIndex = 1, 1, 1
	for i, n := range sizes {
		d := []byte(nil)
		if n > 0 {
			d = make([]byte, n)
		}
		_, _ = rand.NewChaCha8([32]byte{byte(term), byte(i)}).Read(d)
		q.Entries = append(q.Entries, &raft.Log{Index: uint64(2 + i), Term: term, Data: d, Extensions: []byte{byte(i)}, AppendedAt: time.Unix(1, 2)})
	}
	return q
}

// appendTo is one call of AppendEntries from g to node.
func appendTo(g *group, node string, q *raft.AppendEntriesRequest) (raft.AppendEntriesResponse, error) {
	var resp raft.AppendEntriesResponse
	err := g.AppendEntries(raft.ServerID(node), raft.ServerAddress(node), q, &resp)
	return resp, err
}

// later runs do and gives its error.
func later(do func() error) <-chan error {
	c := make(chan error, 1)
	go func() { c <- do() }()
	return c
}

func TestEveryMessage(t *testing.T) {
	for name, o := range map[string][]grpc.ServerOption{"codec": nil, "plain protobuf": {grpc.ForceServerCodecV2(clientCodec.(codec).next)}} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { everyMessage(t, o...) }) })
	}
}

func everyMessage(t *testing.T, o ...grpc.ServerOption) {
	c := newMemoryCluster(t, nil, "a")
	c.start(t, "b", nil, o...)
	a, b := c.group(t, "a", 1), c.group(t, "b", 1)
	got := make(chan any, 1)
	answering(t, b, func(rpc raft.RPC) (any, error) {
		got <- rpc.Command
		return polite(rpc)
	})
	h := heartbeat(0).RPCHeader
	check := func(q, resp, want any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		if g := await(t, got); !reflect.DeepEqual(g, q) {
			t.Errorf("%T: other values arrived", q)
		}
		if !reflect.DeepEqual(resp, want) {
			t.Errorf("the answer is %+v, want %+v", resp, want)
		}
	}
	hb := raft.RPCHeader{ProtocolVersion: 3, ID: []byte("b"), Addr: []byte("b")}
	for _, q := range []*raft.AppendEntriesRequest{heartbeat(3), entries(4), entries(5, 10), entries(6, 0, 100, 300<<10, 7), entries(7, 12<<20)} {
		resp, err := appendTo(a, "b", q)
		check(q, resp, raft.AppendEntriesResponse{RPCHeader: hb, Term: q.Term, LastLog: uint64(len(q.Entries)), Success: true}, err)
	}
	v := &raft.RequestVoteRequest{RPCHeader: h, Term: 8, LastLogIndex: 5, LeadershipTransfer: true}
	var vr raft.RequestVoteResponse
	err := a.RequestVote("b", "b", v, &vr)
	check(v, vr, raft.RequestVoteResponse{RPCHeader: hb, Term: 8, Granted: true}, err)
	p := &raft.RequestPreVoteRequest{RPCHeader: h, Term: 9, LastLogTerm: 5}
	var pr raft.RequestPreVoteResponse
	err = a.RequestPreVote("b", "b", p, &pr)
	check(p, pr, raft.RequestPreVoteResponse{RPCHeader: hb, Term: 9, Granted: true}, err)
	n := &raft.TimeoutNowRequest{RPCHeader: h}
	var nr raft.TimeoutNowResponse
	err = a.TimeoutNow("b", "b", n, &nr)
	check(n, nr, raft.TimeoutNowResponse{RPCHeader: hb}, err)
	synctest.Wait() // the receiver releases its quota after it has sent the response
	if used := c.nodes["b"].quota(1).used.Load(); used != 0 {
		t.Errorf("%d bytes are said to be on their way", used)
	}
}

func TestWhatTheLibrarySees(t *testing.T) {
	c := newCluster(t, nil, "a")
	g := c.group(t, "a", 1)
	if g.LocalAddr() != "a" || g.DecodePeer(g.EncodePeer("b", "b")) != "b" {
		t.Error("addresses are not the nodes' ids")
	}
	if _, err := g.AppendEntriesPipeline("b", "b"); !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
		t.Errorf("a pipeline: %v", err)
	}
	g.SetHeartbeatHandler(func(raft.RPC) { t.Error("called") })
}

func TestErrorsOfTheGroup(t *testing.T) { synctest.Test(t, errorsOfTheGroup) }

func errorsOfTheGroup(t *testing.T) {
	c := newMemoryCluster(t, nil, "a", "b")
	a, b := c.group(t, "a", 1), c.group(t, "b", 1)
	answering(t, b, func(raft.RPC) (any, error) { return nil, errors.New("the group is not in the mood") })
	if _, err := appendTo(a, "b", heartbeat(1)); err == nil || !strings.Contains(err.Error(), "not in the mood") {
		t.Errorf("got %v", err)
	}
	if _, err := appendTo(a, "x", heartbeat(1)); err == nil || !strings.Contains(err.Error(), "unknown node") {
		t.Errorf("an unknown node: %v", err)
	}
	if _, err := appendTo(a, "b", entries(1, maxInbound)); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("a message that is too large: %v", err)
	}
}

// A group that is not open is answered for at once, and can be closed and opened
// again; a message in pieces for it does no harm.
func TestGroupsComeAndGo(t *testing.T) { synctest.Test(t, groupsComeAndGo) }

func groupsComeAndGo(t *testing.T) {
	c := newMemoryCluster(t, nil, "a", "b")
	a := c.group(t, "a", 1)
	for _, q := range []*raft.AppendEntriesRequest{heartbeat(1), entries(1, 1<<20)} {
		if _, err := appendTo(a, "b", q); err == nil || !strings.Contains(err.Error(), "group 1 is not open on node b") {
			t.Errorf("got %v", err)
		}
	}
	for range 3 {
		b := c.group(t, "b", 1)
		if _, err := c.nodes["b"].Group(1); err == nil {
			t.Error("opened twice")
		}
		answering(t, b, polite)
		for _, q := range []*raft.AppendEntriesRequest{heartbeat(1), entries(1, 1<<20)} {
			if _, err := appendTo(a, "b", q); err != nil {
				t.Error(err)
			}
		}
		if err := b.Close(); err != nil {
			t.Error(err)
		}
		if _, err := appendTo(a, "b", heartbeat(1)); err == nil || !strings.Contains(err.Error(), "not open") {
			t.Errorf("after Close: %v", err)
		}
	}
}

// Closing a group ends what it asked and what it was asked.
func TestCloseEndsCalls(t *testing.T) { synctest.Test(t, closeEndsCalls) }

func closeEndsCalls(t *testing.T) {
	c := newMemoryCluster(t, nil, "a", "b")
	a, b := c.group(t, "a", 1), c.group(t, "b", 1)
	taken := later(func() error { _, err := appendTo(a, "b", entries(1, 1)); return err })
	await(t, b.Consumer()) // and never answered
	waiting := later(func() error { _, err := appendTo(a, "b", entries(2, 1)); return err })
	if err := b.Close(); err != nil {
		t.Error(err)
	}
	for _, c := range []<-chan error{taken, waiting} {
		if err := await(t, c); err == nil || !strings.Contains(err.Error(), "not open") {
			t.Errorf("the other side closed: %v", err)
		}
	}
	b = c.group(t, "b", 1)
	taken = later(func() error { _, err := appendTo(a, "b", entries(1, 1)); return err })
	await(t, b.Consumer())
	if err := a.Close(); err != nil {
		t.Error(err)
	}
	if err := await(t, taken); !errors.Is(err, errGroupClosed) {
		t.Errorf("this side closed: %v", err)
	}
}

// A group that takes no messages blocks no other, and is refused when too many
// wait; those that nobody waits for any more never reach it.
func TestBlockedGroup(t *testing.T) { synctest.Test(t, blockedGroup) }

func blockedGroup(t *testing.T) {
	c := newMemoryCluster(t, nil, "a", "b")
	blocked, free := c.group(t, "a", 1), c.group(t, "a", 2)
	b1 := c.group(t, "b", 1)
	answering(t, c.group(t, "b", 2), polite)
	var calls []<-chan error
	for i := range maxWaiting + 2 {
		calls = append(calls, later(func() error { _, err := appendTo(blocked, "b", heartbeat(uint64(i))); return err }))
	}
	if _, err := appendTo(free, "b", heartbeat(1)); err != nil {
		t.Error(err)
	}
	refused, timeouts := 0, 0
	for _, c := range calls {
		switch err := await(t, c); {
		case errors.Is(err, errTimeout):
			timeouts++
		case err != nil && strings.Contains(err.Error(), "too many messages"):
			refused++
		default:
			t.Errorf("got %v", err)
		}
	}
	if refused < 1 || refused > 2 { // one may be with the group already
		t.Errorf("%d refused, %d without answer in time", refused, timeouts)
	}
	synctest.Wait()
	last := later(func() error { _, err := appendTo(blocked, "b", heartbeat(1000)); return err })
	rpc := await(t, b1.Consumer())
	if term := rpc.Command.(*raft.AppendEntriesRequest).Term; term != 1000 {
		t.Errorf("a question of term %d that nobody waits for", term)
	}
	rpc.Respond(polite(rpc))
	if err := await(t, last); err != nil {
		t.Error(err)
	}
}

// Entries wait for a slow disk, heartbeats do not wait for them.
func TestControlPassesData(t *testing.T) { synctest.Test(t, controlPassesData) }

func controlPassesData(t *testing.T) {
	c := newMemoryCluster(t, nil, "a", "b")
	a, b := c.group(t, "a", 1), c.group(t, "b", 1)
	slow := later(func() error { _, err := appendTo(a, "b", entries(1, 1<<20)); return err })
	rpc := await(t, b.Consumer())
	answering(t, b, polite)
	if _, err := appendTo(a, "b", heartbeat(1)); err != nil {
		t.Error(err)
	}
	rpc.Respond(polite(rpc))
	if err := await(t, slow); err != nil {
		t.Error(err)
	}
}

// Calls under way on a connection that is lost fail at once; the next one makes
// a new stream.
func TestLossOfConnection(t *testing.T) {
	c := newCluster(t, nil, "a", "b")
	a, b := c.group(t, "a", 1), c.group(t, "b", 1)
	for range 5 {
		lost := later(func() error { _, err := appendTo(a, "b", entries(1, 1)); return err })
		rpc := await(t, b.Consumer())
		c.nodes["b"].lis.cut()
		if err := await(t, lost); err == nil || errors.Is(err, errTimeout) {
			t.Errorf("got %v", err)
		}
		rpc.Respond(polite(rpc)) // nobody hears it
		again := later(func() error {
			return testenv.Poll(t.Context(), func() error { _, err := appendTo(a, "b", entries(2, 1)); return err })
		})
		rpc = await(t, b.Consumer())
		if term := rpc.Command.(*raft.AppendEntriesRequest).Term; term != 2 {
			t.Errorf("term %d arrived", term)
		}
		rpc.Respond(polite(rpc))
		if err := await(t, again); err != nil {
			t.Error(err)
		}
	}
}

// What one group asks on one stream arrives in that order, whatever its size and
// whatever others do.
func TestOrder(t *testing.T) {
	c := newCluster(t, nil, "a", "b")
	const groups, calls = 3, 40
	random := testenv.Rand(t)
	var wg sync.WaitGroup
	for id := range uint32(groups) {
		b := c.group(t, "b", id)
		var got []uint64
		done := make(chan struct{})
		answering(t, b, func(rpc raft.RPC) (any, error) {
			got = append(got, rpc.Command.(*raft.AppendEntriesRequest).Term)
			if len(got) == calls {
				close(done)
			}
			return polite(rpc)
		})
		wg.Go(func() {
			for i := range uint64(calls) {
				m := encodeAppend(entries(i, random.IntN(3*maxFrame/2)))
				q := &call{group: id, message: m, due: time.Now().Add(time.Minute), answer: make(chan answer, 1)}
				if _, err := c.nodes["a"].link("b", data).ask(q); err != nil {
					t.Error(err)
					return
				}
				if i%8 == 7 {
					if a := await(t, q.answer); a.err != nil {
						t.Error(a.err)
					}
				}
			}
			await(t, done)
			for i, term := range got {
				if term != uint64(i) {
					t.Errorf("group %d: %v", id, got)
					return
				}
			}
		})
	}
	wg.Wait()
}

// Groups take turns by frames: a large message of one does not hold up others.
func TestTurns(t *testing.T) {
	s := &session{calls: map[uint64]*call{}, queues: map[uint32][]*call{}, wake: make(chan struct{}, 1)}
	add := func(group uint32, size int) *call {
		q := &call{group: group, message: message{pieces: [][]byte{make([]byte, size/3), make([]byte, size-size/3)}, size: size}, due: time.Now().Add(time.Minute)}
		if err := s.add(q); err != nil {
			t.Fatal(err)
		}
		return q
	}
	large, small := 4*maxFrame, 100
	add(1, large)
	add(2, small)
	given := add(3, large)
	add(2, small)
	never := add(4, small)
	s.drop(never)
	var turns []string
	sent := map[uint32]int{}
	for f := s.next(); f != nil; f = s.next() {
		turns = append(turns, fmt.Sprint(f.group))
		sent[f.group] += f.length
		if f.length > maxFrame {
			t.Errorf("a frame of %d bytes", f.length)
		}
		if f.group == 3 { // given up after its first frame: an empty one says so
			s.drop(given)
		}
	}
	if got := strings.Join(turns, " "); got != "1 2 3 1 2 3 1 1" {
		t.Errorf("turns: %s", got)
	}
	if sent[1] != large || sent[2] != 2*small || sent[3] != maxFrame {
		t.Errorf("sent: %v", sent)
	}
	if len(s.turns) > 0 || len(s.queues) > 0 {
		t.Errorf("left: %v %v", s.turns, s.queues)
	}
}

func TestAfterClose(t *testing.T) {
	c := newCluster(t, nil, "a", "b")
	a, b := c.group(t, "a", 1), c.group(t, "b", 1)
	under := later(func() error { _, err := appendTo(a, "b", entries(1, 1)); return err })
	await(t, b.Consumer())
	if err := c.nodes["b"].Close(); err != nil {
		t.Error(err)
	}
	if err := await(t, under); err == nil || errors.Is(err, errTimeout) {
		t.Errorf("a call to a node that stops: %v", err)
	}
	if _, err := appendTo(a, "b", entries(1, 1)); err == nil || !strings.Contains(err.Error(), "node b is shutting down") {
		t.Errorf("a call to a node that has stopped: %v", err)
	}
	if err := c.nodes["a"].Close(); err != nil {
		t.Error(err)
	}
	if _, err := appendTo(a, "b", heartbeat(1)); err == nil {
		t.Error("a call after Close")
	}
	if _, err := c.nodes["a"].Group(2); !errors.Is(err, errClosed) {
		t.Errorf("a group after Close: %v", err)
	}
}
