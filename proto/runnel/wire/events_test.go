package wire

import (
	"slices"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func pushEvent(id uint64, m *runnelv1.SubscribeBlocks) *runnelv1.ShardEvent {
	return &runnelv1.ShardEvent{Id: id, Event: &runnelv1.ShardEvent_Response{Response: &runnelv1.SubscribeResponse{
		Response: &runnelv1.SubscribeResponse_Blocks{Blocks: m},
	}}}
}

func someEvents() *runnelv1.SubscribeShardsResponse {
	return &runnelv1.SubscribeShardsResponse{Events: []*runnelv1.ShardEvent{
		pushEvent(0, &runnelv1.SubscribeBlocks{}),
		pushEvent(1<<63, &runnelv1.SubscribeBlocks{Next: 5, StaleMs: 6, Forwarded: true, Skipped: 8, SkippedNotJson: 7}),
		{Id: 3, Event: &runnelv1.ShardEvent_Error{Error: &runnelv1.Error{Message: "failed"}}},
		pushEvent(4, pushOf(1, 2)),
	}}
}

// readEvents decodes a message with EventReader.
func readEvents(data mem.BufferSlice, pooled bool) (*runnelv1.SubscribeShardsResponse, error) {
	r, all := EventReader{}, &runnelv1.SubscribeShardsResponse{}
	r.Pooled.Store(pooled)
	if err := Codec().Unmarshal(data, &r); err != nil {
		return nil, err
	}
	for _, e := range r.Events {
		id, empty, err := e.Peek()
		if err != nil {
			return nil, err
		}
		var p Push
		event, err := e.Decode(&p)
		if err != nil {
			return nil, err
		}
		if empty && (event != nil || len(p.Blocks) > 0) {
			panic("an event with contents was taken for an empty one")
		}
		if event == nil {
			m := &runnelv1.SubscribeBlocks{Next: uint64(p.Next), MillisBehind: p.MillisBehind, StaleMs: p.StaleMs, Forwarded: p.Forwarded}
			m.Skipped, m.SkippedNotJson = p.Skipped, p.NotJSON
			for _, b := range p.Blocks {
				m.Blocks = append(m.Blocks, &runnelv1.Block{Encoded: b.Encoded, First: uint64(b.First), Last: uint64(b.Last)})
			}
			event = pushEvent(id, m)
		}
		all.Events = append(all.Events, event)
	}
	return all, nil
}

func TestEventsAreWhatTheLibraryEncodes(t *testing.T) {
	want := someEvents()
	want.Events = append(want.Events, pushEvent(5, pushOf(copyBelow, copyBelow-1, copyBelow, copyBelow, 10)), pushEvent(6, pushOf(slices.Repeat([]int{1021}, 200)...)))
	sent := 0
	w := EventWriter{Sent: func() { sent++ }}
	for _, e := range want.GetEvents() {
		if push := e.GetResponse().GetBlocks(); push == nil {
			if err := w.Add(e); err != nil {
				t.Fatal(err)
			}
		} else if refers := w.AddPush(e.GetId(), asPush(push, nil)); refers != (e.GetId() == 5) {
			t.Errorf("event %d refers to its blocks: %v", e.GetId(), refers)
		}
	}
	data, err := Codec().Marshal(&w)
	if err != nil {
		t.Fatal(err)
	}
	var plain runnelv1.SubscribeShardsResponse
	if err := proto.Unmarshal(data.Materialize(), &plain); err != nil || !proto.Equal(&plain, want) || data.Len() != w.Len() {
		t.Errorf("the library decodes another message of %d bytes, not %d: %v", data.Len(), w.Len(), err)
	}
	for _, pooled := range []bool{false, true} {
		if got, err := readEvents(data, pooled); err != nil || !proto.Equal(got, want) {
			t.Errorf("EventReader decodes another message: %v", err)
		}
	}
	early := sent
	if data.Free(); early != 0 || sent != 1 {
		t.Errorf("Sent was called %d times before the message was freed, and %d times in all", early, sent)
	}
}

func TestASmallMessageHoldsLittleMemory(t *testing.T) {
	sent := false
	w := EventWriter{Sent: func() { sent = true }}
	w.AddPush(1, asPush(pushOf(50), nil))
	data, held := w.encode(), 0
	for _, b := range data {
		held += cap(b.ReadOnlyData())
	}
	if data.Free(); held > 2*leastPooled || !sent {
		t.Errorf("a message of %d bytes holds %d; Sent was called: %v", w.Len(), held, sent)
	}
}

func FuzzEvents(f *testing.F) {
	seed, err := proto.Marshal(someEvents())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Add(append(slices.Clone(seed), 0x78, 1)) // an unknown field
	f.Fuzz(func(t *testing.T, msg []byte) {
		got, err := readEvents(mem.BufferSlice{mem.SliceBuffer(msg[:len(msg)/2]), mem.SliceBuffer(msg[len(msg)/2:])}, true)
		var want runnelv1.SubscribeShardsResponse
		known := proto.UnmarshalOptions{DiscardUnknown: true}
		if known.Unmarshal(msg, &want) != nil {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		encoded, err := proto.Marshal(got)
		if err != nil || known.Unmarshal(encoded, got) != nil || !proto.Equal(got, &want) {
			t.Fatalf("got %v, want %v", got, &want)
		}
	})
}
