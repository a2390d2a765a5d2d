package dispatch

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

var (
	sampleRequest = request{
		op: opVisibility, lane: ledger.Dead, id: 7, name: "q", limit: 1, maxBytes: 4, wait: 5 * time.Millisecond,
		timeouts: []time.Duration{time.Second}, handles: []string{"h"},
	}
	sampleResponse = response{outcomes: []ledger.Outcome{ledger.WrongLane}, records: []Record{{
		Sequence:  stream.Sequence{Shard: 2, Position: 3, CreatedSec: 4, ArrivedSec: 1},
		ArrivedMs: 1000, FirstReceivedMs: 6, Receives: 7, Handle: "h", PartitionKey: "k", Data: []byte("d"),
	}}}
)

func TestGoldenMessages(t *testing.T) {
	b := sampleRequest.encode()
	if r, err := decodeRequest(b); hex.EncodeToString(b) != "01020107017101040501e807010168" || err != nil || !reflect.DeepEqual(r, sampleRequest) {
		t.Errorf("request %x decodes as %+v, %v", b, r, err)
	}
	b, _ = sampleResponse.encode(opReceive)
	if r, err := decodeResponse(&sampleRequest, b); hex.EncodeToString(b) != "01020304e80706070168016b016405" || err != nil || !reflect.DeepEqual(r, sampleResponse) {
		t.Errorf("response %x decodes as %+v, %v", b, r, err)
	}
}

func TestGoldenHandle(t *testing.T) {
	const want = "AQEAAAACAAAAAAAAAAMAAAAAAAAABNEkoZqq8UTwbAAEGkTC" // its tag was computed with OpenSSL
	codec := handleCodec{key: newHandleKey([16]byte{})}
	if got := codec.append(nil, ledger.Receipt{Lane: ledger.Dead, Shard: 2, Position: 3, Delivery: 4}); string(got) != want {
		t.Errorf("handle %s, want %s", got, want)
	}
}

func FuzzMessages(f *testing.F) {
	encoded, _ := sampleResponse.encode(opReceive)
	f.Add(encoded)
	f.Add(sampleRequest.encode())
	f.Add([]byte("AQEAAAACAAAAAAAAAAMAAAAAAAAABNEkoZqq8UTwbAAEGkTC"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decodeRequest(b); err == nil {
			if _, err := decodeRequest(r.encode()); err != nil {
				t.Errorf("%+v does not survive encoding: %v", r, err)
			}
		}
		if r, err := decodeResponse(&sampleRequest, b); err == nil && int(r.outcomes[0]) >= len(outcomeErrors) {
			t.Errorf("unknown outcome in %+v", r)
		}
		codec := handleCodec{key: newHandleKey([16]byte{1})}
		if _, outcome := codec.parse(string(b), ledger.Dead); outcome != ledger.Invalid {
			t.Errorf("the handle %q was accepted", b)
		}
	})
}
