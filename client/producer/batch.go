package producer

import (
	"bytes"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/stream"
)

// containerBytes is how large containers get. That is what the Kinesis Producer Library does.
const containerBytes = 50 << 10

// batch is records as they are sent, some of them in containers.
type batch struct {
	records  []*pending
	sent     []client.Record
	places   []place // of the records
	bytes    int     // of the records
	once     stream.Once
	detached bool   // sent shares no memory with the callers' records
	unsure   bool   // an attempt may have stored it
	since    moment // when the first of those began
}

// place is where a record went.
type place struct{ sent, within int }

// pack makes a batch of the first records of a queue, and tells how many.
func pack(queue []*pending, cfg *Config) (b *batch, n int) {
	most := min(len(queue), stream.MaxPutRecords)
	b = &batch{sent: make([]client.Record, 0, most), places: make([]place, 0, most)}
	for bytes := 0; n < len(queue) && len(b.sent) < stream.MaxPutRecords; {
		together, size := joined(queue[n:], cfg)
		if n > 0 && (bytes+size > cfg.BatchBytes || queue[n].alone) {
			break
		}
		b.put(queue[n:n+together], !cfg.AtLeastOnce)
		bytes += size
		n += together
		if queue[n-1].alone {
			break
		}
	}
	b.records = append([]*pending(nil), queue[:n]...)
	return b, n
}

// joined tells how many of the next records are sent as one, and how large that is at most.
func joined(queue []*pending, cfg *Config) (n, size int) {
	size = queue[0].record.Size()
	if !cfg.Aggregate || queue[0].alone {
		return 1, size
	}
	size += packing.ContainerOverhead + packing.MaxOverhead + packing.HashOverhead + 1
	limit := min(containerBytes, cfg.BatchBytes)
	for n = 1; n < len(queue) && !queue[n].alone; n++ {
		more := queue[n].record.Size() + packing.MaxOverhead + packing.HashOverhead
		if size+more > limit {
			break
		}
		size += more
	}
	return n, size
}

// put adds records that are sent as one. withHash saves the node hashing a key again.
func (b *batch) put(records []*pending, withHash bool) {
	for i := range records {
		b.bytes += records[i].record.Size()
		b.places = append(b.places, place{len(b.sent), i})
	}
	if len(records) == 1 {
		r := records[0].record
		if withHash && r.PartitionKey != "" {
			r.ExplicitHashKey = &records[0].hash
		}
		b.sent = append(b.sent, r)
		return
	}
	inner := make([]client.Record, len(records))
	for i, r := range records {
		inner[i] = r.record
		if r.record.PartitionKey == "" { // its place was given by chance
			inner[i].ExplicitHashKey = &r.hash
		}
	}
	// It goes where its first record belongs; its key is there because there must be one.
	b.sent = append(b.sent, client.Record{PartitionKey: "a", ExplicitHashKey: &records[0].hash, Data: packing.Join(inner)})
}

// detach copies what the batch has of the callers' memory.
func (b *batch) detach() {
	if b.detached {
		return
	}
	b.detached = true
	for i := range b.sent {
		r := &b.sent[i]
		if r.Data = bytes.Clone(r.Data); r.ExplicitHashKey != nil {
			r.ExplicitHashKey = new(*r.ExplicitHashKey)
		}
	}
}

// result is that of a record, of the results of what was sent.
func (b *batch) result(sent []client.PutResult, i int) Result {
	at := b.places[i]
	if at.sent >= len(sent) {
		return Result{Err: stream.Errorf(stream.CodeInternal, "the server returned no result for the record")}
	}
	return Result{Sequence: sent[at.sent].Sequence, Place: at.within, Err: sent[at.sent].Err}
}
