package transport

import (
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
)

// raw is a data stream to node b that a test writes by hand.
func raw(t *testing.T, c *testCluster) frames {
	t.Helper()
	conn, err := c.connTo()("b")
	if err != nil {
		t.Fatal(err)
	}
	s, err := nodev1.NewRaftServiceClient(conn).Data(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func send(t *testing.T, s frames, fs ...*nodev1.Frame) {
	t.Helper()
	for _, f := range fs {
		if err := s.Send(f); err != nil {
			t.Fatal(err)
		}
	}
}

// answerOf is the answer that comes next.
func answerOf(t *testing.T, s frames, call uint64, into any) error {
	t.Helper()
	f, err := s.Recv()
	if err != nil {
		t.Fatal(err)
	}
	if f.GetCall() != call {
		t.Fatalf("an answer to call %d, not %d", f.GetCall(), call)
	}
	return decodeAnswer(f.GetPayload(), into)
}

// What can not be taken is refused, and the stream goes on.
func TestRefusedMessages(t *testing.T) {
	c := newCluster(t, nil, "b")
	answering(t, c.group(t, "b", 1), polite)
	s := raw(t, c)
	good := encodeVote(&raft.RequestVoteRequest{Term: 5}).bytes()
	newer := append([]byte{version + 1}, good[1:]...)
	unknown := append([]byte{version, 99}, good[2:]...)
	damaged := append(good[:len(good)-1:len(good)-1], 7)
	call := uint64(0)
	ask := func(size int, payload []byte) error {
		call++
		send(t, s, &nodev1.Frame{Group: 1, Call: call, Size: uint32(size), PatienceMs: 10000, Payload: payload})
		return answerOf(t, s, call, &raft.RequestVoteResponse{})
	}
	for _, tt := range []struct {
		size    int
		payload []byte
		says    string
	}{
		{maxInbound + 1, good, "too many inbound bytes"},
		{len(newer), newer, "message has version 2; this node supports version 1"},
		{len(unknown), unknown, "unknown request type 99"},
		{len(damaged), damaged, "checksum"},
		{1, good[:1], "malformed"},
	} {
		if err := ask(tt.size, tt.payload); err == nil || !strings.Contains(err.Error(), tt.says) {
			t.Errorf("got %v, want %q", err, tt.says)
		}
		if err := ask(len(good), good); err != nil {
			t.Errorf("after that: %v", err)
		}
	}
}

// A message that was begun and not finished gives its room back when the next
// one begins, when it is given up, and when the stream ends.
func TestUnfinishedMessages(t *testing.T) {
	c := newCluster(t, nil, "b")
	answering(t, c.group(t, "b", 1), polite)
	s := raw(t, c)
	good := encodeVote(&raft.RequestVoteRequest{Term: 5}).bytes()
	begun := func(call uint64) *nodev1.Frame {
		return &nodev1.Frame{Group: 1, Call: call, Size: maxInbound - 100, PatienceMs: 10000, Payload: good}
	}
	whole := func(call uint64) *nodev1.Frame {
		return &nodev1.Frame{Group: 1, Call: call, Size: uint32(len(good)), PatienceMs: 10000, Payload: good}
	}
	rest := func(call uint64) *nodev1.Frame { return &nodev1.Frame{Group: 1, Call: call, Payload: good} }
	taken := func(call uint64) {
		t.Helper()
		if err := answerOf(t, s, call, &raft.RequestVoteResponse{}); err != nil {
			t.Errorf("call %d: %v", call, err)
		}
	}
	send(t, s, rest(1), begun(2), begun(3), rest(3), rest(2), whole(4))
	taken(4)
	send(t, s, begun(5), &nodev1.Frame{Group: 1, Call: 5}, rest(5), whole(6))
	taken(6)

	other := raw(t, c)
	send(t, other, begun(1), &nodev1.Frame{Group: 2, Call: 2, Size: 5}) // answered when the first is taken
	if err := answerOf(t, other, 2, &raft.RequestVoteResponse{}); err == nil {
		t.Error("group 2 is open")
	}
	big := whole(7)
	big.Size, big.Payload = 200, make([]byte, 200)
	send(t, s, big)
	if err := answerOf(t, s, 7, &raft.RequestVoteResponse{}); err == nil || !strings.Contains(err.Error(), "too many inbound bytes") {
		t.Errorf("more than the group may have on its way: %v", err)
	}
	if err := other.CloseSend(); err != nil {
		t.Fatal(err)
	}
	if _, err := other.Recv(); err == nil {
		t.Error("an answer")
	}
	send(t, s, begun(8), whole(9))
	taken(9)
}

// A peer that sends more of a message than it said is not listened to any more.
func TestTooMuchOfAMessage(t *testing.T) {
	c := newCluster(t, nil, "b")
	c.group(t, "b", 1)
	for name, fs := range map[string][]*nodev1.Frame{
		"at once":  {{Group: 1, Call: 1, Size: 2, Payload: []byte("abc")}},
		"later on": {{Group: 1, Call: 1, Size: 2, Payload: []byte("a")}, {Group: 1, Call: 1, Payload: []byte("bc")}},
	} {
		s := raw(t, c)
		send(t, s, fs...)
		if _, err := s.Recv(); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "group 1") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
