package harness

import (
	_ "embed"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/recordgen"
	"github.com/runnel-io/runnel/stream"
)

// An event begins with its ID, a UUID. The first eight digits stand for the record's number, and the
// last eight hold the stamp, if there is one. Both look random, so that they compress as a UUID does.
//
//	{"id":"NNNNNNNN-xxxx-4xxx-xxxx-xxxxSSSSSSSS",
const (
	eventBegin  = `{"id":"`
	eventNumber = len(eventBegin)
	eventStamp  = eventNumber + len("NNNNNNNN-xxxx-4xxx-xxxx-xxxx")
)

const (
	// pooledEvents take about 70 MB. That is more than any batch, delivered file or compressor's
	// window holds, so no system can profit from the repetition of the pool.
	pooledEvents = 1 << 17
	eventUsers   = 100_000
)

//go:embed dense.json.tmpl
var denseText string

var (
	eventPool = sync.OnceValue(func() [][]byte { return generate(recordgen.Events()) })
	densePool = sync.OnceValue(func() [][]byte {
		template, err := recordgen.Parse(denseText, recordgen.JSON, stream.DefaultMaxRecordBytes)
		if err != nil {
			panic("harness: the template of dense events is invalid: " + err.Error())
		}
		return generate(template)
	})
)

func generate(template *recordgen.Template) [][]byte {
	state, random := recordgen.NewState(1), rand.New(rand.NewPCG(1, 1))
	state.Time = time.Date(2026, time.January, 1, 12, 0, 0, 0, time.UTC)
	const usualBytes = 600
	pool, text := make([][]byte, pooledEvents), make([]byte, 0, pooledEvents*usualBytes)
	for i := range pool {
		state.Number, state.Time = uint64(i), state.Time.Add(700*time.Microsecond)
		state.Key = "key-" + strconv.FormatInt(random.Int64N(eventUsers), 36)
		begin := len(text)
		text = template.Append(text, state)
		pool[i] = text[begin:]
	}
	return pool
}

// Events returns a source of the JSON events of "runnel bench --events". They have about 530 bytes,
// and Snappy makes a batch of them 3.5 to 4.2 times smaller. The source copies them in turn
// from a pool that is generated once, and gives each a new ID.
func Events() *Source { return fromPool(eventPool()) }

// DenseEvents is like Events, with records of about the same size that consist mostly of IDs, hashes and
// free text. Snappy only halves a batch of them.
func DenseEvents() *Source { return fromPool(densePool()) }

func fromPool(pool [][]byte) *Source {
	return &Source{fill: func(records []client.Record, first uint64) {
		size := 0
		for i := range records {
			size += len(pool[(first+uint64(i))%pooledEvents])
		}
		data := make([]byte, size)
		for i := range records {
			number := first + uint64(i)
			n := copy(data, pool[number%pooledEvents])
			putHex(data[eventNumber:], scramble(uint32(number)))
			records[i].Data, data = data[:n:n], data[n:]
		}
	}}
}

func isEvent(data []byte) bool { return len(data) > len(eventBegin) && data[0] == '{' }

// scramble maps distinct numbers to distinct numbers that look random.
func scramble(n uint32) uint32 {
	n *= 0x9e3779b1
	return n ^ n>>15
}

func stampEvent(data []byte, due time.Time) {
	putHex(data[eventStamp:], uint32(due.UnixMicro())^readHex(data[eventNumber:]))
}

func eventAge(data []byte, now time.Time) time.Duration {
	due := readHex(data[eventStamp:]) ^ readHex(data[eventNumber:])
	return time.Duration(int32(uint32(now.UnixMicro())-due)) * time.Microsecond
}

func putHex(digits []byte, n uint32) {
	var raw [4]byte
	binary.BigEndian.PutUint32(raw[:], n)
	hex.Encode(digits, raw[:])
}

func readHex(digits []byte) uint32 {
	var raw [4]byte
	_, _ = hex.Decode(raw[:], digits[:8]) // putHex has written them.
	return binary.BigEndian.Uint32(raw[:])
}
