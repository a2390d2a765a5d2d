package series

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"io"

	"github.com/runnel-io/runnel/internal/lib/varint"
)

// Revisions returns a number for each hour in the table, which grows when the hour gains samples.
func (t *Table) Revisions() map[int64]int64 {
	revisions := map[int64]int64{}
	for e := range t.each {
		revisions[e.Hour] += e.added
	}
	return revisions
}

// EncodeHour returns the chunks of an hour in the form that docs/internals/formats/cloudwatch.md describes.
func (t *Table) EncodeHour(hour int64) []byte {
	var entries []Entry
	for e := range t.each {
		if e.Hour == hour {
			entries = append(entries, *e)
		}
	}
	out := bytes.NewBuffer([]byte{formatVersion})
	w, _ := flate.NewWriter(out, flate.BestSpeed) // fails only for a wrong level; a buffer accepts all writes
	var b []byte
	for _, e := range entries {
		b = binary.AppendUvarint(varint.Append(b[:0], e.Hour, e.UpdatedMs), e.Tag)
		b = varint.AppendSized(varint.AppendSized(b, string(e.ID)), e.Data)
		_, _ = w.Write(b)
	}
	_ = w.Close()
	return out.Bytes()
}

// LoadHour adds the result of EncodeHour to a table that lacks that hour. After an error, the table may
// have a part of it.
func (t *Table) LoadHour(encoded []byte) error {
	compressed, ok := bytes.CutPrefix(encoded, []byte{formatVersion})
	b, err := io.ReadAll(flate.NewReader(bytes.NewReader(compressed)))
	if !ok || err != nil {
		return errChunk
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for r := varint.NewReader(b); r.Len() > 0; {
		hour, updatedMs, tag, id, data := r.Int64(), r.Int64(), r.Uint64(), ID(r.Text()), r.Bytes()
		var m Minutes
		if r.Failed() || m.Decode(data) != nil {
			return errChunk
		}
		e := t.entry(Datum{ID: id, Unit: m.Unit, Minute: hour * HourMinutes})
		if e.Data != nil {
			return errChunk
		}
		e.Tag, e.Data, e.UpdatedMs, e.added = tag, data, updatedMs, 1
		for minute, s := range &m.Stats {
			if s.Count > 0 {
				e.newest = hour*HourMinutes + int64(minute)
			}
		}
		t.status.Unsaved++
		t.status.Bytes += e.size()
	}
	return nil
}
