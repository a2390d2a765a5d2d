package streamcopy

import (
	"encoding/json"
	"strings"
	"unsafe"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

const (
	// batchBytes bounds a stored block. A reader decodes all of it to get any of its records.
	batchBytes = 250 << 10
	// maxPosition keeps a promotion from using up the positions of a group.
	maxPosition = 1 << 56
	// maxKeyBytes is what the longest partition key of the Kinesis API takes in UTF-8.
	maxKeyBytes = 4 * 256
)

// appendCall carries one block of copied records to its group's leader.
type appendCall struct {
	Shard      stream.ShardID  `json:"Shard"`
	After      stream.Position `json:"After"`
	First      stream.Position `json:"First"`
	Last       mirror.Place    `json:"Last"`
	Records    storedRecords   `json:"Records"`
	CompleteMs int64           `json:"CompleteMs"`
}

// storedRecords have binary keys, so they cross the network as a block.
type storedRecords struct{ all []stream.Record }

func (r storedRecords) MarshalJSON() ([]byte, error) {
	var block []byte
	if len(r.all) > 0 {
		block = stream.AppendBlock(nil, stream.BlockHeader{First: 1}, r.all)
	}
	return json.Marshal(block)
}

func (r *storedRecords) UnmarshalJSON(text []byte) error {
	var encoded []byte
	if err := json.Unmarshal(text, &encoded); err != nil || len(encoded) == 0 {
		return err
	}
	block, err := stream.ParseBlock(encoded)
	for _, record := range block.All() {
		r.all = append(r.all, record)
	}
	return err
}

// nextBatch stamps the first records that fit a block.
func nextBatch(sh *metadata.Shard, after mirror.Place, records []mirror.Record) (appendCall, error) {
	const usualPrefixBytes = 20
	count, keyBytes, dataBytes := 0, 0, 0
	for ; count < len(records); count++ {
		r := &records[count]
		if (r.Number == "") != (records[0].Number == "") { // checkNumbers looks only at the ends of a batch
			break
		}
		keyBytes += usualPrefixBytes + len(r.Number) + len(r.PartitionKey)
		if dataBytes += len(r.Data) + stream.BlockRecordOverhead; count > 0 && keyBytes+dataBytes > batchBytes {
			break
		}
	}
	c := appendCall{Shard: sh.ID, After: after.Position, Last: after, Records: storedRecords{make([]stream.Record, count)}}
	keys := make([]byte, 0, keyBytes) // only appended to, so the strings in it never change
	for i := range c.Records.all {
		s, problem := stamp(sh, c.Last, &records[i])
		if problem != "" {
			return c, invalid("cannot copy the record after position %d of %s: %s", c.Last.Position, sh.ID.Name(), problem)
		}
		if c.Last = s.Place; i == 0 {
			c.First = s.Position
		}
		begin := len(keys)
		keys = s.AppendKey(keys)
		c.Records.all[i] = stream.Record{PartitionKey: unsafe.String(&keys[begin], len(keys)-begin), Data: s.Data}
	}
	c.Last.Number = strings.Clone(c.Last.Number) // it outlives the source's page
	return c, nil
}

// stamp gives a record its place after last, or says why it has none. Searches of the copy depend on the
// order of positions, times and numbers.
func stamp(sh *metadata.Shard, last mirror.Place, r *mirror.Record) (s mirror.Stored, problem string) {
	s = mirror.Stored{Record: r.Record, Previous: last.Position, Place: mirror.Place{Position: r.Position, Number: r.Number, ArrivedMs: r.ArrivedMs}}
	if r.Number != "" {
		switch {
		case !mirror.ValidNumber(r.Number) || sh.OriginStart == "" || mirror.CompareNumbers(r.Number, sh.OriginStart) < 0:
			return s, "its sequence number does not belong to the shard"
		case last.Position != 0 && last.Number == "" || mirror.CompareNumbers(r.Number, last.Number) <= 0:
			return s, "its sequence number is not greater than the one before"
		case r.Position == 0:
			s.Position = last.Position + 1
		}
		// The times of AWS are approximate, and can go back.
		s.ArrivedMs = max(r.ArrivedMs, last.ArrivedMs, sh.OpenedMs)
		s.RaisedMs = s.ArrivedMs - r.ArrivedMs
	}
	switch {
	case s.Position <= last.Position || s.Position > maxPosition:
		problem = "its position is out of order or too large"
	case r.ArrivedMs <= 0 || s.ArrivedMs < last.ArrivedMs:
		problem = "its arrival time is missing or out of order"
	case r.Size() > stream.MaxRecordBytes || len(r.PartitionKey) > maxKeyBytes:
		problem = "its data or partition key is too long"
	}
	return s, problem
}
