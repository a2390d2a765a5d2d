package transport

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
)

// someBytes are nil instead of empty, as decoded ones are.
func someBytes(t *rapid.T, name string) []byte {
	b := rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, name)
	if len(b) == 0 {
		return nil
	}
	return b
}

func someHeader(t *rapid.T) raft.RPCHeader {
	return raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersion(rapid.IntRange(0, 5).Draw(t, "protocol")),
		ID:              someBytes(t, "id"), Addr: someBytes(t, "addr"),
	}
}

func someEntry(t *rapid.T) *raft.Log {
	n := rapid.Uint64()
	l := &raft.Log{
		Index: n.Draw(t, "index"), Term: n.Draw(t, "term"), Type: raft.LogType(rapid.Byte().Draw(t, "type")),
		Data: someBytes(t, "data"), Extensions: someBytes(t, "extensions"),
	}
	if rapid.Bool().Draw(t, "has a time") {
		l.AppendedAt = time.Unix(0, rapid.Int64Range(-1<<62, 1<<62).Draw(t, "time"))
	}
	return l
}

func someQuestion(t *rapid.T) (any, message) {
	n, h := rapid.Uint64(), someHeader(t)
	switch rapid.IntRange(0, 4).Draw(t, "question") {
	case 0:
		q := &raft.AppendEntriesRequest{
			RPCHeader: h, Term: n.Draw(t, "term"), Leader: someBytes(t, "leader"), PrevLogEntry: n.Draw(t, "prev"), //nolint:staticcheck // Leader is on the wire
			PrevLogTerm: n.Draw(t, "prev term"), LeaderCommitIndex: n.Draw(t, "commit"),
		}
		for range rapid.IntRange(0, 5).Draw(t, "entries") {
			q.Entries = append(q.Entries, someEntry(t))
		}
		return q, encodeAppend(q)
	case 1:
		q := &raft.RequestVoteRequest{
			RPCHeader: h, Term: n.Draw(t, "term"), Candidate: someBytes(t, "candidate"), LastLogIndex: n.Draw(t, "last"), //nolint:staticcheck // Candidate is on the wire
			LastLogTerm: n.Draw(t, "last term"), LeadershipTransfer: rapid.Bool().Draw(t, "transfer"),
		}
		return q, encodeVote(q)
	case 2:
		q := &raft.RequestPreVoteRequest{RPCHeader: h, Term: n.Draw(t, "term"), LastLogIndex: n.Draw(t, "last"), LastLogTerm: n.Draw(t, "last term")}
		return q, encodePreVote(q)
	case 3:
		q := &raft.TimeoutNowRequest{RPCHeader: h}
		return q, encodeTimeoutNow(q)
	default:
		q := &raft.InstallSnapshotRequest{
			RPCHeader: h, SnapshotVersion: 1, Term: n.Draw(t, "term"), Leader: someBytes(t, "leader"), LastLogIndex: n.Draw(t, "last"),
			LastLogTerm: n.Draw(t, "last term"), Peers: someBytes(t, "peers"), Configuration: someBytes(t, "configuration"),
			ConfigurationIndex: n.Draw(t, "configuration index"), Size: rapid.Int64Range(0, 1<<60).Draw(t, "size"),
		}
		return q, encodeSnapshot(q)
	}
}

func TestQuestions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want, m := someQuestion(t)
		if got := m.bytes(); len(got) != m.size {
			t.Fatalf("%d bytes, size %d", len(got), m.size)
		}
		got, err := decodeQuestion(m.bytes())
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, error %v\nwant %+v", got, err, want)
		}
	})
}

func TestAnswers(t *testing.T) {
	h := raft.RPCHeader{ProtocolVersion: 3, ID: []byte("id"), Addr: []byte("addr")}
	for _, want := range []any{
		&raft.AppendEntriesResponse{RPCHeader: h, Term: 1, LastLog: 2, Success: true, NoRetryBackoff: true},
		&raft.AppendEntriesResponse{},
		&raft.RequestVoteResponse{RPCHeader: h, Term: 1, Peers: []byte("peers"), Granted: true},
		&raft.RequestPreVoteResponse{RPCHeader: h, Term: 1, Granted: true},
		&raft.TimeoutNowResponse{RPCHeader: h},
		&raft.InstallSnapshotResponse{RPCHeader: h, Term: 1, Success: true},
	} {
		got := reflect.New(reflect.TypeOf(want).Elem()).Interface()
		if err := decodeAnswer(encodeAnswer(want, nil).bytes(), got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, error %v\nwant %+v", got, err, want)
		}
		err := decodeAnswer(encodeAnswer(nil, errors.New("no")).bytes(), got)
		var r refusal
		if !errors.As(err, &r) || err.Error() != "no" {
			t.Errorf("a refusal: %v", err)
		}
	}
	// An answer must be one to the question, and replaces all that was there before.
	resp := raft.AppendEntriesResponse{Success: true, LastLog: 9}
	if err := decodeAnswer(encodeVoteAnswer(&raft.RequestVoteResponse{}).bytes(), &resp); !errors.Is(err, errMalformed) {
		t.Errorf("a vote as answer to an append: %v", err)
	}
	if err := decodeAnswer(encodeAppendAnswer(&raft.AppendEntriesResponse{Term: 3}).bytes(), &resp); err != nil || resp.Success || resp.LastLog != 0 {
		t.Errorf("old values stay: %+v, %v", resp, err)
	}
	if got := encodeAnswer(nil, nil).bytes(); kind(got[1]) != kindRefusal {
		t.Errorf("a group that answers nothing: %x", got)
	}
	if m := refuse(strings.Repeat("long", maxRefusal)); m.size > prefix+maxRefusal {
		t.Errorf("a refusal of %d bytes", m.size)
	}
}

// The bytes are those that docs/internals/formats/peer.md draws.
func TestGolden(t *testing.T) {
	h := raft.RPCHeader{ProtocolVersion: 3, ID: []byte("n1"), Addr: []byte("n1")}
	q := &raft.AppendEntriesRequest{
		RPCHeader: h, Term: 7, PrevLogEntry: 4, PrevLogTerm: 6, LeaderCommitIndex: 300,
		Entries: []*raft.Log{
			{Index: 5, Term: 7, Type: raft.LogCommand, AppendedAt: time.Unix(0, 1), Data: []byte("data"), Extensions: []byte("ext")},
			{Index: 6, Term: 7, Type: raft.LogNoop},
		},
	}
	for want, m := range map[string]message{
		"01014aa1ee40" + "03026e31026e31" + "0700" + "0406" + "ac02" + "02" +
			"0507000100000000000000" + "0403" + "0607010000000000000080" + "0000" + "64617461657874": encodeAppend(q),
		"0102d24a5cd0" + "03026e31026e31" + "07060100": encodeAppendAnswer(&raft.AppendEntriesResponse{RPCHeader: h, Term: 7, LastLog: 6, Success: true}),
		"010b186ff3ba" + "6e6f":                        refuse("no"),
	} {
		if got := hex.EncodeToString(m.bytes()); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// Whatever is changed is noticed.
func TestDamage(t *testing.T) {
	good := encodeAppend(&raft.AppendEntriesRequest{Term: 7, Entries: []*raft.Log{{Index: 5, Term: 7, Data: []byte("data")}}}).bytes()
	for i := range good {
		b := bytes.Clone(good)
		b[i] ^= 0x40
		if _, err := decodeQuestion(b); err == nil {
			t.Errorf("a changed byte %d is not noticed", i)
		}
		if _, err := decodeQuestion(good[:i]); err == nil {
			t.Errorf("a message cut to %d bytes is taken", i)
		}
	}
}

// rechecked has the checksum of msg right, so that the fuzzer gets behind it.
func rechecked(k byte, body []byte) []byte {
	m := append(begin(kind(k), len(body)), body...).seal()
	return m.bytes()
}

func FuzzQuestion(f *testing.F) {
	e := &raft.AppendEntriesRequest{Entries: []*raft.Log{{Index: 1, Data: []byte("x"), Extensions: []byte("y")}, {AppendedAt: time.Unix(1, 1)}}}
	f.Add(byte(kindAppend), encodeAppend(e).bytes()[prefix:])
	f.Add(byte(kindVote), encodeVote(&raft.RequestVoteRequest{}).bytes()[prefix:])
	f.Add(byte(kindSnapshot), encodeSnapshot(&raft.InstallSnapshotRequest{}).bytes()[prefix:])
	f.Add(byte(kindPreVote), []byte{})
	f.Fuzz(func(t *testing.T, k byte, body []byte) {
		command, err := decodeQuestion(rechecked(k, body))
		if err != nil {
			return
		}
		var m message
		switch q := command.(type) {
		case *raft.AppendEntriesRequest:
			m = encodeAppend(q)
		case *raft.RequestVoteRequest:
			m = encodeVote(q)
		case *raft.RequestPreVoteRequest:
			m = encodePreVote(q)
		case *raft.TimeoutNowRequest:
			m = encodeTimeoutNow(q)
		case *raft.InstallSnapshotRequest:
			m = encodeSnapshot(q)
		}
		again, err := decodeQuestion(m.bytes())
		if err != nil || !reflect.DeepEqual(again, command) {
			t.Fatalf("%+v becomes %+v, error %v", command, again, err)
		}
	})
}

func FuzzAnswer(f *testing.F) {
	f.Add(byte(kindAppendAnswer), encodeAppendAnswer(&raft.AppendEntriesResponse{Success: true}).bytes()[prefix:])
	f.Add(byte(kindVoteAnswer), encodeVoteAnswer(&raft.RequestVoteResponse{}).bytes()[prefix:])
	f.Add(byte(kindRefusal), []byte("no"))
	f.Fuzz(func(t *testing.T, k byte, body []byte) {
		msg := rechecked(k, body)
		taken := 0
		for _, into := range []any{
			&raft.AppendEntriesResponse{}, &raft.RequestVoteResponse{}, &raft.RequestPreVoteResponse{},
			&raft.TimeoutNowResponse{}, &raft.InstallSnapshotResponse{},
		} {
			if decodeAnswer(msg, into) == nil {
				taken++
			}
		}
		if taken > 1 {
			t.Fatal("an answer to several questions")
		}
	})
}

// Frames are plain protobuf.
func FuzzFrame(f *testing.F) {
	f.Add([]byte{})
	f.Add((&frame{group: 1, call: 300, size: 5, patience: 1000, payload: [][]byte{[]byte("ab"), []byte("cde")}, length: 5}).encode().Materialize())
	f.Add([]byte("\x08\x01\x08\x02\x12\x00\x32\x01x\x2a\x01y\x2a\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		var want, got nodev1.Frame
		errWant, errGot := proto.Unmarshal(b, &want), decodeFrame(b, &got)
		if errWant == nil && errGot != nil {
			t.Fatalf("not taken: %v", errGot)
		}
		cut := newArrival() // as it comes in two buffers
		half := min(len(b), 9)
		errCut := cut.decode(mem.BufferSlice{mem.SliceBuffer(b[:half]), mem.SliceBuffer(b[half:])})
		if cut.Payload = cut.appendTo(nil); (errCut == nil) != (errGot == nil) || errGot == nil && !proto.Equal(cut.Frame, &got) {
			t.Fatalf("in two buffers: %v, error %v; in one: %v, error %v", cut.Frame, errCut, &got, errGot)
		}
		want.ProtoReflect().SetUnknown(nil)
		if errWant == nil && !proto.Equal(&want, &got) {
			t.Fatalf("got %v, want %v", &got, &want)
		}
		if errGot != nil {
			return
		}
		out := &frame{group: got.GetGroup(), call: got.GetCall(), size: got.GetSize(), patience: got.GetPatienceMs(), payload: [][]byte{got.GetPayload()}, length: len(got.GetPayload())}
		var back nodev1.Frame
		if err := proto.Unmarshal(out.encode().Materialize(), &back); err != nil || !proto.Equal(&got, &back) {
			t.Fatalf("%v goes out as %v, error %v", &got, &back, err)
		}
	})
}
