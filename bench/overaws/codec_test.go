package overaws

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var number = stream.Sequence{CreatedSec: 1_800_000_000, Position: 77, ArrivedSec: 1_800_000_001, Shard: 3}

// answers writes what a server answers with, in one encoding.
func answers(c codec, fill func(w writer)) []byte {
	w := c.writer(nil)
	w.begin()
	fill(w)
	w.end()
	return w.bytes()
}

func TestPutResults(t *testing.T) {
	for name, c := range codecs {
		body := answers(c, func(w writer) {
			w.name("FailedRecordCount")
			w.number(1)
			w.name("Records")
			w.beginList()
			w.begin()
			field(w, "SequenceNumber", number.String())
			field(w, "ShardId", "shardId-000000000003")
			w.end()
			w.begin()
			field(w, "ErrorCode", "ProvisionedThroughputExceededException")
			field(w, "ErrorMessage", `"slowly", he said`)
			w.end()
			w.endList()
		})
		got, err := c.putResults(bytes.Clone(body), 2)
		if err != nil || got[0].Err != nil || got[0].Sequence != number || stream.CodeOf(got[1].Err) != stream.CodeThroughputExceeded {
			t.Errorf("%s: %v, %+v", name, err, got)
		}
		if _, err := c.putResults(bytes.Clone(body), 3); stream.CodeOf(err) != stream.CodeUnknownOutcome {
			t.Errorf("%s: an answer for another number of records: %v", name, err)
		}
		for n := range body { // cut short anywhere, it is no answer
			if _, err := c.putResults(bytes.Clone(body[:n]), 2); err == nil {
				t.Errorf("%s: %d of %d bytes are taken for an answer", name, n, len(body))
			}
		}
	}
}

func TestPage(t *testing.T) {
	data := bytes.Repeat([]byte{0, 255, 62, 63, 64}, 321)
	for name, c := range codecs {
		body := answers(c, func(w writer) {
			field(w, "NextShardIterator", "next")
			w.name("MillisBehindLatest")
			w.number(70_000)
			w.name("Unknown")
			w.beginList()
			w.begin()
			field(w, "a", "]}")
			w.end()
			w.number(1 << 40)
			w.endList()
			w.name("Records")
			w.beginList()
			for i := range 3 {
				w.begin()
				field(w, "SequenceNumber", number.String())
				w.name("Data")
				w.blob(data[i:])
				field(w, "PartitionKey", fmt.Sprintf("key \\ \" ü %d", i))
				w.end()
			}
			w.endList()
		})
		p, err := c.page(body)
		if err != nil || len(p.records) != 3 || p.next != "next" || p.behind != 70_000 || p.ended {
			t.Fatalf("%s: %v, %+v", name, err, p)
		}
		for i, r := range p.records {
			if !bytes.Equal(r.Data, data[i:]) || r.PartitionKey != fmt.Sprintf("key \\ \" ü %d", i) || r.Sequence != number {
				t.Errorf("%s: record %d came back as another", name, i)
			}
		}
	}
}

func TestSmallThingsOfCBOR(t *testing.T) {
	for _, c := range []struct {
		body string
		want float64
	}{{"\x17", 23}, {"\x19\x01\x00", 256}, {"\x20", -1}, {"\xc1\x05", 5}, {"\xfb\x3f\xf8\x00\x00\x00\x00\x00\x00", 1.5}} {
		r := newCBORReader([]byte(c.body))
		if got := r.number(); got != c.want || r.fault() != nil {
			t.Errorf("%x is %v, %v", c.body, got, r.fault())
		}
	}
	r := newCBORReader([]byte("\x7f\x62ab\x61c\xff"))
	if got := r.text(); got != "abc" || r.fault() != nil {
		t.Errorf("a string in parts: %q, %v", got, r.fault())
	}
}

// No answer, whatever it is, takes the load down.
func FuzzPage(f *testing.F) {
	for _, c := range codecs {
		_, body := c.putBody(nil, "s", []client.Record{{PartitionKey: "k", Data: []byte("data")}, {PartitionKey: "l"}}, 10)
		f.Add(body)
	}
	f.Add([]byte(`{"Records":[{"Data":"AAAA","x":[1,{}]}],"MillisBehindLatest":0}`))
	f.Add([]byte("\"\\"))
	f.Fuzz(func(_ *testing.T, body []byte) {
		for _, c := range codecs {
			_, _ = c.page(bytes.Clone(body))
			_, _ = c.putResults(bytes.Clone(body), 2)
		}
	})
}

// Other servers write null for what they do not have.
func TestNullMembers(t *testing.T) {
	for name, body := range map[string]string{
		"json": `{"ChildShards": null,"NextShardIterator":null,"MillisBehindLatest":7}`,
		"cbor": "\xa3\x6bChildShards\xf6\x71NextShardIterator\xf6\x72MillisBehindLatest\x07",
	} {
		if p, err := codecs[name].page([]byte(body)); err != nil || p.ended || p.next != "" || p.behind != 7 {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
	}
}

// Blobs are decoded where they lie, by code that differs with their length.
func TestBlobsOfAnyLength(t *testing.T) {
	var data []byte
	for n := range 600 {
		w := newJSONWriter(nil)
		w.blob(data)
		field(w, "", "")
		r := newJSONReader(w.bytes())
		if got := r.blob(); !bytes.Equal(got, data) || !bytes.HasSuffix(w.bytes(), []byte(`","":""`)) {
			t.Fatalf("%d bytes became %x: %v", n, got, r.fault())
		}
		data = append(data, byte(n*151))
	}
}

func TestJSONTextIsEscapedWhereNeeded(t *testing.T) {
	for _, want := range []string{"", "key-1", "<a&b>", `"`, `a\b`, "a\nb", "\x7f", "é"} {
		w, got := newJSONWriter(nil), ""
		w.text(want)
		if err := json.Unmarshal(w.bytes(), &got); err != nil || got != want {
			t.Errorf("%q is written as %s: %v", want, w.bytes(), err)
		}
	}
}

// BenchmarkPutRecords measures the client's work for a batch, without the hash and the network.
func BenchmarkPutRecords(b *testing.B) {
	records := make([]client.Record, stream.MaxPutRecords)
	for i := range records {
		records[i] = client.Record{PartitionKey: fmt.Sprint("key-", i), Data: make([]byte, 1<<10)}
	}
	for name, c := range codecs {
		response := answers(c, func(w writer) {
			w.name("Records")
			w.beginList()
			for range records {
				w.begin()
				field(w, "SequenceNumber", number.String())
				field(w, "ShardId", "shardId-000000000003")
				w.end()
			}
			w.endList()
		})
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			var body []byte
			for b.Loop() {
				_, body = c.putBody(body, "orders", records, len(records)<<10)
				if _, err := c.putResults(response, len(records)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
