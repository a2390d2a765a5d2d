package packing

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// The bytes are those that aws-kinesis-agg makes of the same records.
func TestContainerIsThatOfOthers(t *testing.T) {
	hash := &stream.HashKey{Lo: 77}
	for want, records := range map[string][]client.Record{
		"f3899ac20a01610a01621a0708001a036f6e651a0408011a001a0908001a0574687265658a054a120446579217ad0a5c3619b928": {
			{PartitionKey: "a", Data: []byte("one")}, {PartitionKey: "b"}, {PartitionKey: "a", Data: []byte("three")},
		},
		"f3899ac20a01610a0162120237371a0708001a036f6e651a06080110001a001a0b080010001a0574687265651c0e9e58a22e86bf0727e5ed4738a8af": {
			{PartitionKey: "a", Data: []byte("one")}, {PartitionKey: "b", ExplicitHashKey: hash}, {PartitionKey: "a", ExplicitHashKey: hash, Data: []byte("three")},
		},
	} {
		if got := hex.EncodeToString(Join(records)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestOpenUndoesAll(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		records := make([]client.Record, rapid.IntRange(1, 20).Draw(t, "records"))
		packed := make([]client.Record, len(records))
		most := ContainerOverhead
		for i := range records {
			data := rapid.SliceOfN(rapid.Byte(), 0, 50).Draw(t, "data")
			records[i] = client.Record{PartitionKey: rapid.String().Draw(t, "key"), Data: bytes.Repeat(data, rapid.IntRange(1, 100).Draw(t, "times"))}
			packed[i] = client.Record{PartitionKey: records[i].PartitionKey, Data: Compress(records[i].Data)}
			if len(packed[i].Data) > len(records[i].Data) {
				t.Fatalf("%d bytes became %d", len(records[i].Data), len(packed[i].Data))
			}
			most += packed[i].Size() + MaxOverhead
			if rapid.Bool().Draw(t, "placed") {
				packed[i].ExplicitHashKey = &stream.HashKey{Hi: rapid.Uint64().Draw(t, "hi"), Lo: rapid.Uint64().Draw(t, "lo")}
				most += HashOverhead
			}
		}
		stored := client.StoredRecord{PartitionKey: "a", Data: Join(packed), ArrivedMs: 7}
		if len(stored.Data) > most {
			t.Fatalf("a container of %d bytes, at most %d were to be expected", len(stored.Data), most)
		}
		opened, err := Open(stored)
		if err != nil || len(opened) != len(records) {
			t.Fatalf("%d records, %v", len(opened), err)
		}
		for i, r := range opened {
			if r.PartitionKey != records[i].PartitionKey || !bytes.Equal(r.Data, records[i].Data) || r.Place != i || r.ArrivedMs != 7 {
				t.Fatalf("record %d is %+v", i, r)
			}
		}
	})
}

// What only looks like ours is a record like any other.
func TestOthersPassUnchanged(t *testing.T) {
	damaged := Join([]client.Record{{PartitionKey: "a", Data: []byte("one")}})
	damaged[8]++
	for _, data := range [][]byte{nil, []byte("text"), magic, damaged, {0x28, 0xb5, 0x2f, 0xfd}} {
		in := client.StoredRecord{PartitionKey: "k", Data: data}
		if out, err := Open(in); err != nil || len(out) != 1 || !reflect.DeepEqual(out[0].StoredRecord, in) {
			t.Errorf("%x becomes %+v, %v", data, out, err)
		}
	}
}

// A record that claims more than a record may have is refused, not unpacked.
func TestBombIsRefused(t *testing.T) {
	enc := encoder()
	bomb := enc.EncodeAll([]byte(strings.Repeat("a", 2*stream.MaxRecordBytes)), bytes.Clone(mark))
	if _, err := Decompress(bomb); stream.CodeOf(err) != stream.CodeCorrupt {
		t.Error(err)
	}
	if _, err := Decompress(append(bytes.Clone(mark), "no frame"...)); stream.CodeOf(err) != stream.CodeCorrupt {
		t.Error(err)
	}
}

func FuzzOpen(f *testing.F) {
	f.Add(Join([]client.Record{{PartitionKey: "a", Data: Compress(bytes.Repeat([]byte("one"), 20))}}))
	f.Add(Compress(bytes.Repeat([]byte("one"), 20)))
	f.Fuzz(func(t *testing.T, data []byte) {
		if out, err := Open(client.StoredRecord{Data: data}); err == nil && len(out) == 0 && len(data) < ContainerOverhead {
			t.Error("a record is gone")
		}
	})
}
