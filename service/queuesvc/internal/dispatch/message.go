package dispatch

import (
	"encoding/binary"
	"encoding/json"
	"time"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

// messageVersion is the first byte of a request between nodes; see docs/internals/formats/queues.md.
const messageVersion = 1

type operation uint8

const (
	opReceive operation = iota
	opAcknowledge
	opVisibility
	opRestore
	opRelease
	opStats
	opExpired
)

// request is a call to a queue's dispatcher.
type request struct {
	op   operation
	lane ledger.Lane
	id   uint64
	name string

	limit, maxBytes int
	wait            time.Duration
	timeouts        []time.Duration // one for a receive; one for each handle to change visibility
	handles         []string
}

// response has the one field set that the operation returns.
type response struct {
	records  []Record
	outcomes []ledger.Outcome
	stats    Stats
	expired  []Expired
}

func newRequest(op operation, q Queue, dead bool, handles []string) request {
	r := request{op: op, id: q.ID, name: q.Name, handles: handles}
	if dead {
		r.lane = ledger.Dead
	}
	return r
}

func (r *request) check() error {
	switch {
	case len(r.handles) > MaxBatch:
		return stream.Errorf(stream.CodeValidation, "a request can have at most %d receipt handles, not %d", MaxBatch, len(r.handles))
	case r.op != opReceive:
	case r.limit < 1 || r.limit > MaxBatch:
		return stream.Errorf(stream.CodeValidation, "the limit must be 1 to %d records, not %d", MaxBatch, r.limit)
	case r.maxBytes < 1 || r.maxBytes > MaxBatchBytes:
		return stream.Errorf(stream.CodeValidation, "the size limit must be 1 to %d bytes, not %d", MaxBatchBytes, r.maxBytes)
	case r.wait < 0 || r.wait > MaxWait:
		return stream.Errorf(stream.CodeValidation, "the wait time must be 0 to %v, not %v", MaxWait, r.wait)
	}
	for _, t := range r.timeouts {
		if t < 0 || t > MaxVisibility {
			return stream.Errorf(stream.CodeValidation, "the visibility timeout must be 0 to %v, not %v", MaxVisibility, t)
		}
	}
	return nil
}

func (r *request) encode() []byte {
	b := append(make([]byte, 0, 64+len(r.handles)*(1+handleChars)), messageVersion, byte(r.op), byte(r.lane))
	b = varint.AppendSized(binary.AppendUvarint(b, r.id), r.name)
	b = varint.Append(b, int64(r.limit), int64(r.maxBytes), r.wait.Milliseconds(), int64(len(r.timeouts)))
	for _, t := range r.timeouts {
		b = varint.Append(b, t.Milliseconds())
	}
	b = varint.Append(b, int64(len(r.handles)))
	for _, h := range r.handles {
		b = varint.AppendSized(b, h[:min(len(h), handleChars+1)]) // an overlong handle stays invalid
	}
	return b
}

var errMessage = stream.Errorf(stream.CodeInternal, "cannot decode a queue message from another node, which may run a newer version")

func decodeRequest(b []byte) (r request, _ error) {
	in := varint.NewReader(b)
	duration := func(limit time.Duration) time.Duration {
		return time.Duration(in.AtMost(uint64(limit.Milliseconds()))) * time.Millisecond
	}
	in.Require(in.Byte() == messageVersion)
	r.op, r.lane = operation(in.AtMost(uint64(opExpired))), ledger.Lane(in.AtMost(uint64(ledger.Dead)))
	r.id, r.name = in.Uint64(), in.Text()
	r.limit, r.maxBytes, r.wait = int(in.AtMost(MaxBatch)), int(in.AtMost(MaxBatchBytes)), duration(MaxWait)
	r.timeouts = make([]time.Duration, in.AtMost(MaxBatch))
	for i := range r.timeouts {
		r.timeouts[i] = duration(MaxVisibility)
	}
	r.handles = make([]string, in.AtMost(MaxBatch))
	for i := range r.handles {
		r.handles[i] = in.Text()
	}
	in.Require(r.op != opReceive || len(r.timeouts) == 1)
	in.Require(r.op != opVisibility || len(r.timeouts) == len(r.handles))
	if in.Failed() || in.Len() > 0 {
		return r, errMessage
	}
	return r, r.check()
}

func (r *response) encode(op operation) ([]byte, error) {
	switch op {
	case opStats:
		return json.Marshal(r.stats)
	case opExpired:
		return json.Marshal(r.expired)
	}
	size := 2 + len(r.outcomes)
	for i := range r.records {
		size += 2*handleChars + len(r.records[i].PartitionKey) + len(r.records[i].Data)
	}
	b := varint.Append(make([]byte, 0, size), int64(len(r.records)))
	for i := range r.records {
		rec := &r.records[i]
		b = varint.Append(b, int64(rec.Sequence.Shard), int64(rec.Sequence.Position), rec.Sequence.CreatedSec,
			rec.ArrivedMs, rec.FirstReceivedMs, int64(rec.Receives))
		b = varint.AppendSized(varint.AppendSized(varint.AppendSized(b, rec.Handle), rec.PartitionKey), rec.Data)
	}
	for _, outcome := range r.outcomes {
		b = append(b, byte(outcome))
	}
	return b, nil
}

// decodeResponse returns a response whose data aliases b.
func decodeResponse(to *request, b []byte) (response, error) {
	if to.op == opStats || to.op == opExpired {
		var r response
		into := any(&r.stats)
		if to.op == opExpired {
			into = &r.expired
		}
		if json.Unmarshal(b, into) != nil {
			return response{}, errMessage
		}
		return r, nil
	}
	in := varint.NewReader(b)
	r := response{records: make([]Record, in.AtMost(uint64(to.limit))), outcomes: make([]ledger.Outcome, len(to.handles))}
	for i := range r.records {
		rec := &r.records[i]
		rec.Sequence = stream.Sequence{Shard: in.Uint32(), Position: stream.Position(in.Int64()), CreatedSec: in.Int64()}
		rec.ArrivedMs, rec.FirstReceivedMs, rec.Receives = in.Int64(), in.Int64(), int(in.Uint32())
		rec.Sequence.ArrivedSec = rec.ArrivedMs / 1000
		rec.Handle, rec.PartitionKey, rec.Data = in.Text(), in.Text(), in.Borrow()
	}
	for i := range r.outcomes {
		r.outcomes[i] = ledger.Outcome(in.AtMost(uint64(len(outcomeErrors) - 1)))
	}
	if in.Failed() || in.Len() > 0 {
		return response{}, errMessage
	}
	return r, nil
}
